//! The PostgreSQL database of each release opens, whole, with this version.

#[path = "../../quick/releases/fixture.rs"]
mod fixture;
#[path = "../../quick/releases/pipeline.rs"]
mod pipeline;

use libtest_mimic::Trial;
use symphony_tests::{
    runtime::block_on,
    servers::{
        files::FileServer,
        postgres::{PROGRAMS, Postgres},
        programs, trial,
    },
};

use self::fixture::Fixture;
use crate::PROGRAM;

pub(crate) fn trials() -> Vec<Trial> {
    let programs = [PROGRAMS, &["pg_restore"]].concat();
    vec![trial("releases::a_pipeline_goes_on_with_its_postgres_database", &programs, a_pipeline_goes_on)]
}

fn a_pipeline_goes_on() {
    let server = Postgres::start();
    let ftp = FileServer::own(PROGRAM);
    for fixture in Fixture::all("postgres") {
        let database = server.create_database();
        let mut restore = programs::command("pg_restore");
        restore.args(["--exit-on-error", "--dbname", &database]).arg(fixture.folder.join("symphony.dump"));
        let output = restore.output().unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));

        block_on(pipeline::assert_goes_on(&fixture, &database, &ftp));
    }
}

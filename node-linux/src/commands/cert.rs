//! `symphony cert`: makes certificates for TLS.

mod authority;
mod issuer;

use std::{fmt::Write as _, path::PathBuf, process::ExitCode};

use clap::Subcommand;

use crate::output;
pub use authority::{CertError, CertName, Made, make};
pub use issuer::{IssuerError, issuer};

#[derive(Debug, Subcommand)]
pub(crate) enum CertCommand {
    /// Make a private authority and certificates signed by it; existing files are never overwritten
    Dev {
        /// Folder of the files; an existing authority in it (ca.pem, ca.key) is used
        #[arg(long, value_name = "DIR")]
        out: PathBuf,
        /// Make NAME.pem and NAME.key for this host name, its aliases and localhost; may be repeated
        /// [default: localhost]
        #[arg(long, value_name = "NAME[,ALIAS…]", value_parser = CertName::parse)]
        name: Vec<CertName>,
    },
}

pub(crate) fn run(command: &CertCommand) -> ExitCode {
    let CertCommand::Dev { out, name } = command;
    let localhost = || vec![CertName { name: "localhost".into(), aliases: Vec::new() }];
    let names = if name.is_empty() { localhost() } else { name.clone() };
    match make(out, &names) {
        Ok(done) => {
            let mut text = String::new();
            for made in &done {
                // Writing to a string cannot fail.
                let _ = writeln!(text, "{made}");
            }
            let out = out.display();
            let _ = writeln!(
                text,
                "Set tls.ca = {out}/{}.pem in every process. Set tls.certificate = {out}/NAME.pem and tls.key = {out}/NAME.key in the server \
                 NAME. Keep {out}/ca.key secret.",
                authority::CA
            );
            output::print(&text)
        }
        Err(error) => output::fail(error),
    }
}

//! `symphony init --nodes`: key, token and configuration files of a cluster on this machine.

use std::{
    fs,
    net::{Ipv4Addr, TcpListener, UdpSocket},
    path::Path,
};

use symphony_cluster::keys;

use super::{Folder, InitError, SECRET_SIZE, io_error, random_secret};

/// The search for free ports usually begins here.
pub(super) const FIRST_PORT: u16 = 7401;

/// The file that commands such as `symphony status` read in the working directory.
const CLIENT_FILE: &str = "symphony.toml";

/// Writes the files, and returns the next steps.
pub(super) fn write(out: &Path, count: u8, first_port: u16) -> Result<String, InitError> {
    // A node uses the same number for UDP and HTTP.
    let nodes: Vec<_> = (1..=count).zip((first_port..=u16::MAX).filter(|port| is_free(*port))).collect();
    if nodes.len() < usize::from(count) {
        return Err(InitError::NoPorts(first_port));
    }

    let mut folder = Folder::open(out, "", None)?;
    let _lock = folder.lock()?;
    let node_file = |id: u8| format!("node{id}.toml");
    for name in (1..=count).map(node_file).chain([CLIENT_FILE.to_owned()]) {
        if folder.has(&name)? {
            return Err(InitError::Exists(folder.path(&name)));
        }
    }
    folder.read_or_make("api.token", || random_secret(SECRET_SIZE))?;
    if !folder.has("cluster.keys")? {
        keys::generate(&folder.path("cluster.keys"))?;
    }
    let absolute = out.canonicalize().map_err(io_error(out))?;
    let quoted = |name: &str| toml::Value::from(absolute.join(name).display().to_string());
    let save = |name: &str, text: &str| fs::write(out.join(name), text).map_err(io_error(&out.join(name)));

    let member = |(id, port): &(u8, u16)| {
        format!("  {{ id = {id}, address = \"127.0.0.1:{port}\", url = \"http://127.0.0.1:{port}\" }},\n")
    };
    let members: String = nodes.iter().map(member).collect();
    let shared = format!("[api]\ntoken_file = {}\n\n[node]\nmembers = [\n{members}]\n", quoted("api.token"));
    save(CLIENT_FILE, &format!("# For commands such as symphony status. Each node has its own file.\n{shared}"))?;
    let mut starts = String::new();
    for (id, port) in nodes {
        let keys = quoted("cluster.keys");
        let state = quoted(&format!("node{id}.state"));
        let text = format!(
            r#"# Node {id}. To see all keys: symphony config example
{shared}id = {id}
listen = "127.0.0.1:{port}"
operations = "127.0.0.1:{port}"
keys = {keys}
state = {state}
# The same on all nodes. With these times, a failover takes about 2 s.
heartbeat = "100ms"
election_timeout_min = "2s"
election_timeout_max = "3s"
"#
        );
        save(&node_file(id), &text)?;
        starts += &format!("  symphony node -c node{id}.toml 2> node{id}.log &    # http://127.0.0.1:{port}\n");
    }
    Ok(format!(
        "Wrote a key, a token and the configuration to {}. In that folder, start the nodes:\n{starts}\
         To run a program on the leader only, start each node like this instead:\n  \
         symphony exec -c node1.toml -- COMMAND\n\
         Then see who leads: symphony status\n",
        absolute.display()
    ))
}

fn is_free(port: u16) -> bool {
    TcpListener::bind((Ipv4Addr::LOCALHOST, port)).is_ok() && UdpSocket::bind((Ipv4Addr::LOCALHOST, port)).is_ok()
}

#[cfg(test)]
mod tests {
    use symphony_test_support::free_ports;

    use super::*;

    #[test]
    fn the_nodes_get_the_free_ports_from_the_first_one_on() {
        let folder = tempfile::tempdir().unwrap();
        let first = free_ports(3).start;
        let _taken = TcpListener::bind((Ipv4Addr::LOCALHOST, first + 1)).unwrap();
        write(folder.path(), 2, first).unwrap();
        for (file, port) in [("node1.toml", first), ("node2.toml", first + 2)] {
            let text = fs::read_to_string(folder.path().join(file)).unwrap();
            assert!(text.contains(&format!("listen = \"127.0.0.1:{port}\"")), "{text}");
        }
    }

    #[test]
    fn without_enough_ports_nothing_is_written() {
        let folder = tempfile::tempdir().unwrap();
        assert!(matches!(write(folder.path(), 3, u16::MAX - 1), Err(InitError::NoPorts(_))));
        assert_eq!(folder.path().read_dir().unwrap().count(), 0);
    }
}

//! A node of a cluster of three on this machine. Start it in three terminals, with 1, 2 and 3. Then stop the leader.
//!
//! `cargo run --example udp 1`

use std::{
    error::Error,
    fs::{self, File},
    io::{self, Write as _},
    net::UdpSocket,
    path::Path,
    time::Instant as Clock,
};

use symphony_raft::{
    ClusterId, Config, DATAGRAM_SIZE_MAX, Event, Instant, Key, KeyRing, Member, Node, NodeId, Output, PersistentState,
    Timing,
};

fn main() -> Result<(), Box<dyn Error>> {
    let id: u16 = std::env::args().nth(1).ok_or("give the id of this node: 1, 2 or 3")?.parse()?;
    let address = |id: u16| format!("127.0.0.1:{}", 7400 + id);
    let socket = UdpSocket::bind(address(id))?;
    let clock = Clock::now();
    let now = || Instant::from_micros(clock.elapsed().as_micros() as u64);

    // In production, draw these at random: the key once for the cluster, the salt once for each node, the seed at each start.
    let (key, salt, seed) = (Key::new(1, [7; 32]), [id as u8; 8], std::process::id().into());
    let path = std::env::temp_dir().join(format!("symphony-{id}.state"));
    let state = match fs::read(&path) {
        Ok(bytes) => PersistentState::decode(&bytes)?,
        Err(error) if error.kind() == io::ErrorKind::NotFound => PersistentState::new(salt),
        // A node that started afresh now could vote twice in one term.
        Err(error) => return Err(format!("cannot read {}: {error}", path.display()).into()),
    };
    let members = [1, 2, 3].map(Member::voter);
    let config = Config::<2>::new(ClusterId([1; 16]), NodeId(id), &members, Timing::LOCAL, KeyRing::new(key), seed)?;

    println!("node {id} looks for the others");
    let mut node = Node::new(config, state, now());
    let mut buffer = [0; DATAGRAM_SIZE_MAX];
    loop {
        match node.poll(now(), &mut buffer) {
            Output::Save(state) => {
                let mut bytes = [0; PersistentState::<2>::SIZE_MAX];
                save(&path, state.encode(&mut bytes)?)?;
                node.handle_saved(now(), &state);
            }
            Output::Send { to, datagram } => drop(socket.send_to(datagram, address(to.0))),
            Output::Event(Event::LeaderChanged { term, leader }) => match leader {
                Some(leader) => println!("node {} leads in term {}", leader.0, term.0),
                None => println!("the leader is gone"),
            },
            Output::Event(Event::LeaseAcquired) => println!("this node may act as the leader"),
            Output::Event(event) => println!("{event:?}"),
            Output::Wait(time) => {
                socket.set_read_timeout(Some(time.into()))?;
                if let Ok(length) = socket.recv(&mut buffer) {
                    let _ = node.handle_datagram(now(), buffer.get_mut(..length).unwrap_or_default());
                }
            }
        }
    }
}

/// Replaces the file, so that a crash or a loss of power leaves either the old or the new content.
fn save(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let new = path.with_extension("new");
    let mut file = File::create(&new)?;
    file.write_all(bytes)?;
    file.sync_all()?;
    fs::rename(&new, path)?;
    // The new name is durable only when its folder is. Windows cannot open a folder.
    match path.parent() {
        Some(folder) if cfg!(unix) => File::open(folder)?.sync_all(),
        _ => Ok(()),
    }
}

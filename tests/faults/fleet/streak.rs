//! Counts the crawls of a shop that one process has made in a row.

use std::{collections::HashSet, net::SocketAddr};

use crate::fleet::shop::Request;

/// The process that has begun the latest crawl, and its crawls before that one.
#[derive(Default)]
pub(super) struct Streak {
    /// Whether each process has a `User-Agent` of its own. If not, only their connections tell them apart.
    has_own_agents: bool,
    agent: String,
    connections: HashSet<SocketAddr>,
    crawls: u32,
}

impl Streak {
    pub(super) fn new(has_own_agents: bool) -> Self {
        Self { has_own_agents, ..Self::default() }
    }

    /// Notes a request. If it begins a crawl, returns how many crawls its process has made right before.
    pub(super) fn note(&mut self, request: &Request) -> Option<u32> {
        if !request.begins_crawl() {
            // A busy process asks for the next page before its connection is free again. It then opens another one, on
            // which the next crawl may begin. A request for robots.txt may be the first of another process.
            if request.path != "/robots.txt" {
                self.connections.insert(request.peer);
            }
            return None;
        }

        let is_same_process =
            if self.has_own_agents { request.agent == self.agent } else { self.connections.contains(&request.peer) };
        if is_same_process {
            self.crawls += 1;
        } else {
            self.agent.clone_from(&request.agent);
            self.connections = HashSet::from([request.peer]);
            self.crawls = 0;
        }
        Some(self.crawls)
    }

    /// Counts from the latest crawl on.
    pub(super) fn restart(&mut self) {
        self.crawls = 0;
    }
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use super::*;

    /// Returns the counts at the starts of crawls. Each request has a path, a `User-Agent` and the port of its connection.
    fn counts(has_own_agents: bool, requests: &[(&str, &str, u16)]) -> Vec<u32> {
        let mut streak = Streak::new(has_own_agents);
        let note = |&(path, agent, port): &(&str, &str, u16)| {
            let peer = SocketAddr::from(([127, 0, 0, 1], port));
            streak.note(&Request { at: Instant::now(), path: path.to_owned(), agent: agent.to_owned(), peer })
        };
        requests.iter().filter_map(note).collect()
    }

    #[test]
    fn a_process_may_change_between_its_connections() {
        let requests = [("/1", "", 1), ("/2", "", 2), ("/1", "", 2), ("/2", "", 1), ("/1", "", 1)];
        assert_eq!(counts(false, &requests), [0, 1, 2]);
    }

    #[test]
    fn another_process_begins_anew() {
        let requests = [("/1", "a", 1), ("/1", "a", 1), ("/robots.txt", "b", 2), ("/1", "b", 2), ("/1", "a", 1)];
        assert_eq!(counts(false, &requests), [0, 1, 0, 0]);
        assert_eq!(counts(true, &requests), [0, 1, 0, 0]);
    }
}

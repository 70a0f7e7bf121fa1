//! The ports that `dev` tries: the usual ones, or those from `--first-port` on.

/// Most ports that are tried for each address of a web node.
const TRIED_MAX: u16 = 100;

/// The first choice for each part.
#[derive(Debug)]
pub(super) struct Ports {
    pub(super) manager: u16,
    pub(super) web: [u16; 3],
    pub(super) election: [u16; 3],
    pub(super) shop: u16,
    pub(super) ftp: u16,
    pub(super) control: u16,
    /// Distance from a port that is taken to the next one to try.
    step: u16,
}

impl Ports {
    const USUAL: Self = Self {
        manager: 8000,
        web: [8081, 8082, 8083],
        election: [7401, 7402, 7403],
        shop: 8093,
        ftp: 2121,
        control: 8099,
        step: 100,
    };

    /// Returns ten consecutive ports, or the usual ones without `first`.
    pub(super) fn new(first: Option<u16>) -> Self {
        let Some(first) = first else { return Self::USUAL };
        Self {
            manager: first,
            web: [first + 1, first + 2, first + 3],
            election: [first + 4, first + 5, first + 6],
            shop: first + 7,
            ftp: first + 8,
            control: first + 9,
            step: 10,
        }
    }

    /// Calls `hold` with `port`, and then with further ones until it succeeds. A web node must get its ports back after a
    /// stop, so it cannot take the ephemeral port that the system would choose.
    pub(super) async fn first_free<T, E>(&self, port: u16, hold: impl AsyncFn(u16) -> Result<T, E>) -> Result<T, E> {
        let mut held = hold(port).await;
        for next in (1..TRIED_MAX).map_while(|number| port.checked_add(number * self.step)) {
            if held.is_ok() {
                break;
            }
            held = hold(next).await;
        }
        held
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn all(ports: &Ports) -> Vec<u16> {
        [&[ports.manager][..], &ports.web, &ports.election, &[ports.shop, ports.ftp, ports.control]].concat()
    }

    #[test]
    fn the_ports_are_those_of_the_manual_or_ten_in_a_row() {
        assert_eq!(all(&Ports::new(None)), [8000, 8081, 8082, 8083, 7401, 7402, 7403, 8093, 2121, 8099]);
        assert_eq!(all(&Ports::new(Some(crate::first_port::MAX))), Vec::from_iter(65526..=65535));
    }

    #[tokio::test]
    async fn a_port_that_is_taken_gives_way_to_the_same_one_of_the_next_block() {
        let free_from = |least: u16| async move |port| if port > least { Ok(port) } else { Err(port) };
        assert_eq!(Ports::new(None).first_free(8081, free_from(8200)).await, Ok(8281));
        assert_eq!(Ports::new(Some(9000)).first_free(9001, free_from(9005)).await, Ok(9011));
        assert_eq!(Ports::new(Some(65500)).first_free(65501, free_from(u16::MAX)).await, Err(65531));
    }
}

//! The option `--first-port` of `dev` and `init --nodes`.

use clap::Args;

/// The flag, for errors about a port that is taken.
pub(crate) const FLAG: &str = "--first-port";

/// The highest first port that leaves room for the ten ports of `dev`.
pub(crate) const MAX: u16 = u16::MAX - 9;

#[derive(Debug, Default, Args)]
pub(crate) struct FirstPort {
    /// Give the nodes of `dev` or `init --nodes` the ports from this one on, instead of the usual ones
    #[arg(long, value_name = "PORT", env = "SYMPHONY_FIRST_PORT", value_parser = parse)]
    first_port: Option<Choice>,
}

/// A port, or none for an empty text. As for all settings, an empty variable counts as unset.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Choice(Option<u16>);

impl FirstPort {
    pub(crate) fn get(&self) -> Option<u16> {
        self.first_port?.0
    }
}

fn parse(text: &str) -> Result<Choice, String> {
    match text.parse() {
        Ok(port @ 1..=MAX) => Ok(Choice(Some(port))),
        _ if text.is_empty() => Ok(Choice(None)),
        _ => Err(format!("expected a number from 1 to {MAX}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_empty_text_is_no_choice_and_a_port_must_leave_room_for_the_others() {
        assert_eq!((parse(""), parse("9000")), (Ok(Choice(None)), Ok(Choice(Some(9000)))));
        for wrong in ["0", "65527", "-1", "http"] {
            assert!(parse(wrong).is_err(), "{wrong}");
        }
    }
}

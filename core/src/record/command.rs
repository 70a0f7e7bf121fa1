//! The form of a [`Command`] in recordings.

use serde::{Deserialize, Serialize};

use crate::{
    event::Command,
    types::{NodeId, Term},
};

/// Postcard numbers the variants by their position, so a new one goes to the end, and none may be removed.
#[derive(Serialize, Deserialize)]
#[serde(rename = "Command")]
pub(crate) enum RecordedCommand {
    Transfer(Option<NodeId>),
    Pause,
    Resume,
    RaiseTerm(Term),
    /// Another name for a pause. Only recordings of earlier versions have it.
    Resign,
    ReleaseLease,
    SetReluctant(bool),
}

impl From<Command> for RecordedCommand {
    fn from(command: Command) -> Self {
        match command {
            Command::Transfer(to) => Self::Transfer(to),
            Command::Pause => Self::Pause,
            Command::Resume => Self::Resume,
            Command::RaiseTerm(term) => Self::RaiseTerm(term),
            Command::ReleaseLease => Self::ReleaseLease,
            Command::SetReluctant(is_reluctant) => Self::SetReluctant(is_reluctant),
        }
    }
}

impl From<RecordedCommand> for Command {
    fn from(command: RecordedCommand) -> Self {
        match command {
            RecordedCommand::Transfer(to) => Self::Transfer(to),
            RecordedCommand::Pause | RecordedCommand::Resign => Self::Pause,
            RecordedCommand::Resume => Self::Resume,
            RecordedCommand::RaiseTerm(term) => Self::RaiseTerm(term),
            RecordedCommand::ReleaseLease => Self::ReleaseLease,
            RecordedCommand::SetReluctant(is_reluctant) => Self::SetReluctant(is_reluctant),
        }
    }
}

//! Responses about dead letters, mails and files with the field names of release 0.0 beside today's.

use schemars::JsonSchema;
use serde::Serialize;
use symphony_model::{
    api::{Changed, DeadLetterInfo, DeadList},
    records::{DeadFile, DeadMail},
};

/// The route of release 0.0 for `/v1/dead-letters/retry`.
pub(crate) const REPLAY_PATH: &str = "/v1/dead-letters/replay";

/// Defines an answer that has all fields of `$current`, and one of them once more under its old name.
macro_rules! response {
    ($(#[$attribute:meta])* $name:ident($current:ty), $old:ident: $kind:ty = $new:ident) => {
        #[derive(Serialize, JsonSchema)]
        $(#[$attribute])*
        pub struct $name {
            #[serde(flatten)]
            current: $current,
            #[schemars(description = concat!("Deprecated: the same as `", stringify!($new), "`."))]
            #[schemars(extend("deprecated" = true))]
            $old: $kind,
        }

        impl From<$current> for $name {
            fn from(current: $current) -> Self {
                Self { $old: Clone::clone(&current.$new), current }
            }
        }

        impl AsRef<$current> for $name {
            fn as_ref(&self) -> &$current {
                &self.current
            }
        }
    };
}

response! {
    /// The oldest dead letters.
    #[schemars(rename = "DeadLetterInfoList")]
    Letters(DeadList<DeadLetterInfo>), letters: Vec<DeadLetterInfo> = entries
}

response! {
    /// The oldest dead mails.
    #[schemars(rename = "DeadMailList")]
    Mails(DeadList<DeadMail>), mails: Vec<DeadMail> = entries
}

response! {
    /// The oldest dead files.
    #[schemars(rename = "DeadFileList")]
    Files(DeadList<DeadFile>), files: Vec<DeadFile> = entries
}

response! {
    /// The number of dead letters that were published again.
    Replayed(Changed), replayed: u64 = changed
}

response! {
    /// The number of dead mails or files that will be tried again.
    Retried(Changed), retried: u64 = changed
}

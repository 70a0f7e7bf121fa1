//! Methods of release 0.0 on types that `symphony-adapters` re-exports. Only the crate of a type can give it methods.

/// The name of the metric `symphony_state_unsaved` in release 0.0.
#[cfg(feature = "udp")]
pub(crate) const RECORD_UNSAVED: &str = "symphony_record_unsaved";

#[cfg(feature = "udp")]
mod driver {
    use std::panic::{RefUnwindSafe, UnwindSafe};

    use crate::driver::Commander;

    // Its mutex guards a path that never changes, so a panic leaves nothing half done.
    impl UnwindSafe for Commander {}
    impl RefUnwindSafe for Commander {}
}

#[cfg(feature = "http")]
mod http {
    use crate::{
        http::{ClientError, Proxy, metrics::Registry},
        tls::Tls,
    };

    impl Proxy {
        /// Returns a proxy that trusts the certificate authorities of `tls`.
        #[deprecated(since = "0.2.0", note = "use `Proxy::with_tls`")]
        pub fn over(tls: &Tls, scheme: &'static str) -> Result<Self, ClientError> {
            Self::with_tls(tls, scheme)
        }
    }

    impl Registry {
        /// Does nothing, because the registry bounds the memory of its histograms by itself.
        #[deprecated(since = "0.2.0", note = "remove the call")]
        pub fn upkeep(&self) {}
    }
}

#[cfg(feature = "smtp")]
mod smtp {
    use crate::{
        smtp::{MailSettings, MailSettingsError, Mailer},
        tls::Tls,
    };

    impl Mailer {
        /// Returns a mailer that trusts the certificate authorities of `tls`.
        #[deprecated(since = "0.2.0", note = "use `Mailer::with_tls`")]
        pub fn over(settings: &MailSettings, tls: &Tls) -> Result<Self, MailSettingsError> {
            Self::with_tls(settings, tls)
        }
    }
}

#[cfg(feature = "tls")]
mod tls {
    use std::path::Path;

    use crate::tls::Identity;

    impl Identity {
        /// Returns the file of the certificate.
        #[deprecated(since = "0.2.0", note = "keep the path that you pass to `Identity::read`")]
        #[must_use]
        pub fn certificate(&self) -> &Path {
            &self.certificate_file
        }

        /// Returns the file of the private key.
        #[deprecated(since = "0.2.0", note = "keep the path that you pass to `Identity::read`")]
        #[must_use]
        pub fn key(&self) -> &Path {
            &self.key_file
        }
    }
}

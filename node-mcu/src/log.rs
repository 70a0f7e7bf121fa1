//! The log: defmt, or the crate `log` with `--cfg symphony_log`. Write `{}` for every argument.

#[cfg(not(symphony_log))]
pub(crate) use defmt::{Debug2Format, Format, debug, error, info, warn};

#[cfg(symphony_log)]
pub(crate) use self::text::{Debug2Format, Format, debug, error, info, warning as warn};

#[cfg(symphony_log)]
mod text {
    use core::fmt;
    pub(crate) use core::fmt::Debug as Format;

    /// Shows a value by its `Debug`, which is close to what defmt shows.
    pub(crate) struct Debug2Format<'a, T>(pub(crate) &'a T);

    impl<T: fmt::Debug> fmt::Debug for Debug2Format<'_, T> {
        fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            self.0.fmt(f)
        }
    }

    impl<T: fmt::Debug> fmt::Display for Debug2Format<'_, T> {
        fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            self.0.fmt(f)
        }
    }

    macro_rules! debug {
        ($text:literal $(, $value:expr)*) => { ::log::debug!($text $(, $crate::log::Debug2Format(&$value))*) };
    }

    macro_rules! info {
        ($text:literal $(, $value:expr)*) => { ::log::info!($text $(, $crate::log::Debug2Format(&$value))*) };
    }

    macro_rules! warning {
        ($text:literal $(, $value:expr)*) => { ::log::warn!($text $(, $crate::log::Debug2Format(&$value))*) };
    }

    macro_rules! error {
        ($text:literal $(, $value:expr)*) => { ::log::error!($text $(, $crate::log::Debug2Format(&$value))*) };
    }

    pub(crate) use {debug, error, info, warning};
}

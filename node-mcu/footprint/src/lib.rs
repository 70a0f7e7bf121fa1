//! The parts that the measured programs share.

#![no_std]

#[cfg_attr(target_arch = "arm", path = "cortex_m.rs")]
#[cfg_attr(target_arch = "riscv32", path = "riscv.rs")]
pub mod processor;
pub mod stack;

/// The capacity of the node that is measured.
pub const PEERS_MAX: usize = 4;

/// Links functions without calling them. A caller would add code of its own, and the optimizer would adapt the
/// functions to its arguments. This adds four bytes for each function.
#[macro_export]
macro_rules! link {
    ($($function:expr),+ $(,)?) => {
        core::hint::black_box(const { &[$($function as *const ()),+] })
    };
}

/// Defines a panic handler that is linked only if something can panic.
#[macro_export]
macro_rules! halt_on_panic {
    () => {
        #[panic_handler]
        fn panic(_: &core::panic::PanicInfo<'_>) -> ! {
            loop {
                core::hint::spin_loop()
            }
        }
    };
}

//! The parts that the measured programs share.

#![no_std]

#[cfg_attr(target_arch = "arm", path = "cortex_m.rs")]
#[cfg_attr(target_arch = "riscv32", path = "riscv.rs")]
pub mod processor;
pub mod stack;

use symphony_raft::{SupervisedNode, slots::SlotMemory};

/// The capacity of the node that is measured.
pub const PEERS_MAX: usize = 4;

/// The room for the value of the supervised node: a set-point.
pub const VALUE_MAX: usize = 4;

/// The supervised node that is measured.
pub type Supervised = SupervisedNode<PEERS_MAX, VALUE_MAX>;

/// Two slots in RAM.
pub struct RamSlots([[u8; Supervised::BUFFER_SIZE]; 2]);

impl RamSlots {
    /// The slots of a new board.
    pub const ERASED: Self = Self([[0; _]; 2]);
}

impl SlotMemory for RamSlots {
    type Error = ();

    fn read(&mut self, slot: u8, bytes: &mut [u8]) -> Result<(), ()> {
        let stored = self.0.get(usize::from(slot)).ok_or(())?;
        bytes.iter_mut().zip(stored).for_each(|(byte, stored)| *byte = *stored);
        Ok(())
    }

    fn write(&mut self, slot: u8, bytes: &[u8]) -> Result<(), ()> {
        let stored = self.0.get_mut(usize::from(slot)).ok_or(())?;
        stored.iter_mut().zip(bytes).for_each(|(stored, byte)| *stored = *byte);
        Ok(())
    }
}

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

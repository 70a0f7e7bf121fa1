//! Panics and faults are logged. Then the board stops, until the watchdog restarts it. The pause keeps a board that
//! fails at every start from wearing out its flash.

#![allow(unsafe_code, reason = "exception handlers are unsafe functions")]

use core::{
    panic::PanicInfo,
    sync::atomic::{AtomicBool, Ordering},
};

use cortex_m_rt::{ExceptionFrame, exception};

#[panic_handler]
fn panic(info: &PanicInfo) -> ! {
    stop(|| defmt::error!("{}", defmt::Display2Format(info)))
}

#[exception]
unsafe fn HardFault(frame: &ExceptionFrame) -> ! {
    let (at, from) = (frame.pc(), frame.lr());
    stop(|| defmt::error!("fault at {=u32:#x}, called from {=u32:#x}", at, from))
}

fn stop(log: impl FnOnce()) -> ! {
    static IS_LOGGING: AtomicBool = AtomicBool::new(false);
    cortex_m::interrupt::disable();
    // A fault while logging comes here again.
    if !IS_LOGGING.load(Ordering::Relaxed) {
        IS_LOGGING.store(true, Ordering::Relaxed);
        log();
    }
    loop {
        cortex_m::asm::nop();
    }
}

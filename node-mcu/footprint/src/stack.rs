//! Measures stack use: fills the free stack with a pattern, runs a function, and looks for the lowest word that has
//! changed.

#![allow(unsafe_code, reason = "nothing in Rust owns the free stack")]

use core::ptr;

use crate::processor::{heap_start, stack_pointer};

const PATTERN: u32 = 0xdead_beef;

/// The bytes below the stack pointer that are not filled, because [`fill`] itself needs them.
const OWN_FRAME: usize = 64;

/// Runs `function`, and returns the bytes of stack that it used and its result.
#[inline(never)]
pub fn measure<R>(function: impl FnOnce() -> R) -> (usize, R) {
    let top = stack_pointer() - OWN_FRAME;
    let bottom = heap_start() as usize;
    fill(bottom, top);
    let result = call(function);
    (top - lowest_changed(bottom, top), result)
}

/// Calls `function` in a frame of its own, so that its variables are below `top` even if it is inlined.
#[inline(never)]
fn call<R>(function: impl FnOnce() -> R) -> R {
    function()
}

#[inline(never)]
fn fill(bottom: usize, top: usize) {
    for address in (bottom..top - 2 * OWN_FRAME).step_by(4) {
        // SAFETY: the address is in RAM, above the static variables and below the stack in use. There is no heap.
        unsafe { ptr::with_exposed_provenance_mut::<u32>(address).write_volatile(PATTERN) };
    }
}

#[inline(never)]
fn lowest_changed(bottom: usize, top: usize) -> usize {
    let has_changed = |address: &usize| {
        // SAFETY: as for `fill`.
        unsafe { ptr::with_exposed_provenance::<u32>(*address).read_volatile() != PATTERN }
    };
    (bottom..top).step_by(4).find(has_changed).unwrap_or(top)
}

//! A node on the LM3S6965 evaluation board (Cortex-M3, 256 KiB of flash, 64 KiB of RAM, Ethernet), which QEMU emulates. To
//! run it: `../run-qemu FOLDER HOST_PORT`.
//!
//! The log leaves the board through UART0 as defmt frames. Settings, flash and random bytes come through semihosting, which
//! needs an emulator or a debugger. The button SELECT makes the node hand over its leadership.

#![no_std]
#![no_main]

mod button;
mod ethernet;
mod executor;
mod fault;
mod flash;
mod handlers;
mod interrupt;
mod mmio;
mod settings;
mod system;
mod time_driver;
mod uart;
mod watchdog;

use core::convert::Infallible;

use embassy_executor::Spawner;
use semihosting::{experimental::random, fs::File, io::Read as _};
use static_cell::StaticCell;
use symphony_node_mcu::{Board, Button, Storage, StorageError};
use symphony_raft::{Command, PersistentState};

use crate::{ethernet::Ethernet, flash::Flash, uart::Uart};

/// The size of the buffer for the settings, in bytes.
const SETTINGS_SIZE_MAX: usize = 2048;

#[embassy_executor::main(executor = "executor::Executor", entry = "cortex_m_rt::entry")]
async fn main(_spawner: Spawner) {
    static UART: StaticCell<Uart> = StaticCell::new();
    system::start();
    watchdog::start();
    button::start();
    defmt_serial::defmt_serial(UART.init(Uart::start()));
    let Some(peripherals) = cortex_m::Peripherals::take() else { return };
    time_driver::start(peripherals.SYST);
    let Err(reason) = run().await;
    defmt::error!("this board cannot start: {=str}", reason);
}

/// Runs the node for ever.
///
/// # Errors
/// The reason why it cannot start.
async fn run() -> Result<Infallible, &'static str> {
    let mut text = [0; SETTINGS_SIZE_MAX];
    let settings::File { settings, may_provision, .. } = read_settings(&mut text)?;
    let flash = Flash::open().await.map_err(|_| "cannot open or create board.flash")?;
    let mut storage = Storage::new(flash, flash::PAGES).map_err(|_| "the range for the state is not made of pages")?;
    let state = match storage.load().await {
        Ok(Some(state)) => state,
        Ok(None) if may_provision => PersistentState::with_value(random()?),
        Ok(None) => return Err("board.flash has no state, and the settings do not say `provision = yes`"),
        Err(StorageError::Later) => return Err("a later firmware has written board.flash; keep it, and run that one"),
        Err(_) => return Err("board.flash has no valid state; erase it and give this board a new id"),
    };
    let seed = u64::from_le_bytes(random()?);
    let driver = Ethernet::start(system::hardware_address().ok_or("the board has no hardware address")?);
    let panel = Panel { select: Button::new(button::is_down) };
    match symphony_node_mcu::run(&settings, driver, storage, state, seed, panel).await {
        Ok(never) => match never {},
        Err(error) => {
            defmt::error!("{}", error);
            Err("the settings are wrong")
        }
    }
}

struct Panel {
    select: Button<fn() -> bool>,
}

impl Board for Panel {
    fn feed_watchdog(&mut self) {
        watchdog::feed();
    }

    async fn command(&mut self) -> Command {
        self.select.press().await;
        Command::Transfer(None)
    }
}

fn read_settings(text: &mut [u8]) -> Result<settings::File, &'static str> {
    let mut file = File::open(c"board.conf").map_err(|_| "cannot open board.conf")?;
    let length = file.read(text).map_err(|_| "cannot read board.conf")?;
    if length == text.len() {
        return Err("board.conf is too long");
    }
    let text = text.get(..length).and_then(|text| core::str::from_utf8(text).ok()).ok_or("board.conf is not UTF-8")?;
    settings::File::parse(text).map_err(|error| {
        defmt::error!("board.conf: {}", error);
        "board.conf has an error"
    })
}

/// Returns random bytes from the emulator's host. The chip has no source of them.
fn random() -> Result<[u8; 8], &'static str> {
    let mut bytes = [0; 8];
    random::fill_bytes(&mut bytes).map_err(|_| "the host returns no random bytes")?;
    Ok(bytes)
}

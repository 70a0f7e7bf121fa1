//! A node on the LM3S6965 evaluation board (Cortex-M3, 256 KiB of flash, 64 KiB of RAM, Ethernet), which QEMU emulates. To
//! run it: `../run-qemu FOLDER HOST_PORT`.
//!
//! The log leaves the board through UART0 as defmt frames, and UART1 is its console. Flash and random bytes come
//! through semihosting, which needs an emulator or a debugger. If the emulator's folder has a file `board.conf`, the
//! board takes its settings from there, and has no console. The button SELECT makes the node hand over its leadership.
//!
//! The drivers in this folder are our own, because embassy has none for this chip.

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
mod system;
mod time_driver;
mod uart;
mod watchdog;

use core::convert::Infallible;

use cortex_m::peripheral::SCB;
use embassy_executor::Spawner;
use semihosting::{
    experimental::random,
    fs::File,
    io::{ErrorKind, Read as _},
};
use static_cell::StaticCell;
use symphony_node_mcu::{Board, Button, Firmware, Medium, Random, Setup, SetupStorage, Storage, StorageError};
use symphony_raft::{Command, PersistentState};

use crate::{
    ethernet::Ethernet,
    flash::Flash,
    uart::{Console, Uart},
};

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
    let flash = Flash::open(flash::STATE).await.map_err(|_| "cannot open or create board.flash")?;
    let storage = Storage::with_page_size(flash, flash::PAGES, flash::STATE_PAGE_SIZE);
    let storage = storage.map_err(|_| "the range for the state is not made of pages")?;
    let panel = Panel { select: Button::new(button::is_down) };
    match File::open(c"board.conf") {
        Ok(file) => run_with_file(file, storage, panel).await,
        Err(error) if error.kind() == ErrorKind::NotFound => run_with_console(storage, panel).await,
        Err(_) => Err("cannot open board.conf"),
    }
}

async fn run_with_console(storage: Storage<Flash>, panel: Panel) -> Result<Infallible, &'static str> {
    let flash = Flash::open(flash::SETUP).await.map_err(|_| "cannot open or create settings.flash")?;
    let settings = SetupStorage::new(flash, flash::PAGES).map_err(|_| "the settings' range is not made of pages")?;
    let mut firmware = Firmware::new(Medium::Ethernet, Console::start(), storage, settings, panel);
    let setup = firmware.wait_for_setup().await;
    let mut numbers = [random()?, random()?].map(u64::from_le_bytes).into_iter();
    firmware.run(&setup, ethernet()?, Random::draw(|| numbers.next().unwrap_or_default())).await;
    SCB::sys_reset()
}

async fn run_with_file(file: File, mut storage: Storage<Flash>, panel: Panel) -> Result<Infallible, &'static str> {
    let (Setup { settings, .. }, may_provision) = read_settings(file)?;
    let state = match storage.load().await {
        Ok(Some(state)) => state,
        Ok(None) if may_provision => PersistentState::with_value(random()?),
        Ok(None) => return Err("board.flash has no state, and the settings do not say `provision = yes`"),
        Err(StorageError::Later) => return Err("a later firmware has written board.flash; keep it, and run that one"),
        Err(_) => return Err("board.flash has no valid state; erase it and give this board a new id"),
    };
    let seed = u64::from_le_bytes(random()?);
    match symphony_node_mcu::run(&settings, ethernet()?, storage, state, seed, panel).await {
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

fn ethernet() -> Result<Ethernet, &'static str> {
    Ok(Ethernet::start(system::hardware_address().ok_or("the board has no hardware address")?))
}

/// Reads the lines of [`Setup::parse`], and whether there is `provision = yes`. Only then may a board whose flash is
/// erased start as a new node.
fn read_settings(mut file: File) -> Result<(Setup, bool), &'static str> {
    let text = &mut [0; SETTINGS_SIZE_MAX];
    let length = file.read(text).map_err(|_| "cannot read board.conf")?;
    if length == text.len() {
        return Err("board.conf is too long");
    }
    let text = text.get(..length).and_then(|text| core::str::from_utf8(text).ok()).ok_or("board.conf is not UTF-8")?;
    let mut may_provision = false;
    let lines = text.lines().map(|line| match line.split('#').next().and_then(|line| line.split_once('=')) {
        Some((name, value)) if name.trim() == "provision" => {
            may_provision = value.trim() == "yes";
            ""
        }
        _ => line,
    });
    let setup = Setup::parse(lines).map_err(|(line, error)| {
        defmt::error!("board.conf, line {}: {}", line, defmt::Display2Format(&error));
        "board.conf has an error"
    })?;
    Ok((setup, may_provision))
}

/// Returns random bytes from the emulator's host. The chip has no source of them.
fn random() -> Result<[u8; 8], &'static str> {
    let mut bytes = [0; 8];
    random::fill_bytes(&mut bytes).map_err(|_| "the host returns no random bytes")?;
    Ok(bytes)
}

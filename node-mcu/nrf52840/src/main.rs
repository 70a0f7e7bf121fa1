//! A complete node on an nRF52840 DK (Cortex-M4) with a W5500 Ethernet module. README.md has the wiring, and lists the traps
//! of this board.

#![no_std]
#![no_main]

use cortex_m::peripheral::SCB;
use defmt::unwrap;
use defmt_rtt as _;
use embassy_embedded_hal::{adapter::BlockingAsync, flash::partition::Partition};
use embassy_executor::Spawner;
use embassy_futures::select::select;
use embassy_nrf::{
    bind_interrupts,
    buffered_uarte::{self, BufferedUarte},
    config::{Config, LfclkSource},
    gpio::{Input, Level, Output, OutputDrive, Pull},
    nvmc::Nvmc,
    peripherals::{SPI2, UARTE0},
    rng::Rng,
    spim::{self, Spim},
    wdt::{self, Watchdog, WatchdogHandle},
};
use embassy_sync::{blocking_mutex::raw::NoopRawMutex, mutex::Mutex};
use embassy_time::Delay;
use embedded_hal_bus::spi::ExclusiveDevice;
use panic_probe as _;
use symphony_node_mcu::{Board, Firmware, Medium, Random, SetupStorage, Storage, w5500};
use symphony_raft::Event;

bind_interrupts!(struct Interrupts {
    SPI2 => spim::InterruptHandler<SPI2>;
    UARTE0 => buffered_uarte::InterruptHandler<UARTE0>;
});

/// Eight seconds.
const WATCHDOG_TICKS: u32 = 8 * 32_768;

/// The flash for the node's state: the last 16 pages, which memory.x keeps free.
const STATE_RANGE: core::ops::Range<u32> = 0xf_0000..0x10_0000;

/// The flash for the settings: the two pages before the state.
const SETUP_RANGE: core::ops::Range<u32> = STATE_RANGE.start - 2 * 4096..STATE_RANGE.start;

struct Panel {
    /// It is on at a low level.
    led: Output<'static>,
    watchdog: WatchdogHandle,
}

impl Board for Panel {
    fn on_event(&mut self, event: &Event) {
        if let Event::LeaderChanged { leader, .. } = event {
            self.led.set_level(leader.is_none().into());
        }
    }

    fn feed_watchdog(&mut self) {
        self.watchdog.pet();
    }
}

#[embassy_executor::main]
async fn main(_spawner: Spawner) {
    let mut config = Config::default();
    // The default is an RC oscillator, which is too inexact for a `clock_drift_max_percent` of 1.
    config.lfclk_source = LfclkSource::ExternalXtal;
    let board = embassy_nrf::init(config);

    let mut watchdog = wdt::Config::default();
    watchdog.timeout_ticks = WATCHDOG_TICKS;
    watchdog.action_during_debug_halt = wdt::HaltConfig::Pause;
    let Ok((_, [watchdog])) = Watchdog::try_new(board.WDT, watchdog) else {
        defmt::panic!("the watchdog of the previous firmware still runs: wait until it resets the board")
    };
    let panel = Panel { led: Output::new(board.P0_13, Level::High, OutputDrive::Standard), watchdog };

    let (mut outgoing, mut incoming) = ([0; 64], [0; 1024]);
    let console = BufferedUarte::new(
        board.UARTE0,
        board.TIMER0,
        board.PPI_CH0,
        board.PPI_CH1,
        board.PPI_GROUP0,
        board.P0_08,
        board.P0_06,
        Interrupts,
        Default::default(),
        &mut incoming,
        &mut outgoing,
    );
    let flash = Mutex::<NoopRawMutex, _>::new(BlockingAsync::new(Nvmc::new(board.NVMC)));
    let whole = Partition::new(&flash, 0, STATE_RANGE.end);
    let state = unwrap!(Storage::new(whole.clone(), STATE_RANGE));
    let settings = unwrap!(SetupStorage::new(whole, SETUP_RANGE));
    let mut firmware = Firmware::new(Medium::Ethernet, console, state, settings, panel);
    let setup = firmware.wait_for_setup().await;

    let mut bus = spim::Config::default();
    bus.frequency = spim::Frequency::M8;
    let (clock, input, output) = (board.P1_15, board.P1_14, board.P1_13);
    let bus = Spim::new(board.SPI2, Interrupts, clock, input, output, bus);
    let chip = unwrap!(ExclusiveDevice::new(bus, Output::new(board.P1_12, Level::High, OutputDrive::Standard), Delay));
    let interrupt = Input::new(board.P1_11, Pull::Up);
    let reset = Output::new(board.P1_10, Level::High, OutputDrive::Standard);
    let mut frames = w5500::Frames::default();
    let (driver, ethernet) = w5500::new(setup.settings.hardware_address(), &mut frames, chip, interrupt, reset);

    let mut generator = Rng::new_blocking(board.RNG);
    generator.set_bias_correction(true);
    let random = Random::draw(|| generator.blocking_next_u64());
    select(firmware.run(&setup, driver, random), ethernet).await;
    SCB::sys_reset();
}

//! A complete node on a W5500-EVB-Pico2: an RP2350 (Cortex-M33) with Ethernet. README.md lists the traps of this board.

#![no_std]
#![no_main]

use cortex_m::peripheral::SCB;
use defmt::unwrap;
use defmt_rtt as _;
use embassy_embedded_hal::flash::partition::Partition;
use embassy_executor::Spawner;
use embassy_futures::select::select;
use embassy_rp::{
    bind_interrupts, dma,
    flash::{Async, Flash},
    gpio::{Input, Level, Output, Pull},
    peripherals::{DMA_CH0, DMA_CH1, DMA_CH2, TRNG, UART0},
    spi::{self, Spi},
    trng::{self, Trng},
    uart::{self, BufferedUart},
    watchdog::Watchdog,
};
use embassy_sync::{blocking_mutex::raw::NoopRawMutex, mutex::Mutex};
use embassy_time::Delay;
use embedded_hal_bus::spi::ExclusiveDevice;
use panic_probe as _;
use symphony_node_mcu::{Board, Firmware, Medium, Random, SetupStorage, Storage, w5500};
use symphony_raft::Event;

bind_interrupts!(struct Interrupts {
    DMA_IRQ_0 => dma::InterruptHandler<DMA_CH0>, dma::InterruptHandler<DMA_CH1>, dma::InterruptHandler<DMA_CH2>;
    UART0_IRQ => uart::BufferedInterruptHandler<UART0>;
    TRNG_IRQ => trng::InterruptHandler<TRNG>;
});

const WATCHDOG_TIMEOUT: embassy_time::Duration = embassy_time::Duration::from_secs(8);

const FLASH_SIZE: usize = 2 * 1024 * 1024;

/// The flash for the node's state, which memory.x keeps free. It leaves out the last sector, which a UF2 update may erase.
const STATE_RANGE: core::ops::Range<u32> = FLASH_SIZE as u32 - 5 * 4096..FLASH_SIZE as u32 - 4096;

/// The flash for the settings: the two sectors before the state.
const SETUP_RANGE: core::ops::Range<u32> = STATE_RANGE.start - 2 * 4096..STATE_RANGE.start;

struct Panel {
    led: Output<'static>,
    watchdog: Watchdog,
}

impl Board for Panel {
    fn on_event(&mut self, event: &Event) {
        if let Event::LeaderChanged { leader, .. } = event {
            self.led.set_level(leader.is_some().into());
        }
    }

    fn feed_watchdog(&mut self) {
        self.watchdog.feed(WATCHDOG_TIMEOUT);
    }
}

#[embassy_executor::main]
async fn main(_spawner: Spawner) {
    let board = embassy_rp::init(Default::default());
    let mut watchdog = Watchdog::new(board.WATCHDOG);
    watchdog.pause_on_debug(true);
    if let Some(reason) = watchdog.reset_reason() {
        defmt::warn!("restarted by the watchdog: {}", defmt::Debug2Format(&reason));
    }
    watchdog.start(WATCHDOG_TIMEOUT);
    let panel = Panel { led: Output::new(board.PIN_25, Level::Low), watchdog };

    let (mut outgoing, mut incoming) = ([0; 64], [0; 1024]);
    let (tx, rx) = (board.PIN_0, board.PIN_1);
    let console = BufferedUart::new(board.UART0, tx, rx, Interrupts, &mut outgoing, &mut incoming, Default::default());
    let flash = Flash::<_, Async, FLASH_SIZE>::new(board.FLASH, board.DMA_CH2, Interrupts);
    let flash = Mutex::<NoopRawMutex, _>::new(flash);
    let whole = Partition::new(&flash, 0, FLASH_SIZE as u32);
    let state = unwrap!(Storage::new(whole.clone(), STATE_RANGE));
    let settings = unwrap!(SetupStorage::new(whole, SETUP_RANGE));
    let mut firmware = Firmware::new(Medium::Ethernet, console, state, settings, panel);
    let setup = firmware.wait_for_setup().await;

    let mut bus = spi::Config::default();
    bus.frequency = 25_000_000;
    let (clock, output, input) = (board.PIN_18, board.PIN_19, board.PIN_16);
    let bus = Spi::new(board.SPI0, clock, output, input, board.DMA_CH0, board.DMA_CH1, Interrupts, bus);
    let chip = unwrap!(ExclusiveDevice::new(bus, Output::new(board.PIN_17, Level::High), Delay));
    let interrupt = Input::new(board.PIN_21, Pull::Up);
    let reset = Output::new(board.PIN_20, Level::High);
    let mut frames = w5500::Frames::default();
    let (driver, ethernet) = w5500::new(setup.settings.hardware_address(), &mut frames, chip, interrupt, reset);

    let mut generator = Trng::new(board.TRNG, Interrupts, generator_without_checks());
    let random = Random::draw(|| (0..8).fold(0, |sum: u64, _| sum.rotate_left(7) ^ generator.blocking_next_u64()));
    select(firmware.run(&setup, driver, random), ethernet).await;
    SCB::sys_reset();
}

/// Returns settings with which the random number generator always answers. With its health checks, the driver can retry
/// for ever, or panic. Slow sampling, and eight draws for each number, make up for them. The numbers are not secrets.
fn generator_without_checks() -> trng::Config {
    let mut config = trng::Config::default();
    config.disable_autocorrelation_test = true;
    config.disable_crngt_test = true;
    config.disable_von_neumann_balancer = true;
    config.sample_count = 1000;
    config
}

//! A complete node on a Nucleo-F429ZI: an STM32F429 (Cortex-M4) with Ethernet of its own.
//!
//! As a voter, the board may lead. Its blue LED and its pin A0 show the lease, and its blue button makes it hand over
//! the leadership. A watchdog restarts it if it hangs. Its console is the serial port of the debugger's USB socket. CI
//! runs this program in Renode. To flash it: `probe-rs run --chip STM32F429ZITx IMAGE`.

#![no_std]
#![no_main]

mod lease_pin;

use cortex_m::peripheral::SCB;
use defmt::unwrap;
use defmt_rtt as _;
use embassy_executor::Spawner;
use embassy_stm32::{
    bind_interrupts,
    eth::{self, Ethernet, PacketQueue},
    flash::{self, Flash},
    gpio::{Input, Level, Output, Pull, Speed},
    peripherals::{IWDG, RNG, USART3},
    rcc::{self, APBPrescaler, Hse, HseMode, Pll, PllMul, PllPDiv, PllPreDiv, PllQDiv, PllSource, Sysclk},
    rng::{self, Rng},
    time::Hertz,
    usart::{self, BufferedUart},
    wdg::IndependentWatchdog,
};
use panic_probe as _;
use static_cell::StaticCell;
use symphony_node_mcu::{Board, Button, Firmware, Medium, Random, SetupStorage, Status, Storage};
use symphony_raft::{Command, Event};

use crate::lease_pin::LeasePin;

bind_interrupts!(struct Interrupts {
    ETH => eth::InterruptHandler;
    FLASH => flash::InterruptHandler;
    HASH_RNG => rng::InterruptHandler<RNG>;
    USART3 => usart::BufferedInterruptHandler<USART3>;
});

const WATCHDOG_TIMEOUT_US: u32 = 30_000_000;

/// The flash for the node's state: the four sectors of 16 KiB at the start of the second bank. Erasing a sector takes
/// 800 ms in the worst case, while the node runs on.
const STATE_RANGE: core::ops::Range<u32> = 0..4 * 16 * 1024;

/// The flash for the settings: the first two sectors of 128 KiB in the second bank.
const SETUP_RANGE: core::ops::Range<u32> = 0..2 * 128 * 1024;

/// Runs the processor at 168 MHz, from the 8 MHz clock of the board's debugger. Ethernet needs at least 25 MHz, and the
/// random number generator 48 MHz.
fn clocks() -> rcc::Config {
    let mut clocks = rcc::Config::new();
    clocks.hse = Some(Hse { freq: Hertz(8_000_000), mode: HseMode::Bypass });
    clocks.pll_src = PllSource::HSE;
    // 8 MHz / 4 * 168 = 336 MHz: divided by 2 for the processor, and by 7 for the random number generator.
    clocks.pll = Some(Pll {
        prediv: PllPreDiv::DIV4,
        mul: PllMul::MUL168,
        divp: Some(PllPDiv::DIV2),
        divq: Some(PllQDiv::DIV7),
        divr: None,
    });
    clocks.sys = Sysclk::PLL1_P;
    // These buses run at up to 45 and 90 MHz.
    clocks.apb1_pre = APBPrescaler::DIV4;
    clocks.apb2_pre = APBPrescaler::DIV2;
    clocks
}

struct Panel<F> {
    led: Output<'static>,
    lease_pin: LeasePin,
    button: Button<F>,
    watchdog: IndependentWatchdog<'static, IWDG>,
}

impl<F: FnMut() -> bool> Board for Panel<F> {
    fn on_event(&mut self, event: &Event) {
        match event {
            Event::LeaseAcquired => self.led.set_high(),
            Event::LeaseLost => self.led.set_low(),
            _ => {}
        }
    }

    fn on_status(&mut self, status: &Status<'_>) {
        self.lease_pin.keep_high_for(status.lease());
    }

    fn feed_watchdog(&mut self) {
        self.watchdog.pet();
    }

    async fn command(&mut self) -> Command {
        self.button.press().await;
        Command::Transfer(None)
    }
}

#[embassy_executor::main]
async fn main(_spawner: Spawner) {
    static FRAMES: StaticCell<PacketQueue<4, 4>> = StaticCell::new();
    let mut config = embassy_stm32::Config::default();
    config.rcc = clocks();
    let board = embassy_stm32::init(config);
    let mut watchdog = IndependentWatchdog::new(board.IWDG, WATCHDOG_TIMEOUT_US);
    watchdog.unleash();
    let button = Input::new(board.PC13, Pull::Down);
    let panel = Panel {
        led: Output::new(board.PB7, Level::Low, Speed::Low),
        lease_pin: LeasePin::new(board.TIM5, board.PA3),
        button: Button::new(move || button.is_high()),
        watchdog,
    };

    let (mut outgoing, mut incoming) = ([0; 64], [0; 1024]);
    let (rx, tx) = (board.PD9, board.PD8);
    let console = BufferedUart::new(board.USART3, rx, tx, &mut outgoing, &mut incoming, Interrupts, Default::default());
    let flash = Flash::new(board.FLASH, Interrupts).into_regions();
    let state = unwrap!(Storage::new(flash.bank2_region1, STATE_RANGE));
    let settings = unwrap!(SetupStorage::new(flash.bank2_region3, SETUP_RANGE));
    let mut firmware = Firmware::new(Medium::Ethernet, unwrap!(console), state, settings, panel);
    let setup = firmware.wait_for_setup().await;

    let driver = Ethernet::new(
        FRAMES.init(PacketQueue::new()),
        board.ETH,
        Interrupts,
        board.PA1,
        board.PA7,
        board.PC4,
        board.PC5,
        board.PG13,
        board.PB13,
        board.PG11,
        setup.settings.hardware_address(),
        board.ETH_SMA,
        board.PA2,
        board.PC1,
    );
    let mut generator = Rng::new(board.RNG, Interrupts);
    firmware.run(&setup, driver, Random::draw(|| generator.next_u64())).await;
    SCB::sys_reset();
}

//! A firmware with its own network stack, DHCP and TCP sockets, which also takes part in an election. It is for a
//! Nucleo-F429ZI, and CI runs three of them in Renode.
//!
//! All boards get the same image. Each has 33 bytes of its own at 0x0811_0000: its id, then the cluster's secret. Its
//! Ethernet address is 02:53:00:00:00:ID, for which the DHCP server must reserve the address in `election.rs`.
//!
//! To build it: `DEFMT_LOG=info cargo build --release --target thumbv7em-none-eabi`. To flash it:
//! `probe-rs run --chip STM32F429ZITx IMAGE`.

#![no_std]
#![no_main]

mod election;
mod tcp;

use defmt::unwrap;
use defmt_rtt as _;
use embassy_executor::Spawner;
use embassy_net::{Stack, StackResources};
use embassy_stm32::{
    bind_interrupts,
    eth::{self, Ethernet, GenericPhy, PacketQueue, Sma},
    flash::{self, Flash},
    peripherals::{ETH, ETH_SMA, RNG},
    rcc::{self, APBPrescaler, Hse, HseMode, Pll, PllMul, PllPDiv, PllPreDiv, PllQDiv, PllSource, Sysclk},
    rng::{self, Rng},
    time::Hertz,
};
use panic_probe as _;
use static_cell::StaticCell;
use symphony_node_mcu::{Random, driver};
use symphony_raft::{KEY_SIZE, Key, NodeId};

bind_interrupts!(struct Interrupts {
    ETH => eth::InterruptHandler;
    FLASH => flash::InterruptHandler;
    HASH_RNG => rng::InterruptHandler<RNG>;
});

type Device = driver::Device<'static, Ethernet<'static, ETH, GenericPhy<Sma<'static, ETH_SMA>>>>;

static FRAMES: StaticCell<PacketQueue<4, 4>> = StaticCell::new();

/// DHCP, two TCP sockets, and one socket for the election.
static SOCKETS: StaticCell<StackResources<4>> = StaticCell::new();

#[embassy_executor::main]
async fn main(spawner: Spawner) {
    let mut config = embassy_stm32::Config::default();
    config.rcc = clocks();
    let board = embassy_stm32::init(config);
    let mut generator = Rng::new(board.RNG, Interrupts);

    let mut flash = Flash::new(board.FLASH, Interrupts).into_regions();
    let mut identity = [0; 1 + KEY_SIZE];
    unwrap!(flash.bank2_region2.blocking_read(0, &mut identity));
    let [id, secret @ ..] = identity;

    let ethernet = Ethernet::new(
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
        [0x02, 0x53, 0, 0, 0, id],
        board.ETH_SMA,
        board.PA2,
        board.PC1,
    );
    let dhcp = embassy_net::Config::dhcpv4(Default::default());

    static ELECTION: StaticCell<driver::Resources> = StaticCell::new();
    let (device, link) = driver::wrap(ethernet, ELECTION.init_with(driver::Resources::new));
    let (stack, network) = embassy_net::new(device, dhcp, SOCKETS.init(StackResources::new()), generator.next_u64());
    spawner.spawn(unwrap!(run_network(network)));
    spawner.spawn(unwrap!(run_echo(stack)));

    let random = Random::draw(|| generator.next_u64());
    election::run(stack, link, flash.bank2_region1, NodeId(id.into()), Key::new(1, secret), random).await;
}

#[embassy_executor::task]
async fn run_network(mut network: embassy_net::Runner<'static, Device>) -> ! {
    network.run().await
}

#[embassy_executor::task]
async fn run_echo(stack: Stack<'static>) -> ! {
    tcp::echo(stack).await
}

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

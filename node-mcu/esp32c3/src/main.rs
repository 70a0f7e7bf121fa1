//! A complete node on an ESP32-C3 (RISC-V) with Wi-Fi. README.md lists the traps of this board.

#![no_std]
#![no_main]

mod console;

use defmt::{Debug2Format, unwrap};
use embassy_embedded_hal::{adapter::BlockingAsync, flash::partition::Partition};
use embassy_executor::Spawner;
use embassy_futures::select::select;
use embassy_sync::{blocking_mutex::raw::NoopRawMutex, mutex::Mutex};
use embassy_time::Timer;
use esp_hal::{
    clock::CpuClock,
    rng::Rng,
    rtc_cntl::{Rtc, Rwdt, RwdtStage},
    system::software_reset,
    time::Duration,
    timer::timg::TimerGroup,
    uart::Uart,
    usb::usb_serial_jtag::UsbSerialJtag,
};
use esp_println as _;
use esp_radio::wifi::{
    AuthenticationMethodConfig, Config, Interface, PowerSaveMode, WifiController, WifiError, sta::StationConfig,
};
use esp_storage::FlashStorage;
use symphony_node_mcu::{Board, Firmware, Medium, Random, SetupStorage, Storage, Wifi};

use crate::console::Console;

// The bootloader refuses an image without this description.
esp_bootloader_esp_idf::esp_app_desc!();

const WATCHDOG_TIMEOUT: Duration = Duration::from_secs(8);

/// The flash for the node's state: the partition `symphony` in partitions.csv.
const STATE_RANGE: core::ops::Range<u32> = 0x1f_0000..0x20_0000;

/// The flash for the settings: the partition `settings`.
const SETUP_RANGE: core::ops::Range<u32> = 0x1e_e000..0x1f_0000;

struct Watchdog(Rwdt);

impl Board for Watchdog {
    fn feed_watchdog(&mut self) {
        self.0.feed();
    }
}

#[esp_rtos::main]
async fn main(_spawner: Spawner) {
    let board = esp_hal::init(esp_hal::Config::default().with_cpu_clock(CpuClock::max()));
    let mut watchdog = Rtc::new(board.RTC_TIMER).rwdt;
    watchdog.enable();
    watchdog.set_timeout(RwdtStage::Stage0, WATCHDOG_TIMEOUT);

    // The Wi-Fi driver needs a heap and threads. The node uses neither.
    esp_alloc::heap_allocator!(size: 100 * 1024);
    esp_rtos::start(TimerGroup::new(board.TIMG0).timer0, board.FROM_CPU_INTR0);

    let Ok(uart) = Uart::new(board.UART0, Default::default()) else { defmt::panic!("cannot start UART0") };
    let uart = uart.with_rx(board.GPIO20).with_tx(board.GPIO21).into_async();
    let console = Console::new(UsbSerialJtag::new(board.USB_DEVICE).into_async(), uart);
    let flash = Mutex::<NoopRawMutex, _>::new(BlockingAsync::new(FlashStorage::new(board.FLASH)));
    let whole = Partition::new(&flash, 0, STATE_RANGE.end);
    let state = unwrap!(Storage::new(whole.clone(), STATE_RANGE));
    let settings = unwrap!(SetupStorage::new(whole, SETUP_RANGE));
    let mut firmware = Firmware::new(Medium::Wifi, console, state, settings, Watchdog(watchdog));
    let setup = firmware.wait_for_setup().await;

    let network = unwrap!(setup.wifi.as_ref());
    let wifi = match WifiController::new(board.WIFI, Default::default()).and_then(|wifi| configure(wifi, network)) {
        Ok(wifi) => wifi,
        Err(error) => defmt::panic!("cannot start Wi-Fi: {}", Debug2Format(&error)),
    };
    select(firmware.run(&setup, Interface::station(), Random::draw(random)), stay_connected(wifi)).await;
    software_reset();
}

/// Sets the network, and switches the radio on.
fn configure<'a>(mut wifi: WifiController<'a>, network: &Wifi) -> Result<WifiController<'a>, WifiError> {
    let authentication = AuthenticationMethodConfig::Wpa2Personal(network.password.as_str().try_into()?);
    let name = network.name.as_str().try_into()?;
    let station = StationConfig::default().with_ssid(name).with_authentication(authentication);
    wifi.set_config(&Config::Station(station))?;
    // An access point holds datagrams back while the radio sleeps.
    wifi.set_power_saving(PowerSaveMode::None)?;
    Ok(wifi)
}

/// Connects to the access point, and again after every loss.
async fn stay_connected(mut wifi: WifiController<'_>) -> ! {
    loop {
        match wifi.connect_async().await {
            Ok(_) => {
                defmt::info!("Wi-Fi is connected");
                let reason = wifi.wait_for_disconnect_async().await;
                defmt::warn!("Wi-Fi is lost: {}", Debug2Format(&reason));
            }
            Err(error) => defmt::warn!("cannot connect; check name and password: {}", Debug2Format(&error)),
        }
        Timer::after_secs(1).await;
    }
}

/// Returns a random number. The radio must be on, because its noise feeds the generator.
fn random() -> u64 {
    let mut bytes = [0; 8];
    Rng::new().read(&mut bytes);
    u64::from_le_bytes(bytes)
}

/// Waits for the watchdog. A reset without that delay would wear the flash out, because every start saves the state.
#[panic_handler]
fn panic(info: &core::panic::PanicInfo<'_>) -> ! {
    defmt::error!("{}", defmt::Display2Format(info));
    loop {
        core::hint::spin_loop();
    }
}

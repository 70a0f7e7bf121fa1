//! Measures what the core needs on a microcontroller: code, memory, stack and instructions.

mod image;
mod table;

use std::{
    error::Error,
    path::{Path, PathBuf},
    process::Command,
};

use serde::{Deserialize, de::DeserializeOwned};

use image::{Image, output};
pub use table::Table;

const NODE_MCU: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../node-mcu");

/// A processor, with the programs and the emulated machine for it.
struct MeasuredBoard {
    processor: &'static str,
    target: &'static str,
    /// The package of a complete firmware.
    firmware: &'static str,
    /// QEMU, with the options that choose a machine.
    emulator: (&'static str, &'static str),
    /// The frequency of that machine's timer.
    timer_hz: u64,
    /// The limit for the code of the core in bytes. Some instruction sets are less dense than that of the Cortex-M3.
    code_max: u64,
    /// The same for the supervised node, if it has one.
    supervised_max: Option<u64>,
}

const BOARDS: [MeasuredBoard; 4] = [
    MeasuredBoard {
        processor: "Cortex-M0+",
        target: "thumbv6m-none-eabi",
        firmware: "symphony-rp2040",
        emulator: ("qemu-system-arm", "-M microbit"),
        timer_hz: 16_000_000,
        code_max: 44 * 1024,
        supervised_max: None,
    },
    MeasuredBoard {
        processor: "Cortex-M3",
        target: "thumbv7m-none-eabi",
        firmware: "symphony-lm3s6965",
        emulator: ("qemu-system-arm", "-M mps2-an385"),
        timer_hz: 25_000_000,
        code_max: 40 * 1024,
        supervised_max: Some(62 * 1024),
    },
    MeasuredBoard {
        processor: "Cortex-M4",
        target: "thumbv7em-none-eabi",
        firmware: "symphony-stm32f429",
        emulator: ("qemu-system-arm", "-M mps2-an386"),
        timer_hz: 25_000_000,
        code_max: 40 * 1024,
        supervised_max: None,
    },
    MeasuredBoard {
        processor: "RISC-V",
        target: "riscv32imc-unknown-none-elf",
        firmware: "symphony-esp32c3",
        emulator: ("qemu-system-riscv32", "-M virt -bios none"),
        timer_hz: 1_000_000_000,
        code_max: 52 * 1024,
        supervised_max: None,
    },
];

/// The limits in bytes, for a node with four peers.
const NODE_MAX: u64 = 2048;
const STACK_MAX: u64 = 2048;

/// Parts of the names of functions that are linked only if something can panic or allocate.
const FORBIDDEN: [&str; 8] = [
    "rust_begin_unwind",
    "core::panicking",
    "expect_failed",
    "unwrap_failed",
    "slice_index_fail",
    "len_mismatch_fail",
    "__rust_alloc",
    "alloc::alloc",
];

/// The measurements for one processor. Sizes are in bytes.
#[derive(Debug)]
pub struct Measurement {
    processor: &'static str,
    code_max: u64,
    supervised_max: Option<u64>,
    /// Code of the election without authentication.
    election: u64,
    /// Code of the whole core.
    core: u64,
    /// Code of `memcpy` and similar functions that the core uses.
    memory_functions: u64,
    /// Code of a complete firmware.
    firmware: u64,
    /// Functions in the core or the C library that panic or allocate.
    forbidden: Vec<String>,
    /// RAM of a node with four peers.
    node: u64,
    /// The largest persistent state of that node.
    state: u64,
    /// Stack of the deepest call.
    stack: u64,
    /// Instructions to build a heartbeat or the reply to one.
    build: u64,
    /// Instructions to handle such a datagram.
    handle: u64,
    /// Instructions to refuse a forged one.
    refuse: u64,
    /// Code and texts of the whole C library.
    c_code: u64,
    c_run: LoopRun,
    c_supervised: StartRun,
    /// Code of the supervised node with its store, including the core.
    supervised: u64,
    supervised_run: LoopRun,
    /// Rows of a table with the RAM and the state of a node for each `PEERS_MAX`. They are the same on all processors.
    capacities: [String; 4],
}

/// The output of `measure.c` and of `footprint-superloop`.
#[derive(Debug, Deserialize)]
struct LoopRun {
    /// RAM of a node, in C with its output.
    memory: u64,
    /// Stack of the start.
    start_stack: u64,
    /// Stack of the deepest call on a running node.
    stack: u64,
}

/// The output of `supervised.c`. Its fields are those of [`LoopRun`].
#[derive(Debug, Deserialize)]
struct StartRun {
    memory: u64,
    start_stack: u64,
}

/// The output of `footprint-measure`.
#[derive(Debug, Deserialize)]
struct Run {
    /// For several values of `PEERS_MAX`: that value, the size of a node in RAM, and the size of its state in flash.
    memory: [[u64; 3]; 4],
    stack: u64,
    build: Cost,
    handle: Cost,
    refuse: Cost,
}

/// The timer ticks of all calls of one kind.
#[derive(Debug, Deserialize)]
struct Cost {
    ticks: u64,
    calls: u64,
}

impl Cost {
    /// Returns the instructions of a call. With `-icount shift=0`, an instruction takes a nanosecond.
    fn instructions(&self, timer_hz: u64) -> u64 {
        self.ticks * 1_000_000_000 / timer_hz / self.calls.max(1)
    }
}

impl Measurement {
    /// Checks the limits.
    ///
    /// # Errors
    /// The limits that are exceeded, and the functions that panic or allocate.
    pub fn check(&self) -> Result<(), Box<dyn Error>> {
        let sizes = [
            ("code", self.core, self.code_max),
            ("code of the supervised node", self.supervised, self.supervised_max.unwrap_or(u64::MAX)),
            ("RAM of a node", self.node, NODE_MAX),
            ("stack", self.stack, STACK_MAX),
        ];
        let exceeded = sizes.iter().filter(|(_, size, limit)| size > limit);
        let exceeded = exceeded.map(|(name, size, limit)| format!("{name}: {size} bytes, more than {limit}"));
        let forbidden = self.forbidden.iter().map(|name| format!("the core or the C library contains {name}"));
        let faults: Vec<_> = exceeded.chain(forbidden).collect();
        if faults.is_empty() { Ok(()) } else { Err(format!("{}:\n{}", self.processor, faults.join("\n")).into()) }
    }
}

/// Builds and measures the core for every processor.
///
/// # Errors
/// A toolchain, the emulator or a tool of binutils is missing or fails.
pub fn measure() -> Result<Vec<Measurement>, Box<dyn Error>> {
    BOARDS.iter().map(measure_board).collect()
}

fn measure_board(board: &MeasuredBoard) -> Result<Measurement, Box<dyn Error>> {
    let folder = build("symphony-footprint", board.target)?;
    let image = |name: &str| Image::read(&folder.join(format!("footprint-{name}")));
    let (empty, election, core) = (image("empty")?, image("election")?, image("core")?);
    if forbidden(&image("control")?).is_empty() {
        return Err("the search for panics does not find the one in footprint-control".into());
    }
    let Run { memory, stack, build: built, handle, refuse } = run(board, &folder.join("footprint-measure"))?;
    let capacities = memory.map(|[peers_max, node, state]| format!("| {peers_max} | {node} | {state} |"));
    let [_, _, [4, node, state], _] = memory else { return Err("a node with 4 peers is not measured".into()) };
    let supervised = image("supervised")?;
    let archive = package_c_library(board)?;
    Ok(Measurement {
        processor: board.processor,
        code_max: board.code_max,
        supervised_max: board.supervised_max,
        election: election.own_code() - empty.own_code(),
        core: core.own_code() - empty.own_code(),
        memory_functions: core.memory_functions - empty.memory_functions,
        firmware: Image::read(&build(board.firmware, board.target)?.join(board.firmware))?.code,
        forbidden: [forbidden(&core), forbidden(&supervised), forbidden(&archive)].concat(),
        node,
        state,
        stack,
        build: built.instructions(board.timer_hz),
        handle: handle.instructions(board.timer_hz),
        refuse: refuse.instructions(board.timer_hz),
        c_code: archive.code,
        c_run: run_c(board, "measure")?,
        c_supervised: run_c(board, "supervised")?,
        supervised: supervised.own_code() - empty.own_code(),
        supervised_run: run(board, &folder.join("footprint-superloop"))?,
        capacities,
    })
}

fn package_c_library(board: &MeasuredBoard) -> Result<Image, Box<dyn Error>> {
    let folder = output(Command::new(Path::new(NODE_MCU).join("ffi/package")).arg(board.target))?;
    Image::read(&Path::new(folder.trim()).join("libsymphony.a"))
}

/// Links a C program of `node-mcu/footprint` with the packaged library, and runs it.
fn run_c<T: DeserializeOwned>(board: &MeasuredBoard, name: &str) -> Result<T, Box<dyn Error>> {
    let example = Path::new(NODE_MCU).join("ffi/examples/board");
    let image = format!("{name}-{}.elf", board.target);
    output(Command::new("make").current_dir(&example).arg(format!("MAIN=../../../footprint/{name}.c")).arg(&image))?;
    run(board, &example.join(image))
}

fn forbidden(image: &Image) -> Vec<String> {
    let is_forbidden = |name: &&String| FORBIDDEN.iter().any(|part| name.contains(part));
    image.symbols.iter().filter(is_forbidden).cloned().collect()
}

/// Builds a package, and returns the folder of its images.
fn build(package: &str, target: &str) -> Result<PathBuf, Box<dyn Error>> {
    let image = output(Command::new(Path::new(NODE_MCU).join("build")).args([package, target]))?;
    Ok(Path::new(image.trim()).parent().ok_or("an image without a folder")?.to_owned())
}

fn run<T: DeserializeOwned>(board: &MeasuredBoard, image: &Path) -> Result<T, Box<dyn Error>> {
    let (program, machine) = board.emulator;
    let mut emulator = Command::new(program);
    emulator.args(machine.split(' ')).args(["-display", "none", "-monitor", "none", "-serial", "none"]);
    emulator.args(["-chardev", "stdio,id=log", "-semihosting-config", "enable=on,target=native,chardev=log"]);
    emulator.args(["-icount", "shift=0", "-kernel"]).arg(image);
    Ok(serde_json::from_str(&output(&mut emulator)?)?)
}

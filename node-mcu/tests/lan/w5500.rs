//! The supervision of a W5500, with a model of the registers that its driver uses.

use std::{cell::RefCell, convert::Infallible, future::poll_fn, rc::Rc, task::Poll};

use embassy_futures::join::join;
use embassy_net::driver::{Driver, RxToken as _, TxToken as _};
use embassy_time::{Duration, Instant, Timer};
use embedded_hal::{digital, spi};
use embedded_hal_async::{
    digital::Wait,
    spi::{Operation, SpiDevice},
};
use symphony_node_mcu::w5500;

use crate::clock::{self, Task};

#[derive(Clone, Copy, Debug, Default, PartialEq)]
enum Health {
    #[default]
    Good,
    /// It reads as zeros, so the driver waits for room to send.
    Hung,
    /// It answers, but its socket is closed.
    Forgetful,
    /// A reset does not help.
    Unpowered,
}

/// A chip on a network where a frame arrives every second, while `next_frame` is set.
#[derive(Default)]
struct Model {
    health: Health,
    next_frame: Option<Instant>,
    resets: usize,
    sent: Vec<Vec<u8>>,
}

#[derive(Clone, Default)]
struct Chip(Rc<RefCell<Model>>);

const FRAME: [u8; 60] = [7; 60];

impl Model {
    fn has_frame(&self) -> bool {
        self.health == Health::Good && self.next_frame.is_some_and(|at| at <= Instant::now())
    }

    fn read(&self, block: u8, address: u16, bytes: &mut [u8]) {
        match (block, address) {
            _ if matches!(self.health, Health::Hung | Health::Unpowered) => bytes.fill(0),
            (0, 0x39) => bytes.fill(4),
            (0, 0x2e) => bytes.fill(1),
            (1, 0x20) => bytes.copy_from_slice(&[0x40, 0]),
            (1, 0x26) | (3, 0) => bytes.copy_from_slice(&[0, if self.has_frame() { 62 } else { 0 }]),
            (3, 2) => bytes.copy_from_slice(&FRAME),
            _ => bytes.fill(0),
        }
    }

    fn write(&mut self, block: u8, address: u16, bytes: &[u8]) {
        match (block, address, bytes) {
            (1, 1, [0x40]) => self.next_frame = Some(Instant::now() + Duration::from_secs(1)),
            (2, _, _) if self.health == Health::Good => self.sent.push(bytes.to_vec()),
            _ => {}
        }
    }
}

impl spi::ErrorType for Chip {
    type Error = Infallible;
}

impl SpiDevice for Chip {
    async fn transaction(&mut self, operations: &mut [Operation<'_, u8>]) -> Result<(), Infallible> {
        Timer::after_micros(500).await;
        let [Operation::Write([high, low]), Operation::Write([control]), data] = operations else { panic!() };
        let (block, address) = (*control >> 3, u16::from_be_bytes([*high, *low]));
        match data {
            Operation::TransferInPlace(bytes) => self.0.borrow().read(block, address, bytes),
            Operation::Write(bytes) => self.0.borrow_mut().write(block, address, bytes),
            _ => panic!("{data:?}"),
        }
        Ok(())
    }
}

impl digital::ErrorType for Chip {
    type Error = Infallible;
}

impl digital::OutputPin for Chip {
    fn set_low(&mut self) -> Result<(), Infallible> {
        let mut model = self.0.borrow_mut();
        model.resets += 1;
        if model.health != Health::Unpowered {
            model.health = Health::Good;
        }
        Ok(())
    }

    fn set_high(&mut self) -> Result<(), Infallible> {
        Ok(())
    }
}

impl Wait for Chip {
    async fn wait_for_low(&mut self) -> Result<(), Infallible> {
        while !self.0.borrow().has_frame() {
            Timer::after_millis(50).await;
        }
        Ok(())
    }

    async fn wait_for_high(&mut self) -> Result<(), Infallible> {
        unreachable!()
    }

    async fn wait_for_rising_edge(&mut self) -> Result<(), Infallible> {
        unreachable!()
    }

    async fn wait_for_falling_edge(&mut self) -> Result<(), Infallible> {
        unreachable!()
    }

    async fn wait_for_any_edge(&mut self) -> Result<(), Infallible> {
        unreachable!()
    }
}

/// Returns a board that sends a frame every 100 ms, and counts those that it receives.
fn board(chip: &Chip) -> (Task, Rc<RefCell<usize>>) {
    let received = Rc::new(RefCell::new(0));
    let (chip, count) = (chip.clone(), received.clone());
    let task = Task::new(async move {
        let mut frames = w5500::Frames::default();
        let (mut driver, supervise) = w5500::new([2; 6], &mut frames, chip.clone(), chip.clone(), chip);
        let stack = async {
            loop {
                poll_fn(|context| {
                    while let Some((frame, _)) = driver.receive(context) {
                        frame.consume(|frame| assert_eq!(frame, FRAME));
                        *count.borrow_mut() += 1;
                    }
                    driver.transmit(context).into_iter().for_each(|token| token.consume(50, |frame| frame.fill(9)));
                    Poll::Ready(())
                })
                .await;
                Timer::after_millis(100).await;
            }
        };
        join(stack, supervise).await;
    });
    (task, received)
}

fn run(task: &mut Task, seconds: u64) {
    let end = Instant::now() + Duration::from_secs(seconds);
    while Instant::now() < end {
        task.step();
        clock::advance_to(task.due_at() + Duration::from_micros(10));
    }
}

#[test]
fn a_chip_that_fails_is_reset_and_works_again() {
    for health in [Health::Hung, Health::Forgetful, Health::Unpowered] {
        let chip = Chip::default();
        chip.0.borrow_mut().next_frame = Some(Instant::now());
        let (mut task, received) = board(&chip);
        run(&mut task, 100);
        assert_eq!(chip.0.borrow().resets, 1);
        chip.0.borrow_mut().health = health;
        run(&mut task, 11);
        if health == Health::Unpowered {
            chip.0.borrow_mut().health = Health::Forgetful;
            run(&mut task, 2);
        }
        chip.0.borrow_mut().sent.clear();
        received.take();
        run(&mut task, 5);
        assert!(received.take() >= 4 && chip.0.borrow().sent.len() >= 40, "{health:?}");
        assert!(chip.0.borrow().sent.iter().all(|frame| *frame == [9; 50]));
    }
}

#[test]
fn a_silent_network_leaves_time_for_spanning_tree() {
    let chip = Chip::default();
    let (mut task, _) = board(&chip);
    run(&mut task, 55);
    assert_eq!(chip.0.borrow().resets, 1);
    run(&mut task, 10);
    assert_eq!(chip.0.borrow().resets, 2);
}

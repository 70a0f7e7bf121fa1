//! Attacks, incidents of other systems, and the seeds that have found a fault.

mod attacks;
mod incidents;
mod seeds;

//! The memory that requests may hold before they are carried out, over all connections and front-ends.

use tokio::sync::{Semaphore, SemaphorePermit};

use super::error::Error;

/// Most bytes of requests held at a time.
const MAX_HELD_BYTES: u64 = 256 << 20;

/// The same for clients that have not logged in.
const MAX_LOGIN_BYTES: u64 = 32 << 20;

/// The unit in which bytes are counted: a semaphore has no more than 2^29 permits on all platforms.
const UNIT_BYTES: u64 = 1 << 10;

/// Bounds the bytes of all requests in memory.
pub struct MemoryBudget(Semaphore);

/// Bytes of one request, given back when dropped.
#[derive(Default)]
pub struct Reservation<'a> {
    units: Option<SemaphorePermit<'a>>,
    bytes: u64,
}

impl Default for MemoryBudget {
    fn default() -> MemoryBudget {
        MemoryBudget(Semaphore::new((MAX_HELD_BYTES / UNIT_BYTES) as usize))
    }
}

impl MemoryBudget {
    /// The budget of clients that have not logged in.
    pub(super) fn of_logins() -> MemoryBudget {
        MemoryBudget(Semaphore::new((MAX_LOGIN_BYTES / UNIT_BYTES) as usize))
    }

    /// Adds `bytes` to a reservation.
    ///
    /// # Errors
    /// [`Error::Overloaded`] if other requests hold the memory.
    pub fn reserve<'a>(&'a self, reservation: &mut Reservation<'a>, bytes: u64) -> Result<(), Error> {
        let held = reservation.bytes.div_ceil(UNIT_BYTES);
        reservation.bytes += bytes;
        let wanted = reservation.bytes.div_ceil(UNIT_BYTES) - held;
        let wanted = u32::try_from(wanted).map_err(|_| Error::Overloaded)?;
        let more = self.0.try_acquire_many(wanted).map_err(|_| Error::Overloaded)?;
        match &mut reservation.units {
            Some(units) => units.merge(more),
            None => reservation.units = Some(more),
        }
        Ok(())
    }
}

impl Reservation<'_> {
    /// The bytes reserved.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: a reservation counts for everybody until it is dropped.
    #[test]
    fn memory_is_given_back_when_the_request_ends() {
        let budget = MemoryBudget::default();
        let mut first = Reservation::default();
        assert!(budget.reserve(&mut first, MAX_HELD_BYTES - 1).is_ok());
        assert!(budget.reserve(&mut first, 1).is_ok(), "a part of a unit is not counted twice");
        let mut second = Reservation::default();
        assert!(budget.reserve(&mut second, 1).is_err());
        drop(first);
        assert!(budget.reserve(&mut Reservation::default(), 1).is_ok());
    }
}

//! Passes the kernel between the processes of a machine. The running one owns it, so a system call needs no lock.
//!
//! Each process has a [`Lease`], which dereferences to the kernel. Before a process lets others run, it calls `release`
//! to put the kernel into a slot that all leases share. The next one calls `acquire` to take it out.

use crate::kernel::Kernel;
use std::ops::{Deref, DerefMut};
use std::sync::{Arc, Mutex, PoisonError};

const HELD: &str = "only the running process uses the kernel";

/// The access of one process to the kernel.
#[derive(Default)]
pub(crate) struct Lease {
    held: Option<Box<Kernel>>,
    /// Has the kernel while no process runs.
    idle: Arc<Mutex<Option<Box<Kernel>>>>,
}

impl Lease {
    /// Creates the first lease, which holds the kernel.
    pub(super) fn new(kernel: Kernel) -> Self {
        Self { held: Some(Box::new(kernel)), ..Self::default() }
    }

    /// Creates another lease, which does not hold it yet.
    pub(crate) fn share(&self) -> Self {
        Self { held: None, idle: Arc::clone(&self.idle) }
    }

    pub(crate) fn acquire(&mut self) {
        self.held = self.idle.lock().unwrap_or_else(PoisonError::into_inner).take();
        assert!(self.held.is_some(), "one process runs at a time");
    }

    pub(crate) fn release(&mut self) {
        *self.idle.lock().unwrap_or_else(PoisonError::into_inner) = Some(self.held.take().expect(HELD));
    }

    /// Takes the kernel at the end of a run.
    pub(crate) fn into_inner(self) -> Kernel {
        *self.held.expect(HELD)
    }
}

impl Deref for Lease {
    type Target = Kernel;

    #[inline]
    fn deref(&self) -> &Kernel {
        self.held.as_deref().expect(HELD)
    }
}

impl DerefMut for Lease {
    #[inline]
    fn deref_mut(&mut self) -> &mut Kernel {
        self.held.as_deref_mut().expect(HELD)
    }
}

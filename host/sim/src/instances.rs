//! Instantiates the generic simulation loop for wasmtime in this crate, so that it is compiled with optimisation.
//!
//! Rust compiles a generic function in each crate that uses it, and the crate of the command is not optimised. But a crate reuses
//! an `#[inline(never)]` function that one of its dependencies has compiled for the same types.

use crate::engine::Abort;
use crate::engine::wasmtime::{Compiled, Wasmtime};
use crate::simulation::{See, Simulation};
use crate::world::turn::Turn;

type Step<E> = fn(&mut Simulation<E>, See<'_>) -> Result<bool, Abort>;

#[used]
static STEP_OF_GUESTS: Step<Wasmtime<Turn>> = Simulation::next_step;
#[used]
static IMPORTS_OF_GUESTS: fn(&Compiled) -> Result<Wasmtime<Turn>, Abort> = Wasmtime::new;

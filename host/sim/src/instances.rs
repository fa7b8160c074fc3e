//! Instantiates the generic parts of the simulation loop for wasmtime in this crate, so that they are optimised.
//!
//! Rust compiles a generic function in each crate that uses it, and the crate of the command is not optimised. But a
//! crate reuses an `#[inline(never)]` function that one of its dependencies has compiled for the same types.
//!
//! [`Simulation::step`] is generic over its caller's closure, so it cannot be compiled here. It only calls three such
//! functions, which do all the work.

use crate::engine::Abort;
use crate::engine::wasmtime::{Compiled, Wasmtime};
use crate::simulation::{Observer, Simulation};
use crate::world::World;
use crate::world::turn::Turn;
use raftbox_event::{Cause, Encoder, Micros};

type Guests = Wasmtime<Turn>;
type NextCause = fn(&mut Simulation<Guests>) -> Option<(Micros, Cause)>;
type Apply = for<'a> fn(&'a mut World<Guests>, Micros, &Cause) -> Result<&'a Encoder, Abort>;

#[used]
static NEXT_CAUSE: NextCause = Simulation::next_cause;
#[used]
static APPLY: Apply = World::apply;
#[used]
static PUBLISH_EVENTS: fn(&mut Simulation<Guests>, Micros, Cause, Observer<'_>) = Simulation::publish_events;
#[used]
static IMPORTS: fn(&Compiled) -> Result<Guests, Abort> = Wasmtime::new;

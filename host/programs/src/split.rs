//! Splits a Go program into three modules, so that an edit compiles only the functions that it changes.
//!
//! Go's linker writes addresses into the code. One new string moves most of them, and so changes most functions. The
//! split takes the addresses out of the code:
//!
//! | module | contents |
//! |---|---|
//! | *base* | all functions of some program, usually an earlier build. They load each address from a second memory |
//! | *data* | the memory of this program, and that second memory with this program's addresses |
//! | *delta* | the functions that the base lacks, and their direct callers. It also fills Go's table of functions |
//!
//! For example, a base has the functions `print`, `serve` and `main`, and each calls the one before it. An edit adds a
//! log line to `serve`. Then `print` runs in the base, although its strings have moved. The delta has the new `serve`.
//! It also has `main`, because the `main` of the base would call the old `serve`.
//!
//! # A run does not depend on the base
//!
//! The program sees the memory and the table of the original module, and its stack has the same functions. It also uses
//! the same *fuel*: wasmtime's count of instructions, which decides when a busy loop pauses. For that, [`fuel_costs`]
//! makes `i64.load` and `call_indirect` free, and charges for `nop`:
//!
//! | original | fuel | split |
//! |---|---|---|
//! | `i64.const ADDRESS`, in the base | 1 | `i32.const OFFSET`, `i64.load` |
//! | `call`, from the delta into the base | 1 | `i32.const SLOT`, `call_indirect` |
//! | `i64.load`, `call_indirect` | 1 | `nop`, and that instruction |
//! | `nop` | 0 | nothing |
//!
//! | file | contents |
//! |---|---|
//! | `instructions` | finds the instructions that the split changes |
//! | `go_module` | reads a module, and gives each function a fingerprint |
//! | `reuse` | decides which functions of a base a program can use |
//! | `encode` | writes the three modules |

pub(crate) mod encode;
mod go_module;
mod instructions;
mod reuse;

pub(crate) use go_module::GoModule;
pub(crate) use reuse::{BaseIndex, Reuse};

use wasmtime::OperatorCost;

/// The sources that decide the bytes of a base or a delta. They are a part of the keys in the cache.
pub(crate) const SOURCES: &str = concat!(
    include_str!("rewrite.rs"),
    include_str!("rewrite/go_stacks.rs"),
    include_str!("rewrite/jumps.rs"),
    include_str!("split/encode.rs"),
    include_str!("split/go_module.rs"),
    include_str!("split/instructions.rs"),
    include_str!("split/reuse.rs"),
);

/// Returns the costs with which a split program uses as much fuel as the original does with `costs`.
pub(crate) fn fuel_costs(mut costs: OperatorCost) -> OperatorCost {
    costs.Nop = 1;
    costs.I64Load = 0;
    costs.CallIndirect = 0;
    costs
}

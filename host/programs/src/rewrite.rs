//! Rewrites the WebAssembly modules of programs before they are compiled.
//!
//! A Go module gets small changes, for speed and for readable stacks. A Rust module with threads gets large ones: the
//! host must decide where its threads switch. No rewrite may depend on the compiler that runs the result.
//!
//! | file | contents |
//! |---|---|
//! | `bundle` | stores the programs that a test can start in its module |
//! | `go_stacks` | lets the host read the stacks of Go programs |
//! | `jumps` | makes the jumps of Go programs direct, and marks their rare branches |
//! | `line_tables` | reads the line tables of a Rust module |
//! | `lower` | rewrites a Rust program, so that one of its threads can run at a time |
//! | `origins` | tells the user's code from libraries, and names their functions |
//! | `probes` | inserts the calls of a debugger |
//! | `call_sites` | the call sites of a Rust program, and their lines |

pub(crate) mod bundle;
pub(crate) mod call_sites;
pub(crate) mod go_stacks;
pub(crate) mod jumps;
pub(crate) mod line_tables;
pub(crate) mod lower;
pub(crate) mod origins;
pub(crate) mod probes;

use wasm_encoder::{BlockType, InstructionSink};

/// Makes the changes that each module with Go's code gets.
pub(crate) fn prepare_go(module: &[u8]) -> Vec<u8> {
    jumps::direct(go_stacks::expose(module))
}

/// Writes an empty loop, at whose start both compilers check the *fuel*, wasmtime's budget of instructions.
///
/// Cranelift also checks it where a program copies, fills or grows its memory by a variable length, and Winch does not.
/// With this loop behind such an instruction, an endless loop ends with the same stack in the code of both. The empty
/// loop itself costs no fuel.
pub(crate) fn check_fuel(sink: &mut InstructionSink<'_>) {
    sink.loop_(BlockType::Empty).end();
}

//! Prepares the built-in *guest*, raftbox's own Raft node as a WebAssembly module, for the browser's engine.
//!
//! A guest normally passes the *gate*, which checks it, and returns it with its properties as an [`Admitted`]. The gate
//! is as large as the rest of the page, and most users run only the built-in guest. So this file has the gate's result
//! for that one as constants, and a test compares the two.

use crate::guest::Admitted;
pub use raftbox_guest_bytes::BYTES;
use raftbox_scenario::Declaration;
use raftbox_scenario::plan::sha256;
use raftbox_sim::gate;

/// Returns the built-in guest, with `arena` bytes of memory.
#[must_use]
pub fn built_in(arena: u64) -> Admitted {
    Admitted { sha256: sha256(BYTES), ..like_built_in(BYTES, arena) }
}

/// Returns a module that has the same exports as the built-in guest, without checking it.
///
/// The result lacks the hash, which is slow to compute. So no run file can name it.
#[must_use]
pub fn like_built_in(module: &[u8], arena: u64) -> Admitted {
    Admitted {
        sha256: String::new(),
        globals: vec!["__stack_pointer".into()],
        has_inspect: true,
        has_describe: true,
        declaration: Declaration::default(),
        bytes: gate::resize(module, arena),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_constants_equal_the_result_of_the_gate() {
        for arena in [1 << 20, 4 << 20, 64 << 20] {
            let admitted = gate::admit(BYTES, Some(arena)).expect("the built-in guest is admitted");
            // The profile `chaos` already has the settings that it declares.
            let expected = Admitted { declaration: Declaration::default(), ..Admitted::of(BYTES, admitted) };
            assert_eq!(built_in(arena), expected);
        }
    }

    #[test]
    fn an_admitted_guest_survives_encoding() {
        let admitted = built_in(1 << 20);
        assert_eq!(Admitted::read(&admitted.write()), Some(admitted));
        assert_eq!(Admitted::read(BYTES), None);
    }
}

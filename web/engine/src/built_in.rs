//! The built-in guest, admitted.
//!
//! The gate reads every operator there is, so it is as large as the rest of the page, and nearly everybody watches the
//! built-in guest. So what the gate says of that one is written down here; a test holds it to the gate's own words.

use crate::guest::Admitted;
pub use raftbox_guest_bytes::BYTES;
use raftbox_scenario::Declaration;
use raftbox_scenario::plan::sha256;
use raftbox_sim::gate;

/// The built-in guest, with so much memory.
#[must_use]
pub fn built_in(arena: u64) -> Admitted {
    Admitted { sha256: sha256(BYTES), ..like_built_in(BYTES, arena) }
}

/// A guest with the exports of the built-in one. It lacks its hash, which is slow to compute, so no run file can name it.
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
    fn the_gate_says_of_it_what_is_written_down() {
        for arena in [1 << 20, 4 << 20, 64 << 20] {
            let admitted = gate::admit(BYTES, Some(arena)).expect("the built-in guest is admitted");
            // The profile `chaos` already has the settings that it declares.
            let expected = Admitted { declaration: Declaration::default(), ..Admitted::of(BYTES, admitted) };
            assert_eq!(built_in(arena), expected);
        }
    }

    #[test]
    fn what_is_handed_over_is_read_again() {
        let admitted = built_in(1 << 20);
        assert_eq!(Admitted::read(&admitted.write()), Some(admitted));
        assert_eq!(Admitted::read(BYTES), None);
    }
}

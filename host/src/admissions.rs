//! Avoids checking the same guest twice. A *guest* is a Raft node written for raftbox, as a WebAssembly module.
//!
//! Before a guest runs, the crate `raftbox-gate` *admits* it: it checks the module, and rewrites it. That takes longer
//! than a short run. So [`cached`] keeps the result on disk, and [`built_in`] knows it for the built-in guest.

use crate::Error;
use raftbox_abi::boundary::Type;
use raftbox_gate::{Admitted, Global};
use raftbox_guest_bytes::BYTES;
use raftbox_scenario::Declaration;
use raftbox_toolchain::memo::Memo;
use serde::{Deserialize, Serialize};
use std::path::Path;

const WASM_PAGE_BYTES: u64 = 64 << 10;

/// The facts about an admitted module that an engine needs. Only `raftbox lint` reads the other fields of [`Admitted`].
#[derive(Serialize, Deserialize)]
struct Admission {
    memory_bytes: u64,
    globals: Vec<StoredGlobal>,
    has_inspect: bool,
    has_describe: bool,
    has_initialize: bool,
}

#[derive(Serialize, Deserialize)]
struct StoredGlobal {
    name: String,
    #[serde(with = "StoredType")]
    kind: Type,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "Type")]
enum StoredType {
    I32,
    I64,
}

/// Returns the module that `admit` has returned for this key before, or else calls it. A refusal is not kept.
pub(crate) fn cached(
    cache: Option<&Path>,
    key: &str,
    admit: &dyn Fn() -> Result<Admitted, Error>,
) -> Result<Admitted, Error> {
    let memo = cache.and_then(|cache| Memo::new(cache, &format!("gate {key}")));
    if let Some((admission, bytes)) = memo.as_ref().and_then(Memo::read::<Admission>) {
        return Ok(admission.with_module(bytes));
    }

    let Admitted { bytes, memory_bytes, globals, has_inspect, has_describe, has_initialize, .. } = admit()?;
    let globals = globals.into_iter().map(|Global { name, kind }| StoredGlobal { name, kind }).collect();
    let admission = Admission { memory_bytes, globals, has_inspect, has_describe, has_initialize };
    if let Some(memo) = memo {
        memo.write(&admission, &bytes);
    }
    Ok(admission.with_module(bytes))
}

/// Returns the built-in guest without a check, which saves time at each start. A test does the check. `arena` is the
/// memory of a node, in bytes.
pub(crate) fn built_in(arena: u64) -> Admitted {
    let admission = Admission {
        memory_bytes: arena.next_multiple_of(WASM_PAGE_BYTES),
        globals: vec![StoredGlobal { name: "__stack_pointer".into(), kind: Type::I32 }],
        has_inspect: true,
        has_describe: true,
        has_initialize: false,
    };
    admission.with_module(raftbox_gate::resize(BYTES, arena))
}

impl Admission {
    fn with_module(self, bytes: Vec<u8>) -> Admitted {
        Admitted {
            bytes,
            memory_bytes: self.memory_bytes,
            globals: self.globals.into_iter().map(|StoredGlobal { name, kind }| Global { name, kind }).collect(),
            has_inspect: self.has_inspect,
            has_describe: self.has_describe,
            has_initialize: self.has_initialize,
            imports: Vec::new(),
            functions: 0,
            code_bytes: 0,
            changes: Vec::new(),
            declaration: Declaration::default(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::cell::Cell;
    use std::fs;

    #[test]
    fn the_gate_runs_again_only_for_another_key_or_after_damage() {
        let cache = tempfile::tempdir().unwrap();
        let calls = Cell::new(0);
        let admit = || {
            calls.set(calls.get() + 1);
            Ok(built_in(1 << 20))
        };
        let calls_after = |key| {
            assert_eq!(cached(Some(cache.path()), key, &admit).unwrap(), built_in(1 << 20));
            calls.get()
        };
        assert_eq!(["a", "a", "b"].map(calls_after), [1, 1, 2]);

        // Damage each file of the cache by cutting it short.
        for entry in fs::read_dir(cache.path()).unwrap() {
            fs::File::options().write(true).open(entry.unwrap().path()).unwrap().set_len(1_000).unwrap();
        }
        assert_eq!(["a", "a"].map(calls_after), [3, 3]);
    }
}

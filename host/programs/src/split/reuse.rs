//! Decides which functions a Go program can take from a *base*: the compiled code of an earlier build.
//!
//! A function is in the base if its *fingerprint* is: the hash of its code without addresses. The other functions must
//! be compiled, and form the *delta*. So do their direct callers, because those in the base would call the old version.
//! `split` has an example.

use super::go_module::GoModule;
use std::collections::BTreeMap;
use xxhash_rust::xxh3::xxh3_128;

/// The facts about a base that a program needs in order to use it. The cache keeps them beside its machine code.
pub(crate) struct BaseIndex {
    pub(super) functions: Vec<BaseFunction>,
    /// The key of the base in the cache, which is the hash of this index.
    pub(crate) key: u128,
}

pub(super) struct BaseFunction {
    fingerprint: u128,
    pub(super) address_count: usize,
}

impl BaseIndex {
    /// Returns the index of the base that has all functions of this program.
    pub(crate) fn of(module: &GoModule<'_>) -> Self {
        let functions = module.functions.iter().map(|function| BaseFunction {
            fingerprint: function.fingerprint,
            address_count: function.addresses.len(),
        });
        let mut index = Self { functions: functions.collect(), key: 0 };
        index.key = xxh3_128(&index.encode());
        index
    }

    /// Returns its bytes. Two bases with the same bytes can replace each other.
    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        for function in &self.functions {
            bytes.extend(function.fingerprint.to_le_bytes());
            bytes.extend(function.address_count.to_le_bytes());
        }
        bytes
    }

    pub(crate) fn decode(mut bytes: &[u8]) -> Option<Self> {
        let key = xxh3_128(bytes);
        let mut functions = Vec::new();
        while !bytes.is_empty() {
            let (fingerprint, rest) = bytes.split_first_chunk()?;
            let (address_count, rest) = rest.split_first_chunk()?;
            functions.push(BaseFunction {
                fingerprint: u128::from_le_bytes(*fingerprint),
                address_count: usize::from_le_bytes(*address_count),
            });
            bytes = rest;
        }
        Some(Self { functions, key })
    }

    pub(crate) fn function_count(&self) -> usize {
        self.functions.len()
    }
}

/// The division of a program between a base and a delta.
pub(crate) struct Reuse {
    pub(crate) base: BaseIndex,
    /// For each function of the program, its index in the base. The delta has the others.
    pub(super) in_base: Vec<Option<usize>>,
    /// The bytes of code in the delta.
    pub(crate) delta_bytes: usize,
}

impl Reuse {
    pub(crate) fn new(module: &GoModule<'_>, base: BaseIndex) -> Self {
        let mut by_fingerprint = BTreeMap::new();
        for (index, function) in base.functions.iter().enumerate() {
            by_fingerprint.insert(function.fingerprint, index);
        }
        let mut in_base =
            Vec::from_iter(module.functions.iter().map(|function| by_fingerprint.get(&function.fingerprint).copied()));

        // A direct call never leaves the base. So the callers of a function in the delta move there too, and then their
        // callers.
        let mut moved = Vec::from_iter((0..in_base.len()).filter(|index| in_base[*index].is_none()));
        let mut delta_bytes = 0;
        while let Some(index) = moved.pop() {
            let function = &module.functions[index];
            delta_bytes += function.body.len();
            for &caller in &function.callers {
                if in_base[caller].take().is_some() {
                    moved.push(caller);
                }
            }
        }
        Self { base, in_base, delta_bytes }
    }
}

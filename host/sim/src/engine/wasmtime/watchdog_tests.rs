//! Tests that the watchdog, the limit on real time, applies to each single call of a guest module.
//!
//! The watchdog's clock is the epoch of the wasmtime engine. The test advances it by hand.

use super::{Compiled, Options, Wasmtime};
use crate::engine::{Engine as _, Node as _};
use crate::world::turn::Turn;
use std::time::Duration;

/// A guest whose `describe` and `inspect` return a text: the high 32 bits are its address, 64, and the low ones its
/// length, 6.
const GUEST: &str = r#"(module
    (memory (export "memory") 1 1)
    (data (i32.const 64) "a text")
    (func (export "abi_version") (result i32) i32.const 1)
    (func (export "buffer") (param i32) (result i32) i32.const 1024)
    (func (export "boot") (param i32))
    (func (export "deliver") (param i32 i32))
    (func (export "wake"))
    (func (export "request") (param i32 i64 i32))
    (func (export "synced") (param i64 i32))
    (func (export "describe") (param i32) (result i64) i64.const 0x4000000006)
    (func (export "inspect") (result i64) i64.const 0x4000000006))"#;

#[test]
fn the_time_between_calls_does_not_count() {
    let admitted = raftbox_gate::admit(&wat::parse_str(GUEST).unwrap(), None).unwrap();
    let options = Options { watchdog: Some(Duration::from_secs(3_600)), ..Options::default() };
    let compiled = Compiled::new(vec![admitted], &options).unwrap();
    let exceed_the_limit = || {
        for _ in 0..=compiled.watchdog.unwrap() {
            compiled.engine.increment_epoch();
        }
    };
    let engine: Wasmtime<Turn> = Wasmtime::new(&compiled).unwrap();
    let mut node = engine.node(0).unwrap();

    exceed_the_limit();
    assert_eq!(node.describe(b"anything").as_deref(), Some("a text"));
    exceed_the_limit();
    assert_eq!(node.inspect().as_deref(), Some("a text"));
}

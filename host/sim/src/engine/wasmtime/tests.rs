//! Checks that [`admit`] does not change a module's behaviour.
//!
//! *Admission* rewrites a WebAssembly module so that it runs the same on each machine: for example, it fixes the size
//! of the memory and the bits of each NaN. *Metering* also adds counters that end endless loops. This test generates
//! random programs, and compares each with its admitted and its metered form.
//!
//! A program has 32-bit and 64-bit integers and floats of both sizes, loops, calls, calls through a table, loads and
//! stores, a memory that grows, globals that are not exported, and operators that can trap.

use raftbox_gate::{admit, budget};
use wasmtime::{Config, Engine, Instance, Linker, Module, Store};

/// The size of the memory that a program can have, in pages.
const PAGES: u64 = 3;
const TYPES: [&str; 4] = ["i32", "i64", "f32", "f64"];
/// Each function has one local of each type.
const LOCALS: [&str; 4] = ["$a", "$b", "$c", "$d"];

/// Writes a random program as text.
struct Generator {
    /// The state of a small generator (splitmix64).
    state: u64,
    /// The functions before this one, which it may call. So only calls through the table can recurse.
    functions: usize,
}

impl Generator {
    fn below(&mut self, limit: usize) -> usize {
        self.state = self.state.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.state ^ (self.state >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        usize::try_from((mixed ^ (mixed >> 31)) % limit as u64).unwrap()
    }

    fn one_of(&mut self, list: &[&'static str]) -> &'static str {
        list[self.below(list.len())]
    }

    fn constant(&mut self, kind: &str) -> String {
        let value = match kind {
            "i32" | "i64" => self.one_of(&["0", "1", "-1", "7", "0x7fffffff", "-2000000000", "255"]),
            "f32" => self.one_of(&["0", "-0", "1.5", "inf", "-inf", "nan", "-nan:0x200001", "3e38", "1e-40", "-7.25"]),
            _ => self.one_of(&[
                "0",
                "-0",
                "1.5",
                "inf",
                "-inf",
                "nan",
                "-nan:0x4000000000001",
                "1e308",
                "5e-324",
                "-2.5",
            ]),
        };
        format!("({kind}.const {value})")
    }

    /// An address within the initial memory, with space after it. Beyond its current size, a growable memory is
    /// accessible only after admission.
    fn address(&mut self, depth: usize) -> String {
        format!("(i32.and {} (i32.const 0x7ff8))", self.value("i32", depth))
    }

    /// Returns a random expression of a type, nested at most `depth` deep.
    fn value(&mut self, kind: &'static str, depth: usize) -> String {
        let local = LOCALS[TYPES.iter().position(|known| *known == kind).unwrap()];
        if depth == 0 {
            return if self.below(2) == 0 { format!("(local.get {local})") } else { self.constant(kind) };
        }
        let depth = depth - 1;
        let other = TYPES[self.below(4)];
        match self.below(10) {
            0 => format!("({kind}.load {})", self.address(depth)),
            1 => format!("(global.get $g{kind})"),
            2 => {
                format!("(select {} {} {})", self.value(kind, depth), self.value(kind, depth), self.value("i32", depth))
            }
            3 => format!(
                "(if (result {kind}) {} (then {}) (else {}))",
                self.value("i32", depth),
                self.value(kind, depth),
                self.value(kind, depth)
            ),
            4 if self.functions > 0 && kind == "f64" => {
                let function = self.below(self.functions);
                format!("(call $f{function} {} {})", self.value("i32", depth), self.value("f64", depth))
            }
            5 if kind == "f64" => {
                let integer = self.value("i32", depth);
                let float = self.value("f64", depth);
                // With the largest mask, the index can name an empty slot, or lie outside the table.
                let mask = self.one_of(&["1", "1", "1", "1", "3", "7"]);
                let index = self.value("i32", 0);
                format!("(call_indirect (type $f) {integer} {float} (i32.and {index} (i32.const {mask})))")
            }
            4 | 5 => self.conversion(kind, depth),
            6 if kind == "i32" => self.one_of(&["(memory.size)", "(memory.grow (i32.const 1))"]).to_owned(),
            7 if kind == "i32" => format!(
                "({other}.{} {} {})",
                self.one_of(if other.starts_with('i') {
                    &["eq", "ne", "lt_s", "ge_u"]
                } else {
                    &["eq", "ne", "lt", "ge"]
                }),
                self.value(other, depth),
                self.value(other, depth)
            ),
            8 if kind.starts_with('f') => {
                let operator = self.one_of(&["neg", "abs", "sqrt", "ceil", "floor", "trunc", "nearest"]);
                format!("({kind}.{operator} {})", self.value(kind, depth))
            }
            _ => {
                let operator = if kind.starts_with('i') {
                    self.one_of(&[
                        "add", "sub", "mul", "and", "xor", "shl", "shr_u", "rotl", "or", "shr_s", "rotr", "rem_u",
                    ])
                } else {
                    self.one_of(&["add", "sub", "mul", "div", "min", "max", "copysign"])
                };
                format!("({kind}.{operator} {} {})", self.value(kind, depth), self.value(kind, depth))
            }
        }
    }

    fn conversion(&mut self, kind: &str, depth: usize) -> String {
        let (operator, from) = match (kind, self.below(2)) {
            ("i32", 0) => ("i32.trunc_sat_f64_s", "f64"),
            ("i32", _) => ("i32.reinterpret_f32", "f32"),
            ("i64", 0) => (self.one_of(&["i64.trunc_f32_s", "i64.trunc_sat_f32_s", "i64.trunc_sat_f32_u"]), "f32"),
            ("i64", _) => ("i64.reinterpret_f64", "f64"),
            ("f32", 0) => ("f32.demote_f64", "f64"),
            ("f32", _) => ("f32.convert_i32_u", "i32"),
            (_, 0) => ("f64.promote_f32", "f32"),
            _ => ("f64.reinterpret_i64", "i64"),
        };
        let converted = format!("({operator} {})", self.value(from, depth));
        // For these two operators, wasmtime's NaN canonicalization leaves the bits of a NaN to the processor, but
        // admission fixes them. A multiplication by 1 makes them canonical in both forms.
        match operator {
            "f32.demote_f64" | "f64.promote_f32" => format!("({kind}.mul ({kind}.const 1) {converted})"),
            _ => converted,
        }
    }

    fn statement(&mut self, depth: usize) -> String {
        let type_index = self.below(4);
        let kind = TYPES[type_index];
        let local = LOCALS[type_index];
        match self.below(7) {
            0 | 1 => format!("(local.set {local} {})", self.value(kind, 3)),
            2 | 3 => format!("({kind}.store {} {})", self.address(1), self.value(kind, 3)),
            4 => format!("(global.set $g{kind} {})", self.value(kind, 2)),
            5 if depth > 0 => {
                let body = self.statement(depth - 1);
                let times = self.below(5) + 1;
                let counter = format!("$n{depth}");
                format!(
                    "(local.set {counter} (i32.const {times})) (loop {body}
                        (br_if 0 (local.tee {counter} (i32.sub (local.get {counter}) (i32.const 1)))))"
                )
            }
            _ => format!(
                "(memory.fill {} {} (i32.and {} (i32.const 63)))",
                self.address(1),
                self.value("i32", 1),
                self.value("i32", 1)
            ),
        }
    }

    fn write(mut self) -> String {
        let mut functions = String::new();
        for index in 0..4 {
            self.functions = index;
            let body: Vec<String> = (0..6).map(|_| self.statement(2)).collect();
            let result = self.value("f64", 3);
            functions += &format!(
                "(func $f{index} (type $f) (param $a i32) (param $d f64) (result f64)
                    (local $b i64) (local $c f32) (local $n1 i32) (local $n2 i32) {} {result})\n",
                body.join("\n")
            );
        }
        format!(
            r#"(module (type $f (func (param i32 f64) (result f64)))
                (table 6 6 funcref) (elem (i32.const 0) $f0 $f1 $f2 $f3)
                (memory (export "memory") 1 {PAGES})
                (global $gi32 (mut i32) (i32.const 5)) (global $gi64 (mut i64) (i64.const -5))
                (global $gf32 (mut f32) (f32.const nan:0x200000)) (global $gf64 (mut f64) (f64.const -0.5))
                {functions}
                (func (export "abi_version") (result i32) i32.const 1)
                (func (export "buffer") (param i32) (result i32) i32.const 0)
                (func (export "boot") (param i32)) (func (export "deliver") (param i32 i32))
                (func (export "wake")
                    (f64.store (i32.const 0) (call $f3 (i32.const 3) (f64.const 0.1)))
                    ;; A module that never grows its memory has the whole arena from the start.
                    (i32.store (i32.const 8) (memory.grow (i32.const 0))) (f32.store (i32.const 12) (global.get $gf32))
                    (f64.store (i32.const 16) (global.get $gf64)))
                (func (export "request") (param i32 i64 i32)) (func (export "synced") (param i64 i32)))"#
        )
    }
}

/// The result of two calls of a program.
struct Behaviour {
    /// For each call: "returned", or the text of its trap.
    ends: Vec<String>,
    /// The memory afterwards, without the zeros at its end.
    memory: Vec<u8>,
    /// Whether a metered program has run out of loops.
    is_over_budget: bool,
}

impl Behaviour {
    fn has_trap(&self, text: &str) -> bool {
        self.ends.iter().any(|end| end.contains(text))
    }
}

fn wake_twice(engine: &Engine, bytes: &[u8]) -> Behaviour {
    let module = Module::new(engine, bytes).unwrap();
    let mut store = Store::new(engine, ());
    let instance: Instance = Linker::new(engine).instantiate(&mut store, &module).unwrap();
    let wake = instance.get_typed_func::<(), ()>(&mut store, "wake").unwrap();

    let mut ends = Vec::new();
    for _ in 0..2 {
        ends.push(match wake.call(&mut store, ()) {
            Ok(()) => "returned".to_owned(),
            Err(error) => error.downcast_ref::<wasmtime::Trap>().unwrap().to_string(),
        });
    }

    let memory = instance.get_memory(&mut store, "memory").unwrap().data(&store);
    let memory = memory[..super::used_len(memory)].to_vec();
    let loops_left = instance.get_global(&mut store, budget::LOOPS);
    let is_over_budget = loops_left.is_some_and(|global| global.get(&mut store).unwrap_i64() < 0);
    Behaviour { ends, memory, is_over_budget }
}

#[test]
fn admitted_programs_behave_as_before() {
    // The original needs an engine that fixes the bits of a NaN. The rewritten forms must give the same without one.
    let canonicalizing_engine = Engine::new(Config::new().cranelift_nan_canonicalization(true)).unwrap();
    let plain_engine = Engine::default();
    let mut returned = 0;
    let mut trapped = 0;
    let mut compared = 0;

    for seed in 0..60 {
        let text = Generator { state: seed, functions: 0 }.write();
        let original = wat::parse_str(&text).unwrap();
        let admitted = admit(&original, Some(PAGES << 16)).unwrap_or_else(|refusal| panic!("{refusal}\n{text}"));
        let metered = admitted.clone().metered();
        wasmparser::validate(&metered.bytes).unwrap();

        let expected = wake_twice(&canonicalizing_engine, &original);
        // The depth at which the stack overflows differs between the forms.
        if expected.has_trap("stack") {
            continue;
        }
        returned += expected.ends.iter().filter(|end| *end == "returned").count();
        trapped += expected.ends.iter().filter(|end| *end != "returned").count();

        for bytes in [&admitted.bytes, &metered.bytes] {
            let actual = wake_twice(&plain_engine, bytes);
            if actual.is_over_budget || actual.has_trap("unreachable") {
                continue;
            }
            compared += 1;
            assert_eq!(actual.ends, expected.ends, "seed {seed}\n{text}");

            let mut addresses = 0..expected.memory.len().max(actual.memory.len());
            let difference = addresses.find(|&address| expected.memory.get(address) != actual.memory.get(address));
            assert_eq!(difference, None, "seed {seed}: another memory after {:?}\n{text}", expected.ends);
        }
    }
    assert!(returned > 20 && trapped > 10, "{returned} calls returned, {trapped} trapped");
    assert!(compared > 30, "only {compared} rewritten modules ran far enough for a comparison");
}

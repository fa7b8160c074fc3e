//! The *fuel* that each instruction costs. Fuel is wasmtime's measure of work.
//!
//! It decides when a busy loop pauses, and when an endless one ends. So the costs are a part of each saved run. They
//! are written out here, because wasmtime changes its defaults between versions.

use wasmtime::{OperatorCost, VariableOperatorCost};

/// Defines `one_for_each_operator`. The struct literal stops compiling if wasmtime gets another kind of cost.
macro_rules! define_unit_costs {
    ($(@$proposal:ident $operator:ident $({ $($operand:ident: $kind:ty),* })? => $visit:ident ($($arity:tt)*))*) => {
        fn one_for_each_operator(variable: VariableOperatorCost) -> OperatorCost {
            OperatorCost { $($operator: 1,)* variable }
        }
    };
}
wasmparser::for_each_operator!(define_unit_costs);

/// Returns the costs for a module.
///
/// Only Cranelift charges for the bytes of a copy. If fuel pauses the module's loops, both compilers must agree, so
/// those bytes are free.
pub(super) fn costs(pauses_loops: bool) -> OperatorCost {
    let per_copied_byte = u8::from(!pauses_loops);
    let variable = VariableOperatorCost {
        memory_copy_per_byte: per_copied_byte,
        memory_fill_per_byte: per_copied_byte,
        memory_init_per_byte: 1,
        memory_grow_per_page: 0,
        table_copy_per_element: 1,
        table_fill_per_element: 1,
        table_init_per_element: 1,
        table_grow_per_element: 1,
        array_copy_per_element: 1,
        array_fill_per_element: 1,
        array_new_data_per_element: 1,
        array_init_data_per_element: 1,
        array_new_elem_per_element: 1,
        array_init_elem_per_element: 1,
        array_new_default_per_element: 1,
        array_new_per_element: 1,
    };

    // These instructions need no machine code, or hardly any.
    OperatorCost {
        Block: 0,
        Drop: 0,
        Else: 0,
        End: 0,
        Loop: 0,
        Nop: 0,
        Return: 0,
        Unreachable: 0,
        ..one_for_each_operator(variable)
    }
}

#[cfg(test)]
mod tests {
    use crate::program::engines::{Compiler, Form, Kind};
    use wasmtime::{Engine, Instance, Module, Store};

    /// A function with free instructions, a loop of 10 rounds, a call, a growth by 3 pages, and two copies of 100
    /// bytes.
    const SAMPLE: &str = r#"(module (memory 1) (func $empty nop)
        (func (export "run") (param $size i32) (local $round i32)
            (block (loop
                (local.set $round (i32.add (local.get $round) (i32.const 1)))
                (br_if 0 (i32.lt_u (local.get $round) (i32.const 10)))))
            (if (local.get $round) (then (call $empty)) (else unreachable))
            (drop (memory.grow (i32.const 3)))
            (memory.fill (i32.const 0) (i32.const 7) (local.get $size))
            (memory.copy (i32.const 200) (i32.const 0) (local.get $size))
            return))"#;

    fn fuel_of_sample(compiler: Compiler, form: Form) -> u64 {
        const SUPPLY: u64 = 10_000;
        let engine = Engine::new(&Kind { compiler, form }.config()).unwrap();
        let module = Module::new(&engine, wat::parse_str(SAMPLE).unwrap()).unwrap();
        let mut store = Store::new(&engine, ());
        store.set_fuel(SUPPLY).unwrap();

        let instance = Instance::new(&mut store, &module, &[]).unwrap();
        instance.get_typed_func::<u32, ()>(&mut store, "run").unwrap().call(&mut store, 100).unwrap();
        SUPPLY - store.get_fuel().unwrap()
    }

    /// wasmtime also charges for things that no table has, such as the start of a function. If an upgrade fails here,
    /// it would change saved runs.
    #[test]
    fn a_sample_costs_the_fuel_of_earlier_releases() {
        // Only `Plain`, whose loops never pause, pays for the 200 copied bytes.
        assert_eq!(fuel_of_sample(Compiler::Optimizing, Form::Plain), 295);
        assert_eq!(fuel_of_sample(Compiler::Optimizing, Form::WholeGo), 95);
        assert_eq!(fuel_of_sample(Compiler::Baseline, Form::WholeGo), 95);
    }
}

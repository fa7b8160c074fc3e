//! Adds functions to a WebAssembly module that is being rewritten, and gives all functions their new indexes.
//!
//! WebAssembly numbers the imported functions first, and then the defined ones. The rewrite replaces each import of
//! WASI with an added function, which may need other imports from the host. So the indexes shift:
//!
//! ```text
//! before                 after
//! 0  import fd_write     0     import send
//! 1  import send         1-4   imports now, random, log and halt, for the added functions
//! 2  boot                5     boot
//!                        6, 7  added: the writers of stdout and stderr
//!                        8     added: fd_write
//!                        9     added: a wrapper of boot, which the export now names
//! ```

use super::wasi::{self, Shim};
use super::{Needs, to_u32};
use crate::module::Module;
use wasm_encoder::reencode::{Error, Reencode};
use wasm_encoder::{Function, Instruction, ValType};
use wasmparser::ExternalKind;

/// The type of a function: parameters and results.
pub(super) type Signature = (Vec<ValType>, Vec<ValType>);

/// The functions of a rewritten module, besides its own.
#[derive(Default)]
pub(super) struct Functions {
    /// The imports from the host: the name of each, and the index of its type.
    pub(super) imports: Vec<(String, u32)>,
    /// The added functions: the index of the type of each, and its code.
    pub(super) added: Vec<(u32, Function)>,
    /// The added types.
    pub(super) types: Vec<Signature>,
    /// The exports that lead to an added function.
    pub(super) exports: Vec<(&'static str, u32)>,
    pub(super) map: Renumbered,
}

/// The new index of each function, by its old index.
#[derive(Default)]
pub(super) struct Renumbered(Vec<u32>);

impl Renumbered {
    /// Returns the new index of a function.
    pub(super) fn new_index(&self, index: u32) -> Option<u32> {
        self.0.get(index as usize).copied()
    }
}

impl Reencode for Renumbered {
    type Error = std::convert::Infallible;

    fn function_index(&mut self, index: u32) -> Result<u32, Error<Self::Error>> {
        Ok(self.0[index as usize])
    }
}

impl Functions {
    /// Numbers the functions of a module, and writes those that it needs in addition.
    pub(super) fn new(module: &Module<'_>, needs: Needs, shim: &Shim) -> Self {
        let mut functions = Self::default();
        for (import, type_index) in module.imports.iter().zip(&module.functions) {
            if !wasi::is_wasi(import) {
                functions.imports.push((import.name.to_owned(), *type_index));
            }
        }

        if needs.wasi == 0 {
            functions.map = Renumbered((0..to_u32(module.functions.len())).collect());
        } else {
            functions.add_wasi(module, shim);
        }
        if let Some(start) = needs.start {
            functions.add_initializer(module, start);
        }
        functions
    }

    /// Returns the index of the next added function.
    fn next_index(&self, module: &Module<'_>) -> u32 {
        to_u32(self.imports.len() + module.bodies.len() + self.added.len())
    }

    /// Adds a function type, and returns its index.
    fn add_type(&mut self, module: &Module<'_>, parameters: &[ValType], results: &[ValType]) -> u32 {
        self.types.push((parameters.to_vec(), results.to_vec()));
        to_u32(module.types.len() + self.types.len() - 1)
    }

    /// Returns the index of an import from the host. It adds that import if the module lacks it.
    fn import(&mut self, module: &Module<'_>, name: &str, parameters: &[ValType], results: &[ValType]) -> u32 {
        if let Some(index) = self.imports.iter().position(|(known, _)| known == name) {
            return to_u32(index);
        }
        let type_index = self.add_type(module, parameters, results);
        self.imports.push((name.to_owned(), type_index));
        to_u32(self.imports.len() - 1)
    }

    /// Adds the functions that implement WASI.
    fn add_wasi(&mut self, module: &Module<'_>, shim: &Shim) {
        // The imports come first, because their number decides all other indexes.
        let [now, random, log, halt] =
            wasi::HOST_IMPORTS.map(|(name, parameters, results)| self.import(module, name, parameters, results));
        let host = wasi::HostImports { now, random, log, halt };

        let first_stream_writer = self.next_index(module);
        for stream in wasi::STREAMS {
            let type_index = self.add_type(module, &[ValType::I32; 2], &[ValType::I32]);
            self.added.push((type_index, shim.stream_writer(host, &stream)));
        }

        // Each import of WASI becomes an added function, and the other imports move up.
        let mut new_indexes = Vec::new();
        let mut kept_imports = 0;
        for (import, type_index) in module.imports.iter().zip(&module.functions) {
            if wasi::is_wasi(import) {
                new_indexes.push(self.next_index(module));
                self.added.push((*type_index, shim.wasi_function(import.name, host, first_stream_writer)));
            } else {
                new_indexes.push(kept_imports);
                kept_imports += 1;
            }
        }
        let first_defined = to_u32(self.imports.len());
        new_indexes.extend(first_defined..first_defined + to_u32(module.bodies.len()));
        self.map = Renumbered(new_indexes);

        // The added functions may call the host only within the exports that handle an input, the *turns*. So a wrapper
        // around each of those exports sets a flag.
        for name in wasi::TURNS {
            let function = exported(module, name).expect("the exports were checked");
            let parameter_count = module.function_type(function).map_or(0, |ty| ty.params().len());
            let wrapper = shim.turn_wrapper(self.map.0[function as usize], to_u32(parameter_count));
            self.exports.push((name, self.next_index(module)));
            self.added.push((module.functions[function as usize], wrapper));
        }
    }

    /// Adds a function that calls the start function, and then the module's own `_initialize` if there is one.
    fn add_initializer(&mut self, module: &Module<'_>, start: u32) {
        let mut body = Function::new([]);
        for function in [Some(start), exported(module, wasi::INITIALIZE)].into_iter().flatten() {
            body.instruction(&Instruction::Call(self.map.0[function as usize]));
        }
        body.instruction(&Instruction::End);
        let type_index = self.add_type(module, &[], &[]);
        self.exports.push((wasi::INITIALIZE, self.next_index(module)));
        self.added.push((type_index, body));
    }
}

/// Returns the function that a module exports under a name.
fn exported(module: &Module<'_>, name: &str) -> Option<u32> {
    let export = module.exports.iter().find(|export| export.name == name && export.kind == ExternalKind::Func);
    export.map(|export| export.index)
}

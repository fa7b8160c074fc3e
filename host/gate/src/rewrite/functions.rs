//! Numbers the functions of a rewritten module: the imports, the module's own functions, and added ones.

use super::wasi::{self, Served};
use super::{Needs, number};
use crate::module::Module;
use wasm_encoder::reencode::{Error, Reencode};
use wasm_encoder::{Function, Instruction, ValType};
use wasmparser::ExternalKind;

/// The type of a function: parameters and results.
pub(super) type Signature = (Vec<ValType>, Vec<ValType>);

/// The functions of a rewritten module, besides its own.
#[derive(Default)]
pub(super) struct Functions {
    /// The imports from the host, each with its type.
    pub(super) imports: Vec<(String, u32)>,
    /// The added functions, each with its type.
    pub(super) added: Vec<(u32, Function)>,
    /// The added types.
    pub(super) types: Vec<Signature>,
    /// The exports that lead to an added function.
    pub(super) exports: Vec<(&'static str, u32)>,
    pub(super) map: Renumbered,
}

/// Gives functions their new numbers.
#[derive(Default)]
pub(super) struct Renumbered(Vec<u32>);

impl Renumbered {
    /// Returns the new number of a function.
    pub(super) fn number(&self, index: u32) -> Option<u32> {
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
    pub(super) fn new(module: &Module<'_>, needs: Needs, served: &Served) -> Self {
        let mut functions = Self::default();
        for (import, kind) in module.imports.iter().zip(&module.functions).filter(|(import, _)| !wasi::serves(import)) {
            functions.imports.push((import.name.to_owned(), *kind));
        }
        if needs.wasi == 0 {
            functions.map = Renumbered((0..number(module.functions.len())).collect());
        } else {
            functions.serve(module, served);
        }
        if let Some(start) = needs.start {
            functions.initialize(module, start);
        }
        functions
    }

    /// The number of the next added function.
    fn next(&self, module: &Module<'_>) -> u32 {
        number(self.imports.len() + module.bodies.len() + self.added.len())
    }

    /// Adds a function type, and returns its index. This file calls such an index a `kind`, because `type` is a keyword.
    fn kind(&mut self, module: &Module<'_>, parameters: &[ValType], results: &[ValType]) -> u32 {
        self.types.push((parameters.to_vec(), results.to_vec()));
        number(module.types.len() + self.types.len() - 1)
    }

    /// Adds the functions that serve WASI.
    fn serve(&mut self, module: &Module<'_>, served: &Served) {
        let host = wasi::HOST.map(|(name, parameters, results)| {
            let known = self.imports.iter().position(|(known, _)| known == name);
            number(known.unwrap_or_else(|| {
                let kind = self.kind(module, parameters, results);
                self.imports.push((name.to_owned(), kind));
                self.imports.len() - 1
            }))
        });
        let streams = self.next(module);
        for stream in wasi::STREAMS {
            let kind = self.kind(module, &[ValType::I32; 2], &[ValType::I32]);
            self.added.push((kind, served.stream(host, &stream)));
        }
        let (mut kept, first) = (0, number(self.imports.len()));
        let mut map = Vec::new();
        for (import, kind) in module.imports.iter().zip(&module.functions) {
            if wasi::serves(import) {
                map.push(self.next(module));
                self.added.push((*kind, served.function(import.name, host, streams)));
            } else {
                map.push(kept);
                kept += 1;
            }
        }
        map.extend(first..first + number(module.bodies.len()));
        self.map = Renumbered(map);
        for name in wasi::TURNS {
            let function = exported(module, name).expect("the exports were checked");
            let parameters = module.function_type(function).map_or(0, |kind| kind.params().len());
            let turn = served.turn(self.map.0[function as usize], number(parameters));
            self.exports.push((name, self.next(module)));
            self.added.push((module.functions[function as usize], turn));
        }
    }

    /// Adds a function that calls the start function, and then the module's own `_initialize` if there is one.
    fn initialize(&mut self, module: &Module<'_>, start: u32) {
        let mut body = Function::new([]);
        for function in [Some(start), exported(module, wasi::INITIALIZE)].into_iter().flatten() {
            body.instruction(&Instruction::Call(self.map.0[function as usize]));
        }
        body.instruction(&Instruction::End);
        let kind = self.kind(module, &[], &[]);
        self.exports.push((wasi::INITIALIZE, self.next(module)));
        self.added.push((kind, body));
    }
}

/// Returns the function that a module exports under a name.
fn exported(module: &Module<'_>, name: &str) -> Option<u32> {
    let export = module.exports.iter().find(|export| export.name == name && export.kind == ExternalKind::Func);
    export.map(|export| export.index)
}

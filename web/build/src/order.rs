//! Sorts the functions of a WebAssembly module, and merges equal ones, so that the module compresses better.
//!
//! gzip finds repetitions only within 32 KiB. A generic function is compiled once for each type, into bodies that
//! differ in a few bytes, but the linker scatters them. So this file sorts the functions by their *family*, the name
//! without types, and then by their bodies. That takes about an eighth off the compressed page.
//!
//! ```text
//! before                   after
//! 0  push<u64>             0  pop<u8>, which pop<i8> now shares, because their code is equal
//! 1  pop<u8>               1  push<u8>
//! 2  push<u8>              2  push<u64>
//! 3  pop<i8>
//! ```
//!
//! Imported functions have the lowest indices, and keep them. The module's own functions count from 0 in this file.

use anyhow::{Context as _, Result};
use std::collections::BTreeMap;
use wasm_encoder::reencode::{Error, Reencode, utils};
use wasm_encoder::{CodeSection, FunctionSection, MemArg, Module};
use wasmparser::{
    CodeSectionReader, CustomSectionReader, FunctionBody, FunctionSectionReader, KnownCustom, Name, Operator, Parser,
    Payload,
};

/// Returns the module with its functions sorted and merged, and without its names.
///
/// # Errors
/// If `module` is not valid WebAssembly.
pub(crate) fn ordered(module: &[u8]) -> Result<Vec<u8>> {
    let mut ordering = choose_order(module).context("the module's functions cannot be read")?;
    let mut written = Module::new();
    ordering.parse_core_module(&mut written, Parser::new(0), module).context("the module cannot be written anew")?;
    Ok(written.finish())
}

fn choose_order(module: &[u8]) -> Result<Ordering> {
    let mut imported = 0;
    let mut types = Vec::new();
    let mut bodies = Vec::new();
    let mut families = BTreeMap::new();
    for payload in Parser::new(0).parse_all(module) {
        match payload? {
            Payload::FunctionSection(section) => types = section.into_iter().collect::<Result<_, _>>()?,
            Payload::ImportSection(section) => {
                for import in section.into_imports() {
                    imported += u32::from(matches!(import?.ty, wasmparser::TypeRef::Func(_)));
                }
            }
            Payload::CodeSectionEntry(body) => bodies.push(Body::read(module, &body, imported)?),
            Payload::CustomSection(section) => read_families(&section, &mut families)?,
            _ => {}
        }
    }

    // Keep one of each set of equal functions, and sort those.
    let originals = find_originals(&types, &bodies);
    let mut order: Vec<usize> = (0..bodies.len()).filter(|old| originals[*old] == *old).collect();
    order.sort_by_key(|&old| (families.get(&(imported + u32::try_from(old).unwrap_or(u32::MAX))), &bodies[old]));

    // A duplicate gets the new index of its original.
    let mut index_of_original = vec![0; bodies.len()];
    for (new, old) in order.iter().enumerate() {
        index_of_original[*old] = imported + u32::try_from(new)?;
    }
    let new_indices = originals.iter().map(|original| index_of_original[*original]).collect();
    Ok(Ordering { imported, order, new_indices })
}

/// The code of a function, split at its calls of own functions, whose indices will change.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Body<'a> {
    /// The bytes before, between and after those calls.
    parts: Vec<&'a [u8]>,
    callees: Vec<usize>,
}

impl<'a> Body<'a> {
    fn read(module: &'a [u8], body: &FunctionBody<'_>, imported: u32) -> Result<Self> {
        let mut parts = Vec::new();
        let mut callees = Vec::new();
        let mut part_start = body.range().start;

        let mut operators = body.get_operators_reader()?;
        while !operators.eof() {
            if let (Operator::Call { function_index }, offset) = operators.read_with_offset()?
                && let Some(callee) = function_index.checked_sub(imported)
            {
                parts.push(&module[part_start..offset]);
                callees.push(callee as usize);
                part_start = operators.original_position();
            }
        }
        parts.push(&module[part_start..body.range().end]);
        Ok(Self { parts, callees })
    }
}

/// Returns the *original* of each function: the first one with the same type and code that calls the same originals.
///
/// Merging two functions can make their callers equal. So this repeats until nothing changes.
fn find_originals(types: &[u32], bodies: &[Body<'_>]) -> Vec<usize> {
    let mut originals: Vec<usize> = (0..bodies.len()).collect();
    loop {
        let mut first_by_content = BTreeMap::new();
        let mut next = Vec::new();
        for (index, (type_index, body)) in types.iter().zip(bodies).enumerate() {
            let callees: Vec<usize> = body.callees.iter().map(|callee| originals[*callee]).collect();
            next.push(*first_by_content.entry((*type_index, callees, &body.parts)).or_insert(index));
        }

        if next == originals {
            return originals;
        }
        originals = next;
    }
}

/// Adds the family of each function, by its index, if this is the section with the names.
fn read_families(section: &CustomSectionReader<'_>, families: &mut BTreeMap<u32, String>) -> Result<()> {
    let KnownCustom::Name(subsections) = section.as_known() else { return Ok(()) };
    for subsection in subsections {
        let Name::Function(functions) = subsection? else { continue };
        for naming in functions {
            let naming = naming?;
            families.insert(naming.index, family(naming.name));
        }
    }
    Ok(())
}

/// Removes the types and the hash from a name: `Vec<T,A>::push::h0123456789abcdef` becomes `Vec::push`.
fn family(name: &str) -> String {
    const HASH_LENGTH: usize = "::h0123456789abcdef".len();

    let mut family = String::new();
    let mut depth = 0_u32;
    let mut previous = ' ';
    for letter in name.chars() {
        match letter {
            '<' => depth += 1,
            // The arrow of a function's type closes nothing.
            '>' if previous != '-' => depth = depth.saturating_sub(1),
            _ if depth == 0 => family.push(letter),
            _ => {}
        }
        previous = letter;
    }

    if let Some(hash_start) = family.rfind("::h")
        && family.len() - hash_start == HASH_LENGTH
    {
        family.truncate(hash_start);
    }
    family
}

/// The new order. As a [`Reencode`], it copies a module, and replaces each index of a function.
struct Ordering {
    /// The number of imported functions.
    imported: u32,
    /// The own functions that stay, in their new order.
    order: Vec<usize>,
    /// The index in the new module for each own function.
    new_indices: Vec<u32>,
}

impl Reencode for Ordering {
    type Error = std::convert::Infallible;

    fn function_index(&mut self, function: u32) -> Result<u32, Error<Self::Error>> {
        let new_index = function.checked_sub(self.imported).and_then(|own| self.new_indices.get(own as usize));
        Ok(new_index.copied().unwrap_or(function))
    }

    /// An alignment is only a hint, and equal ones compress better. Atomics would need theirs, but the page has none.
    fn mem_arg(&mut self, access: wasmparser::MemArg) -> Result<MemArg, Error<Self::Error>> {
        Ok(MemArg { align: 0, ..utils::mem_arg(self, access)? })
    }

    fn parse_function_section(
        &mut self,
        functions: &mut FunctionSection,
        section: FunctionSectionReader<'_>,
    ) -> Result<(), Error<Self::Error>> {
        let types = section.into_iter().collect::<Result<Vec<_>, _>>()?;
        for old in &self.order {
            functions.function(types[*old]);
        }
        Ok(())
    }

    fn parse_code_section(
        &mut self,
        code: &mut CodeSection,
        section: CodeSectionReader<'_>,
    ) -> Result<(), Error<Self::Error>> {
        let bodies = section.into_iter().collect::<Result<Vec<_>, _>>()?;
        for old in self.order.clone() {
            utils::parse_function_body(self, code, bodies[old].clone())?;
        }
        Ok(())
    }

    /// Only linkers and debuggers read custom sections, such as the names.
    fn parse_custom_section(&mut self, _: &mut Module, _: CustomSectionReader<'_>) -> Result<(), Error<Self::Error>> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the first instruction of each function, the exports, and the indices in the table.
    ///
    /// An instruction is its constant, or the negated index that it calls.
    fn read(module: &[u8]) -> (Vec<i32>, Vec<(String, u32)>, Vec<u32>) {
        let mut constants = Vec::new();
        let mut exports = Vec::new();
        let mut elements = Vec::new();
        wasmparser::validate(module).unwrap();
        for payload in Parser::new(0).parse_all(module) {
            match payload.unwrap() {
                Payload::CodeSectionEntry(body) => match body.get_operators_reader().unwrap().read().unwrap() {
                    Operator::I32Const { value } => constants.push(value),
                    Operator::Call { function_index } => constants.push(-i32::try_from(function_index).unwrap()),
                    other => panic!("{other:?}"),
                },
                Payload::ExportSection(section) => {
                    exports.extend(section.into_iter().map(|export| {
                        let export = export.unwrap();
                        (export.name.to_owned(), export.index)
                    }));
                }
                Payload::ElementSection(section) => {
                    for element in section {
                        let wasmparser::ElementItems::Functions(functions) = element.unwrap().items else { panic!() };
                        elements.extend(functions.into_iter().map(Result::unwrap));
                    }
                }
                Payload::CustomSection(section) => panic!("the section {} remains", section.name()),
                _ => {}
            }
        }
        (constants, exports, elements)
    }

    #[test]
    fn similar_functions_become_neighbours_and_all_indices_follow() {
        let module = r#"(module
            (import "a" "b" (func (result i32)))
            (table funcref (elem $"push<u64>::h0123456789abcdef" $"pop<u8>"))
            (func $"push<u64>::h0123456789abcdef" (export "third") (result i32) i32.const 3)
            (func $"pop<u8>" (result i32) i32.const 1)
            (func $"push<u8>::habcdefabcdefabcd" (export "second") (result i32) i32.const 2)
            (func $zero (export "caller") (result i32) call $"pop<u8>"))"#;
        let (constants, exports, elements) = read(&ordered(&wat::parse_str(module).unwrap()).unwrap());
        assert_eq!(constants, [1, 2, 3, -1], "the imported function stays number 0");
        let exported = [("third", 3), ("second", 2), ("caller", 4)].map(|(name, index)| (name.to_owned(), index));
        assert_eq!(exports, exported);
        assert_eq!(elements, [3, 1]);
    }

    #[test]
    fn equal_functions_become_one_and_so_do_their_callers() {
        let module = r#"(module
            (table funcref (elem $a $b $c $d $e))
            (func $a (result i32) i32.const 7)
            (func $b (result i32) i32.const 7)
            (func $c (param i32) (result i32) i32.const 7)
            (func $d (result i32) call $a)
            (func $e (result i32) call $b))"#;
        let (constants, _, elements) = read(&ordered(&wat::parse_str(module).unwrap()).unwrap());
        // `$b` merges into `$a`, and then `$e` into `$d`. `$c` stays, because its type differs. The 0 after the
        // constants is the call of `$a`.
        assert_eq!((constants, elements), (vec![7, 7, 0], vec![0, 0, 1, 2, 2]));
    }

    #[test]
    fn a_family_is_a_name_without_types() {
        assert_eq!(family("alloc::vec::Vec<T,A>::push::h0123456789abcdef"), "alloc::vec::Vec::push");
        assert_eq!(family("<F as core::ops::FnOnce<()->u8>>::call"), "::call");
        assert_eq!(family("main"), "main");
    }

    #[test]
    fn invalid_bytes_are_an_error() {
        assert!(ordered(b"no module").is_err());
    }
}

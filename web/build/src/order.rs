//! Puts functions that look alike next to each other, so that a module is packed smaller.
//!
//! gzip finds again what it has seen in the last 32 KiB. A generic function is compiled once for each type it is used
//! with, into bodies that differ in a few bytes; a linker lays them wherever, and most of them too far apart to be found.
//! Here the functions of a module are sorted by the name that they have without their types, and then by their bodies. That
//! takes about an eighth off the page, and nothing of what it does.
//!
//! | what | where |
//! |---|---|
//! | the new place of each function | [`places`] |
//! | the module with every use of a function renumbered | [`Ordering`], by wasm-encoder's reencoder |
//! | functions that do the same, of which one stays | [`originals`] |

use anyhow::{Context as _, Result};
use std::collections::BTreeMap;
use wasm_encoder::reencode::{Error, Reencode, utils};
use wasm_encoder::{CodeSection, FunctionSection, MemArg, Module};
use wasmparser::{
    CodeSectionReader, CustomSectionReader, FunctionBody, FunctionSectionReader, KnownCustom, Name, Operator, Parser,
    Payload,
};

/// A module with its functions in the order in which they pack best, and without names.
///
/// # Errors
/// If these bytes are no module.
pub(crate) fn ordered(module: &[u8]) -> Result<Vec<u8>> {
    let mut ordering = places(module).context("the module's functions cannot be read")?;
    let mut written = Module::new();
    ordering.parse_core_module(&mut written, Parser::new(0), module).context("the module cannot be written anew")?;
    Ok(written.finish())
}

/// Where each function goes.
fn places(module: &[u8]) -> Result<Ordering> {
    let (mut imported, mut bodies, mut names) = (0, Vec::new(), BTreeMap::new());
    let mut types = Vec::new();
    for payload in Parser::new(0).parse_all(module) {
        match payload? {
            Payload::FunctionSection(section) => types = section.into_iter().collect::<Result<_, _>>()?,
            Payload::ImportSection(section) => {
                for import in section.into_imports() {
                    imported += u32::from(matches!(import?.ty, wasmparser::TypeRef::Func(_)));
                }
            }
            Payload::CodeSectionEntry(body) => bodies.push(Body::read(module, &body, imported)?),
            Payload::CustomSection(section) => families(&section, &mut names)?,
            _ => {}
        }
    }
    let originals = originals(&types, &bodies);
    let mut order: Vec<usize> = (0..bodies.len()).filter(|old| originals[*old] == *old).collect();
    order.sort_by_key(|&old| (names.get(&(imported + u32::try_from(old).unwrap_or(u32::MAX))), &bodies[old]));
    let mut place = vec![0; bodies.len()];
    for (new, old) in order.iter().enumerate() {
        place[*old] = imported + u32::try_from(new)?;
    }
    Ok(Ordering { imported, order, place: originals.iter().map(|original| place[*original]).collect() })
}

/// The code of a function: the bytes between its calls of the module's own functions, and these functions.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Body<'a> {
    parts: Vec<&'a [u8]>,
    calls: Vec<usize>,
}

impl<'a> Body<'a> {
    fn read(module: &'a [u8], body: &FunctionBody<'_>, imported: u32) -> Result<Self> {
        let (mut parts, mut calls) = (Vec::new(), Vec::new());
        let (mut start, mut operators) = (body.range().start, body.get_operators_reader()?);
        while !operators.eof() {
            if let (Operator::Call { function_index }, at) = operators.read_with_offset()?
                && let Some(own) = function_index.checked_sub(imported)
            {
                parts.push(&module[start..at]);
                calls.push(own as usize);
                start = operators.original_position();
            }
        }
        parts.push(&module[start..body.range().end]);
        Ok(Self { parts, calls })
    }
}

/// Returns for each function the first one that has the same type and code, and calls the same originals.
fn originals(types: &[u32], bodies: &[Body<'_>]) -> Vec<usize> {
    let mut originals: Vec<usize> = (0..bodies.len()).collect();
    loop {
        let mut firsts = BTreeMap::new();
        let first = |(place, (kind, Body { calls, .. })): (usize, (&u32, &Body<'_>))| {
            let calls: Vec<usize> = calls.iter().map(|call| originals[*call]).collect();
            *firsts.entry((*kind, calls, &bodies[place].parts)).or_insert(place)
        };
        let next: Vec<usize> = types.iter().zip(bodies).enumerate().map(first).collect();
        if next == originals {
            return originals;
        }
        originals = next;
    }
}

/// The family of each function that a section of names names.
fn families(section: &CustomSectionReader<'_>, families: &mut BTreeMap<u32, String>) -> Result<()> {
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

/// A function's name without what is between angle brackets, and without the hash at its end: what all functions have in
/// common that come of one generic function.
fn family(name: &str) -> String {
    let (mut depth, mut last) = (0_u32, ' ');
    let mut family = String::new();
    for letter in name.chars() {
        match letter {
            '<' => depth += 1,
            // The arrow of a function's type closes nothing.
            '>' if last != '-' => depth = depth.saturating_sub(1),
            _ if depth == 0 => family.push(letter),
            _ => {}
        }
        last = letter;
    }
    let hash = family.rfind("::h").filter(|at| family.len() - at == 19);
    family.truncate(hash.unwrap_or(family.len()));
    family
}

/// Writes a module with its functions in another order.
struct Ordering {
    /// How many functions are imported. They come first, and stay.
    imported: u32,
    /// Which of the module's own functions comes first, second, and so on.
    order: Vec<usize>,
    /// The new number of each.
    place: Vec<u32>,
}

impl Reencode for Ordering {
    type Error = std::convert::Infallible;

    fn function_index(&mut self, function: u32) -> Result<u32, Error<Self::Error>> {
        let own = function.checked_sub(self.imported).and_then(|own| self.place.get(own as usize));
        Ok(own.copied().unwrap_or(function))
    }

    /// An alignment is only a hint, and equal ones pack better. The page has no atomic instructions, which would need theirs.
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

    /// What the functions of a module return, each being one constant, and which of them are exported, started from a table
    /// and called.
    fn read(module: &[u8]) -> (Vec<i32>, Vec<(String, u32)>, Vec<u32>) {
        let (mut constants, mut exports, mut elements) = (Vec::new(), Vec::new(), Vec::new());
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
    fn what_looks_alike_lies_together_and_everything_finds_it() {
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
        assert_eq!((constants, elements), (vec![7, 7, 0], vec![0, 0, 1, 2, 2]));
    }

    #[test]
    fn a_family_is_a_name_without_types() {
        assert_eq!(family("alloc::vec::Vec<T,A>::push::h0123456789abcdef"), "alloc::vec::Vec::push");
        assert_eq!(family("<F as core::ops::FnOnce<()->u8>>::call"), "::call");
        assert_eq!(family("main"), "main");
    }

    #[test]
    fn what_is_no_module_is_told() {
        assert!(ordered(b"no module").is_err());
    }
}

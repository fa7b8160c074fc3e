//! Replaces the names of a WebAssembly module's imports with numbers, so that the page downloads faster.
//!
//! wasm-bindgen appends a hash to each name, and hashes do not compress. A new name has the same length as the old one,
//! so nothing moves in the module:
//!
//! ```text
//! __wbg_get_0123456789abcdef   becomes   _________________________7   if it is import number 7
//! ```

use anyhow::{Context as _, Result};
use wasmparser::{Parser, Payload};

/// Returns a module and its JavaScript with the new names.
///
/// # Errors
/// If `module` is not valid WebAssembly.
pub(crate) fn shortened(module: &[u8], mut script: String) -> Result<(Vec<u8>, String)> {
    let mut renamed = module.to_vec();
    for payload in Parser::new(0).parse_all(module) {
        let Payload::ImportSection(section) = payload? else { continue };
        let section_bytes = &mut renamed[section.range()];

        for (number, import) in section.into_imports().enumerate() {
            let name = import?.name;
            if !has_hash(name) {
                continue;
            }
            let new_name = format!("{number:_>width$}", width = name.len());
            let start = section_bytes.windows(name.len()).position(|window| window == name.as_bytes());
            let start = start.with_context(|| format!("the import {name} is not in its section"))?;
            section_bytes[start..][..name.len()].copy_from_slice(new_name.as_bytes());
            script = script.replace(name, &new_name);
        }
    }
    Ok((renamed, script))
}

fn has_hash(name: &str) -> bool {
    let hash = name.strip_prefix("__wbg_").and_then(|rest| rest.rsplit('_').next()).unwrap_or_default();
    hash.len() == 16 && hash.bytes().all(|digit| digit.is_ascii_hexdigit())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_module_and_its_script_get_the_same_distinct_names() {
        let files = |names: [&str; 3]| {
            let imports = names.map(|name| format!("(import \"a\" \"{name}\" (func))")).concat();
            (wat::parse_str(format!("(module {imports})")).unwrap(), names.join(", "))
        };
        let (module, script) = files(["__wbg_get_0123456789abcdef", "__wbg_get_0123fedcba987654", "__wbg_plain"]);
        let expected = files(["_________________________0", "_________________________1", "__wbg_plain"]);
        assert_eq!(shortened(&module, script).unwrap(), expected);
    }
}

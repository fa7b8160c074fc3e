//! Shortens the hash that wasm-bindgen appends to the name of each import. Hashes are random, so they do not compress.

use anyhow::{Context as _, Result};
use wasmparser::{Parser, Payload};

/// The digits that replace the end of a hash. Four digits stay, and the name keeps its length.
const ZEROS: &str = "000000000000";

/// Returns a module and its script with shorter hashes. A name stays as it is if the script already has the shorter one.
///
/// # Errors
/// If these bytes are no module.
pub(crate) fn shortened(module: &[u8], mut script: String) -> Result<(Vec<u8>, String)> {
    let mut written = module.to_vec();
    for payload in Parser::new(0).parse_all(module) {
        let Payload::ImportSection(section) = payload? else { continue };
        let bytes = &mut written[section.range()];
        for import in section.into_imports() {
            let name = import?.name;
            let Some(short) = short(name).filter(|short| !script.contains(short)) else { continue };
            let start = bytes.windows(name.len()).position(|window| window == name.as_bytes());
            let start = start.with_context(|| format!("the import {name} is not in its section"))?;
            bytes[start..][..name.len()].copy_from_slice(short.as_bytes());
            script = script.replace(name, &short);
        }
    }
    Ok((written, script))
}

fn short(name: &str) -> Option<String> {
    let (_, hash) = name.strip_prefix("__wbg_")?.rsplit_once('_')?;
    let is_hash = hash.len() == 16 && hash.bytes().all(|digit| digit.is_ascii_hexdigit());
    is_hash.then(|| [&name[..name.len() - ZEROS.len()], ZEROS].concat())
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
        let expected = files(["__wbg_get_0123000000000000", "__wbg_get_0123fedcba987654", "__wbg_plain"]);
        assert_eq!(shortened(&module, script).unwrap(), expected);
    }
}

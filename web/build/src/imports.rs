//! Replaces the names of imports with numbers. wasm-bindgen appends a random hash to each name, which does not compress.

use anyhow::{Context as _, Result};
use wasmparser::{Parser, Payload};

/// Returns a module and its script with numbered imports. Each name keeps its length, so nothing moves in the module.
///
/// # Errors
/// If these bytes are no module.
pub(crate) fn shortened(module: &[u8], mut script: String) -> Result<(Vec<u8>, String)> {
    let mut written = module.to_vec();
    for payload in Parser::new(0).parse_all(module) {
        let Payload::ImportSection(section) = payload? else { continue };
        let bytes = &mut written[section.range()];
        for (number, import) in section.into_imports().enumerate() {
            let name = import?.name;
            if !has_hash(name) {
                continue;
            }
            let short = format!("{number:_>0$}", name.len());
            let start = bytes.windows(name.len()).position(|window| window == name.as_bytes());
            let start = start.with_context(|| format!("the import {name} is not in its section"))?;
            bytes[start..][..name.len()].copy_from_slice(short.as_bytes());
            script = script.replace(name, &short);
        }
    }
    Ok((written, script))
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

//! Finds zig, the compiler of C code, and gives it to the build scripts of a workspace.

use super::write_if_changed;
use crate::c;
use crate::edit::Sources;
use crate::tested::Versions;
use raftbox_programs::Failure;
use std::path::{Path, PathBuf};
use std::process::Command;

pub(super) const INSTALL_ADVICE: &str = "raftbox compiles C with zig, and has none. Install it: pip install ziglang";
pub(super) const TESTED: Versions = ["0.15.2", "0.17.1"];
pub(super) const HEADERS: &str = include_str!("../../rust/headers.edits");
/// The commands that start zig after its usual installations.
const COMMANDS: [&[&str]; 3] = [&["zig"], &["python-zig"], &["python3", "-m", "ziglang"]];

/// The zig that the user has.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Zig {
    program: PathBuf,
    pub(super) version: String,
}

impl Zig {
    /// Returns the one that the user names, or else the first one that starts.
    pub(super) fn find() -> Result<Option<Self>, Failure> {
        let ask =
            |command: &mut Command| Self::read(&String::from_utf8_lossy(&command.arg("env").output().ok()?.stdout));
        match std::env::var_os(c::ZIG).filter(|named| !named.is_empty()) {
            None => Ok(COMMANDS.iter().find_map(|words| ask(Command::new(words[0]).args(&words[1..])))),
            Some(named) if named == c::OFF => Ok(None),
            Some(named) => ask(&mut Command::new(&named)).map(Some).ok_or_else(|| {
                Failure(format!(
                    "{}={}: expected the path of the program zig, or `{}`",
                    c::ZIG,
                    named.display(),
                    c::OFF
                ))
            }),
        }
    }

    /// Reads the output of `zig env`.
    fn read(output: &str) -> Option<Self> {
        let value = |key: &str| {
            let line = output.lines().find(|line| line.trim_start_matches([' ', '.', '"']).starts_with(key))?;
            unescaped(line.rsplit('"').nth(1)?)
        };
        Some(Self { program: std::path::absolute(value("zig_exe")?).ok()?, version: value("version")? })
    }

    /// Returns its folder in the cache. All workspaces share it, so each file of C is compiled once.
    fn folder(&self, cache: &Path) -> PathBuf {
        let key = format!("{} {HEADERS}", self.version);
        cache.join(format!("rust-c-{:016x}", xxhash_rust::xxh3::xxh3_64(key.as_bytes())))
    }

    /// Writes the headers into that folder.
    pub(super) fn prepare_headers(&self, cache: &Path) -> Result<(), Failure> {
        let folder = self.folder(cache);
        let _lock = super::lock_folder(&folder);
        let headers = Sources::new(&folder).edited(HEADERS, &|_, _, _| None).map_err(Failure)?;
        for (name, text) in &headers.texts {
            write_if_changed(&folder.join("include").join(name), &format!("#pragma clang system_header\n{text}\n"))?;
        }
        raftbox_sim::cache::mark_used(&folder);
        Ok(())
    }

    /// Sets the variables of a build. `tool` returns the path of the wrapper under a name.
    pub(super) fn set_compiler_variables(&self, cargo: &mut Command, cache: &Path, tool: &dyn Fn(&str) -> PathBuf) {
        cargo.env(c::ZIG, &self.program).env(c::FOLDER, self.folder(cache));
        for (variable, name) in [("CC", c::CC), ("CXX", c::CXX), ("AR", c::AR)] {
            cargo.env(format!("{variable}_wasm32_wasip2"), tool(name));
        }
        // aws-lc would draw entropy from the jitter of the processor, which a virtual clock lacks.
        cargo.env("AWS_LC_SYS_NO_JITTER_ENTROPY", "1");
    }
}

/// Reads the inside of a string of zig, which writes each byte outside ASCII as `\xNN`.
fn unescaped(text: &str) -> Option<String> {
    let (mut bytes, mut rest) = (Vec::new(), text);
    while let Some((plain, escape)) = rest.split_once('\\') {
        let (byte, length) = match escape.strip_prefix('x') {
            Some(digits) => (u8::from_str_radix(digits.get(..2)?, 16).ok()?, 3),
            None => (escape.bytes().next()?, 1),
        };
        bytes.extend(plain.bytes().chain([byte]));
        rest = escape.get(length..)?;
    }
    Some(String::from_utf8(bytes).ok()? + rest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_forms_of_its_answer_are_read() {
        let zig = Some(Zig { program: std::path::absolute("/ré n/zig").unwrap(), version: "0.1.2".into() });
        assert_eq!(Zig::read(".{\n    .zig_exe = \"/r\\xc3\\xa9 n/zig\",\n    .version = \"0.1.2\",\n}"), zig);
        assert_eq!(Zig::read("{\n \"zig_exe\": \"/ré n/zig\",\n \"version\": \"0.1.2\"\n}"), zig);
        assert_eq!(Zig::read("env"), None);
    }
}

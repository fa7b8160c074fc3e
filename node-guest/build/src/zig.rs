//! Finds zig, the compiler of C code.

use std::path::PathBuf;
use std::process::Command;

/// The variable with the path of zig.
pub const VARIABLE: &str = "RAFTBOX_ZIG";
/// The value of that variable that turns zig off.
const OFF: &str = "off";
/// The commands that start zig after its usual installations.
const COMMANDS: [&[&str]; 3] = [&["zig"], &["python-zig"], &["python3", "-m", "ziglang"]];

/// The zig that the user has.
#[derive(Debug, PartialEq, Eq)]
pub struct Zig {
    /// The path of its executable.
    pub program: PathBuf,
    /// Its version, such as `0.17.1`.
    pub version: String,
}

impl Zig {
    /// Returns the one that the user names, or else the first one that starts.
    ///
    /// # Errors
    /// If the named one does not start.
    pub fn find() -> Result<Option<Self>, String> {
        let ask =
            |command: &mut Command| Self::read(&String::from_utf8_lossy(&command.arg("env").output().ok()?.stdout));
        match std::env::var_os(VARIABLE).filter(|named| !named.is_empty()) {
            None => Ok(COMMANDS.iter().find_map(|words| ask(Command::new(words[0]).args(&words[1..])))),
            Some(named) if named == OFF => Ok(None),
            Some(named) => ask(&mut Command::new(&named)).map(Some).ok_or_else(|| {
                format!("{}={}: expected the path of the program zig, or `{}`", VARIABLE, named.display(), OFF)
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

//! Reads and writes the files that the user names on the command line: scenarios, run files and histories.
//!
//! Each error names its file, and says what to do. A *mark* is the fixed bytes with which each file of a kind starts.
//!
//! | file | contents |
//! |---|---|
//! | `output` | checks and writes all outputs |
//! | `sealed` | protects the texts that people go on editing |

mod output;
mod sealed;

pub use crate::compat::formats::CLUSTER_MARK;
pub use output::{
    Created, all_written, check_creatable, check_folder, check_new, check_unedited, create, folder_of, unwritten,
    write_new, write_private,
};
pub use sealed::Sealed;

use crate::error::{Error, wrong};
use crate::run_file::{MARK, RunFile};
use raftbox_check::history::edn;
use std::fs;
use std::io::{self, ErrorKind, Read as _};
use std::path::Path;

/// Reads the bytes of a file. `what` describes the expected kind of file in errors.
pub fn read(file: &Path, what: &str) -> Result<Vec<u8>, Error> {
    let name = file.display();
    fs::read(file).map_err(|error| {
        wrong(match error.kind() {
            ErrorKind::NotFound => format!("{name}: there is no such file; expected the path of a {what}"),
            ErrorKind::IsADirectory => format!("{name}: this is a folder; expected the path of a {what}"),
            ErrorKind::PermissionDenied => format!("{name}: you have no permission to read this file"),
            _ => format!("{name}: cannot read this file: {error}"),
        })
    })
}

/// The most bytes of a scenario file. A step needs about 60, so this is room for more than 200,000 steps.
const SCENARIO_BYTES_MAX: u64 = 16 << 20;

/// Reads a scenario file. It refuses a file that is too large before it reads it.
pub fn read_scenario(file: &Path) -> Result<String, Error> {
    let refusal = |reason: &str| Err(wrong(format!("{}: {reason}", file.display())));
    if let Ok(metadata) = fs::metadata(file)
        && metadata.len() > SCENARIO_BYTES_MAX
    {
        let mebibytes = metadata.len() >> 20;
        let limit = SCENARIO_BYTES_MAX >> 20;
        return refusal(&format!("this file has {mebibytes} MiB; a scenario file has at most {limit} MiB"));
    }

    // The other kinds of files that users pass by mistake get their own advice.
    let bytes = read(file, "scenario file")?;
    if [MARK, CLUSTER_MARK].iter().any(|mark| bytes.starts_with(mark.as_bytes())) {
        return refusal("this is a run file, not a scenario; `raftbox replay` opens it");
    }
    if bytes.starts_with(b"\0asm") {
        return refusal(
            "this is a module, not a scenario; pass a Raft node with --guest, or run a program with `raftbox test`",
        );
    }
    let text = text(file, &bytes, "scenario file")?;
    if is_yaml(file) && text.parse::<toml::Table>().is_err() {
        return refusal(
            "this is YAML, and a cluster file is TOML; `raftbox init` writes cluster.toml from a compose file",
        );
    }

    match without_keys(&text) {
        Some(reason) => refusal(reason),
        None => Ok(text),
    }
}

/// Whether a file has the name of one in YAML, as a compose file does.
#[must_use]
pub fn is_yaml(file: &Path) -> bool {
    file.extension().is_some_and(|extension| extension == "yml" || extension == "yaml")
}

/// Returns an error text if a file is empty or has only comments. It would parse as a scenario with all defaults, which
/// is almost certainly a mistake.
fn without_keys(text: &str) -> Option<&'static str> {
    let lines = text.lines().map(|line| line.trim_matches(|c: char| c.is_whitespace() || c == '\0'));
    let mut filled_lines = lines.filter(|line| !line.is_empty()).peekable();
    if filled_lines.peek().is_none() {
        Some("this file is empty; expected a scenario file; `raftbox scenarios tour` prints an example")
    } else if filled_lines.all(|line| line.starts_with('#')) {
        Some("this file has only comments; expected a scenario file; `raftbox scenarios tour` prints an example")
    } else {
        None
    }
}

/// Reads the text of a file. `what` describes the expected kind of file in errors.
pub fn read_text(file: &Path, what: &str) -> Result<String, Error> {
    text(file, &read(file, what)?, what)
}

/// Decodes the bytes of a file as text. It accepts UTF-8, and UTF-16 with a byte order mark, which `>` writes in
/// Windows PowerShell.
pub fn text(file: &Path, bytes: &[u8], what: &str) -> Result<String, Error> {
    decode(bytes).map_err(|why| wrong(format!("{}: {why}; expected a {what} in UTF-8", file.display())))
}

fn decode(bytes: &[u8]) -> Result<String, String> {
    // `--release` does not optimise encoding_rs, and a history can be large.
    let (text, encoding, is_malformed) = match str::from_utf8(bytes) {
        Ok(text) => (text.strip_prefix('\u{feff}').unwrap_or(text).into(), encoding_rs::UTF_8, false),
        Err(_) => encoding_rs::UTF_8.decode(bytes),
    };

    // No text begins like this, although these bytes can be valid UTF-8.
    if matches!(text.as_bytes(), [0, 1..=255, ..] | [1..=255, 0, ..]) {
        return Err("this file is binary, or UTF-16 without a byte order mark".into());
    }
    if is_malformed {
        let before_error = text.chars().take_while(|letter| *letter != char::REPLACEMENT_CHARACTER);
        let line = 1 + before_error.filter(|letter| *letter == '\n').count();
        return Err(format!("line {line} is not {}, so this file is binary or has another encoding", encoding.name()));
    }
    Ok(text.into_owned())
}

/// The start of every pack, a file that holds a built cluster or built tests.
pub const PACK_MARK: &str = "{\"raftbox_pack\":";

/// Whether a file starts with a mark.
pub fn starts_with(file: &Path, mark: &str) -> bool {
    !is_device(file) && head(file).is_ok_and(|head| head.starts_with(mark.as_bytes()))
}

/// Reads a run file.
pub fn read_run(file: &Path) -> Result<RunFile, Error> {
    let bytes = read(file, "run file; `raftbox run --out` writes one")?;
    if bytes.starts_with(PACK_MARK.as_bytes()) {
        return Err(wrong(format!(
            "{}: this is a pack, not a run; `raftbox hunt` or `raftbox test` runs it, also with --shrink",
            file.display()
        )));
    }
    if bytes.starts_with(CLUSTER_MARK.as_bytes()) {
        let what = "release 0.1.1 saved this run of a cluster without its events, so only `raftbox replay` opens it";
        return Err(wrong(format!("{}: {what}", file.display())));
    }
    RunFile::read(&bytes).map_err(|broken| wrong(format!("{}: {broken}", file.display())))
}

/// Checks before a run whether it can be saved to this file. The file must not exist, or must be a run file.
pub fn check_out(file: &Path) -> Result<(), Error> {
    check_new("--out", file, MARK, "run file")
}

/// The start of a file with the history that programs have printed.
pub const PRINTED_MARK: &str = "{\"raftbox\": \"printed\", ";

/// Checks whether a history can be written to this file. The file must not exist, or must be a history by raftbox.
pub fn check_history(file: &Path) -> Result<(), Error> {
    let is_ours = |head: &[u8]| [PRINTED_MARK, edn::MARK].iter().any(|mark| head.starts_with(mark.as_bytes()));
    output::check_replaceable("--history", file, is_ours, "history by raftbox")
}

/// The number of bytes at the start of a file that show which program wrote it.
const HEAD_BYTES: u64 = 256;

/// Whether a file is a device or a pipe, such as `/dev/stdout`. raftbox writes to it directly, and never reads it.
pub fn is_device(file: &Path) -> bool {
    fs::metadata(file).is_ok_and(|metadata| !metadata.is_file() && !metadata.is_dir())
}

/// Returns the start of a file, as far as it can be read.
fn head(file: &Path) -> io::Result<Vec<u8>> {
    let mut head = Vec::new();
    drop(fs::File::open(file)?.take(HEAD_BYTES).read_to_end(&mut head));
    Ok(head)
}

/// Writes a run file, and returns its size.
pub fn write_run(file: &Path, run: &RunFile) -> Result<u64, Error> {
    check_out(file)?;
    write_private("--out", file, &run.write())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_is_the_same_however_it_was_saved() {
        let text = "name = \"mine\" # für S1 → S2\r\n";
        let units: Vec<u16> = text.encode_utf16().collect();
        let little: Vec<u8> = units.iter().flat_map(|unit| unit.to_le_bytes()).collect();
        let big: Vec<u8> = units.iter().flat_map(|unit| unit.to_be_bytes()).collect();
        let marked = |mark: &[u8], bytes: &[u8]| [mark, bytes].concat();
        let saved = [
            text.as_bytes().to_vec(),
            marked(b"\xef\xbb\xbf", text.as_bytes()),
            marked(b"\xff\xfe", &little),
            marked(b"\xfe\xff", &big),
        ];
        assert_eq!(saved.map(|bytes| decode(&bytes).unwrap()), [text; 4]);
        assert_eq!(decode(b"").unwrap(), "");
    }

    #[test]
    fn bytes_that_are_no_text_get_their_cause() {
        for (bytes, cause) in [
            (&b"a\r\nf\xfcr"[..], "line 2 is not UTF-8"),
            (b"\xff\xfea\0b", "line 1 is not UTF-16LE"),
            (b"a\0b\0", "UTF-16 without a byte order mark"),
            (b"\0a\0\xfc", "UTF-16 without a byte order mark"),
        ] {
            assert!(decode(bytes).unwrap_err().contains(cause), "{bytes:?}");
        }
    }

    #[test]
    fn a_file_without_a_key_is_no_scenario() {
        for (text, start) in [
            ("", "this file is empty"),
            (" \r\n\t\n", "this file is empty"),
            ("\0\0\0\0", "this file is empty"),
            ("# a\n\n  # b", "this file has only comments"),
        ] {
            assert!(without_keys(text).is_some_and(|what| what.starts_with(start)), "{text:?}");
        }
        assert_eq!([without_keys("# a\nnodes = 3"), without_keys("[network]")], [None, None]);
    }
}

//! Helpers of the fuzz targets in `bin`, for their first inputs and for gzip.
//!
//! libFuzzer mutates the inputs in a folder, the corpus. No corpus is committed. Instead, each target fills its folder
//! when it starts: from the files of releases, from the manual, and from the string literals of unit tests.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use xxhash_rust::xxh3::xxh3_64;

/// The length of the longest word in a dictionary, in bytes.
const WORD_BYTES_MAX: usize = 32;

fn package_folder() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

/// Returns the contents of all files with this ending. `path` is a file or a folder, from the root of the repository.
///
/// # Panics
/// If there is none, so that a moved file does not leave a target without inputs.
pub fn read_files(path: &str, ending: &str) -> Vec<Vec<u8>> {
    let mut contents = Vec::new();
    let mut pending = BTreeSet::from([package_folder().join("../..").join(path)]);
    while let Some(next) = pending.pop_first() {
        if next.is_dir() {
            pending.extend(fs::read_dir(next).unwrap().map(|entry| entry.unwrap().path()));
        } else if next.is_file() && next.to_string_lossy().ends_with(ending) {
            contents.push(fs::read(next).unwrap());
        }
    }
    assert!(!contents.is_empty(), "{path} has no file that ends with {ending}");
    contents
}

/// Does the same as [`read_files`] for files of text.
pub fn read_texts(path: &str, ending: &str) -> Vec<String> {
    read_files(path, ending).into_iter().map(|bytes| String::from_utf8(bytes).unwrap()).collect()
}

/// Returns the string literals in the Rust files at a path. It skips those with escapes that JSON lacks.
pub fn string_literals(path: &str) -> Vec<String> {
    let mut literals = Vec::new();
    for source in read_texts(path, ".rs") {
        let source = source.replace("'\"'", "");
        let mut rest = source.as_str();
        while let Some(quote) = rest.find('"') {
            let is_raw = rest[..quote].ends_with("r#");
            rest = &rest[quote + 1..];

            let end = if is_raw { rest.find("\"#") } else { unescaped_quote(rest) };
            let Some(end) = end else { break };
            if is_raw {
                literals.push(rest[..end].to_owned());
            } else if let Ok(text) = serde_json::from_str(&format!("\"{}\"", rest[..end].replace('\n', "\\n"))) {
                literals.push(text);
            }
            rest = &rest[end + 1..];
        }
    }
    literals
}

fn unescaped_quote(text: &str) -> Option<usize> {
    let mut is_escaped = false;
    for (offset, byte) in text.bytes().enumerate() {
        if byte == b'"' && !is_escaped {
            return Some(offset);
        }
        is_escaped = byte == b'\\' && !is_escaped;
    }
    None
}

/// Returns the folder in which `cargo fuzz` keeps the corpus of a target.
fn corpus_folder(target: &str) -> PathBuf {
    let folder = package_folder().join("corpus").join(target);
    fs::create_dir_all(&folder).unwrap();
    folder
}

/// Adds inputs to the corpus of a target.
pub fn write_corpus(target: &str, inputs: impl IntoIterator<Item = impl AsRef<[u8]>>) {
    let folder = corpus_folder(target);
    for input in inputs {
        let name = format!("{:016x}", xxh3_64(input.as_ref()));
        fs::write(folder.join(name), input).unwrap();
    }
}

/// Returns copies of these inputs in which one decimal number of the first line is very large. Mutations of text
/// seldom reach the limits of integers. Of the numbers behind one text, such as `"nodes":`, only the first changes.
pub fn with_extreme_numbers(inputs: &[Vec<u8>]) -> Vec<Vec<u8>> {
    const CONTEXT_BYTES: usize = 16;

    let mut seen_contexts = BTreeSet::new();
    let mut copies = Vec::new();
    for input in inputs {
        let first_line = input.split(|byte| *byte == b'\n').next().unwrap_or_default();
        let mut end = 0;
        for token in first_line.chunk_by(|one, next| one.is_ascii_digit() == next.is_ascii_digit()) {
            let before = &input[..end];
            end += token.len();

            let begins_value = matches!(before, [.., b':' | b'[' | b','] | [.., b':' | b'[' | b',', b'"']);
            let context = &before[before.len().saturating_sub(CONTEXT_BYTES)..];
            if token[0].is_ascii_digit() && begins_value && seen_contexts.insert(context) {
                for number in [u32::MAX.into(), u64::MAX] {
                    copies.push([before, number.to_string().as_bytes(), &input[end..]].concat());
                }
            }
        }
    }
    copies
}

/// Writes `corpus/TARGET.dict`, the words that libFuzzer inserts into inputs: the short string literals in the Rust
/// files at these paths. Without them, it would have to guess each keyword of a parser.
pub fn write_dictionary(target: &str, paths: &[&str]) {
    let words: BTreeSet<String> = paths.iter().flat_map(|path| string_literals(path)).collect();
    let mut dictionary = String::new();
    for word in words.iter().filter(|word| (1..=WORD_BYTES_MAX).contains(&word.len())) {
        let escaped: String = word.bytes().map(|byte| format!("\\x{byte:02x}")).collect();
        dictionary += &format!("\"{escaped}\"\n");
    }
    fs::write(corpus_folder(target).with_extension("dict"), dictionary).unwrap();
}

/// Wraps at most 65,535 bytes in gzip. It does not compress them, which would take longer than the parser under test.
pub fn gzip_uncompressed(bytes: &[u8]) -> Vec<u8> {
    const HEADER: [u8; 10] = [0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 0xff];
    const LAST_STORED_BLOCK: u8 = 1;

    let bytes = &bytes[..bytes.len().min(u16::MAX.into())];
    let length = u16::try_from(bytes.len()).unwrap();
    let mut checksum = flate2::Crc::new();
    checksum.update(bytes);

    let mut gzip = HEADER.to_vec();
    gzip.push(LAST_STORED_BLOCK);
    gzip.extend(length.to_le_bytes());
    gzip.extend((!length).to_le_bytes());
    gzip.extend(bytes);
    gzip.extend(checksum.sum().to_le_bytes());
    gzip.extend(u32::from(length).to_le_bytes());
    gzip
}

//! Warns of a valid cluster file that will probably not do what the user expects.
//!
//! So far there is one such pitfall. The simulated clocks start at a fixed date, so a TLS certificate that is valid
//! today can be invalid in the run. This file looks for certificates among the files that the programs can see.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use jiff::civil::{Date, date};
use raftbox_event::printable;
use raftbox_scenario::Scenario;
use std::collections::{BTreeSet, VecDeque};
use std::fs;
use std::path::{Path, PathBuf};

/// The most files and folders in which raftbox looks for certificates.
const ENTRIES_MAX: usize = 5_000;
/// The most bytes of a file with certificates.
const PEM_BYTES_MAX: u64 = 1 << 20;
/// The ends of the names of files with certificates.
const CERTIFICATE_SUFFIXES: [&str; 4] = [".cer", ".cert", ".crt", ".pem"];

// The tags of DER, the binary form of a certificate.
const SEQUENCE: u8 = 0x30;
const UTC_TIME: u8 = 0x17;

/// The days on which a certificate becomes valid, and expires.
struct Validity {
    first_day: Date,
    last_day: Date,
}

/// Returns a warning for each pitfall. `sources` are the files and folders that the programs see.
pub(super) fn find(scenario: &Scenario, sources: impl Iterator<Item = PathBuf>) -> Vec<String> {
    let mut certificates = Vec::new();
    for file in find_certificate_files(sources) {
        let name = printable(&file.to_string_lossy()).into_owned();
        for validity in read_validities(&file) {
            certificates.push((validity, name.clone()));
        }
    }

    let mut warnings = Vec::new();
    let day_of_run = scenario.clock.first_day();
    let latest_start = certificates.iter().map(|(validity, file)| (validity.first_day, file)).max();
    if let Some((day, file)) = latest_start
        && day >= day_of_run
    {
        warnings.push(format!(
            "the certificate {file} becomes valid during {day}, after the run starts; if a program uses it, set \
             clock.date to the next day"
        ));
    }

    let earliest_end = certificates.iter().map(|(validity, file)| (validity.last_day, file)).min();
    if let Some((day, file)) = earliest_end
        && day < day_of_run
    {
        warnings.push(format!(
            "the certificate {file} expired on {day}, before the run starts; if a program uses it, set clock.date to \
             an earlier day"
        ));
    }
    warnings
}

/// Returns each source that is a file. Searches the others, breadth first, for files with the name of a certificate.
fn find_certificate_files(sources: impl Iterator<Item = PathBuf>) -> Vec<PathBuf> {
    let mut folders = VecDeque::new();
    let mut files = Vec::new();
    for source in sources.collect::<BTreeSet<_>>() {
        if source.is_dir() {
            folders.push_back(source);
        } else {
            files.push(source);
        }
    }

    let mut entries_left = ENTRIES_MAX;
    while let Some(folder) = folders.pop_front() {
        let Ok(entries) = fs::read_dir(folder) else { continue };
        for entry in entries.flatten().take(entries_left) {
            entries_left -= 1;
            let name = entry.file_name().to_string_lossy().into_owned();
            if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
                if !name.starts_with('.') && !matches!(&*name, "node_modules" | "target" | "vendor") {
                    folders.push_back(entry.path());
                }
            } else if CERTIFICATE_SUFFIXES.iter().any(|suffix| name.ends_with(suffix)) {
                files.push(entry.path());
            }
        }
    }
    files
}

/// Returns the validity of each certificate in a PEM file. A file that cannot be read has none.
fn read_validities(file: &Path) -> Vec<Validity> {
    let is_small_file = fs::metadata(file).is_ok_and(|metadata| metadata.is_file() && metadata.len() <= PEM_BYTES_MAX);
    if !is_small_file {
        return Vec::new();
    }
    let text = fs::read_to_string(file).unwrap_or_default();
    text.split("-----BEGIN CERTIFICATE-----").skip(1).filter_map(parse_validity).collect()
}

/// Finds the validity in the base64 text that follows a `BEGIN CERTIFICATE`.
///
/// This serves only a warning, and a library for X.509 would add about 2 % to the first build. So it searches the bytes
/// for a sequence of two times. Each value has a tag and a length:
///
/// ```text
/// offset   0    1    2    3    4                 17   18   19
/// bytes    30   1e   17   0d   "250131120000Z"   17   0d   "260131120000Z"      2025-01-31 to 2026-01-31
/// ```
///
/// A time after 2049 has another tag and two more digits. As the second time, it counts as the last day of 2049.
fn parse_validity(pem: &str) -> Option<Validity> {
    let base64: String = pem.split('-').next()?.split_whitespace().collect();
    let der = STANDARD.decode(base64).ok()?;

    // 25 bytes reach to the day of the second time. The sequence has the length 0x20 if that time is after 2049.
    let bytes = der.windows(25).find(|bytes| matches!(bytes, [SEQUENCE, 0x1e | 0x20, UTC_TIME, 0x0d, ..]))?;
    let first_day = parse_day(&bytes[4..10])?;
    let last_day = if bytes[17] == UTC_TIME { parse_day(&bytes[19..])? } else { date(2049, 12, 31) };
    Some(Validity { first_day, last_day })
}

/// Parses the six digits `YYMMDD`, for the years 1950 to 2049.
fn parse_day(bytes: &[u8]) -> Option<Date> {
    if !bytes.iter().all(u8::is_ascii_digit) {
        return None;
    }
    let digits = str::from_utf8(bytes).ok()?;
    let century = if digits < "50" { 20 } else { 19 };
    format!("{century}{}-{}-{}", &digits[..2], &digits[2..4], &digits[4..]).parse().ok()
}

//! Finds the parts of a valid cluster file that will probably not do what the user expects.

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

/// Returns a warning for each pitfall. `sources` are the files and folders that the programs see.
pub(super) fn find(scenario: &Scenario, sources: impl Iterator<Item = PathBuf>) -> Vec<String> {
    let mut warnings = Vec::new();
    let mut spans = Vec::new();
    for file in certificates(sources) {
        let name = printable(&file.to_string_lossy()).into_owned();
        spans.extend(validities(&file).into_iter().map(|days| (days, name.clone())));
    }
    let last_start = spans.iter().map(|([from, _], file)| (from, file)).max();
    if let Some((day, file)) = last_start.filter(|(day, _)| **day >= scenario.clock.first_day()) {
        warnings.push(format!(
            "the certificate {file} becomes valid during {day}, after the run starts; if a program uses it, set clock.date to the next day"
        ));
    }
    let first_end = spans.iter().map(|([_, until], file)| (until, file)).min();
    if let Some((day, file)) = first_end.filter(|(day, _)| **day < scenario.clock.first_day()) {
        warnings.push(format!(
            "the certificate {file} expired on {day}, before the run starts; if a program uses it, set clock.date to an earlier day"
        ));
    }
    warnings
}

/// Returns the sources that are files, and the files below the others whose names are those of certificates.
fn certificates(sources: impl Iterator<Item = PathBuf>) -> Vec<PathBuf> {
    let (mut folders, mut files): (VecDeque<_>, Vec<_>) = (VecDeque::new(), Vec::new());
    for source in sources.collect::<BTreeSet<_>>() {
        if source.is_dir() { folders.push_back(source) } else { files.push(source) }
    }
    let mut left = ENTRIES_MAX;
    while let Some(folder) = folders.pop_front() {
        for entry in fs::read_dir(folder).into_iter().flatten().flatten().take(left) {
            left -= 1;
            let name = entry.file_name().to_string_lossy().into_owned();
            if !entry.file_type().is_ok_and(|kind| kind.is_dir()) {
                files.extend(
                    [".cer", ".cert", ".crt", ".pem"].iter().any(|end| name.ends_with(end)).then(|| entry.path()),
                );
            } else if !name.starts_with('.') && !matches!(&*name, "node_modules" | "target" | "vendor") {
                folders.push_back(entry.path());
            }
        }
    }
    files
}

/// Returns the first and the last day of each certificate in a PEM file. Days after 2049 count as the last one of that year.
///
/// This serves only a warning, and a library for X.509 would add about 2 % to the first build.
fn validities(file: &Path) -> Vec<[Date; 2]> {
    let day = |digits: &[u8]| {
        let digits = str::from_utf8(digits).ok().filter(|text| text.bytes().all(|digit| digit.is_ascii_digit()))?;
        let century = if digits < "50" { 20 } else { 19 };
        format!("{century}{}-{}-{}", &digits[..2], &digits[2..4], &digits[4..]).parse().ok()
    };
    let days = |block: &str| {
        let der = STANDARD.decode(block.split('-').next()?.split_whitespace().collect::<String>()).ok()?;
        // The validity is a sequence of two times. Up to 2049 each has the tag 0x17, and the text YYMMDDhhmmssZ.
        let times = der.windows(25).find(|bytes| matches!(bytes, [0x30, 0x1e | 0x20, 0x17, 13, ..]))?;
        let until = if times[17] == 0x17 { day(&times[19..])? } else { date(2049, 12, 31) };
        Some([day(&times[4..10])?, until])
    };
    let is_small = fs::metadata(file).is_ok_and(|about| about.is_file() && about.len() <= PEM_BYTES_MAX);
    let text = is_small.then(|| fs::read_to_string(file).ok()).flatten().unwrap_or_default();
    text.split("-----BEGIN CERTIFICATE-----").skip(1).filter_map(days).collect()
}

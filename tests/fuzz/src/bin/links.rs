//! Fuzzes the readers of share links and workshop links.
//!
//! An input is the binary form of a share link without its checksum. The target adds the checksum and base64. It also
//! reads the input as the contents of a workshop link, and as the text of a link.

#![no_main]

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use libfuzzer_sys::fuzz_target;
use raftbox_fuzz::{gzip_uncompressed, read_texts, write_corpus, write_dictionary};
use raftbox_scenario::gzip;
use raftbox_scenario::step::encode::{Pack as _, Reader};
use raftbox_teaching::workshop::WorkshopLink;
use raftbox_tools::share_link::Written;
use xxhash_rust::xxh3::xxh3_64;

const CHECKSUM_BYTES: usize = 4;
/// The first format has no hash of its scenario, so a mutated scenario is accepted only in that format.
const FORMAT_WITHOUT_HASH: u8 = 1;

fuzz_target!(init: prepare(), |input: &[u8]| {
    if let Ok(text) = str::from_utf8(input) {
        drop(Written::decode(text));
        drop(WorkshopLink::decode(text));
    }
    read_share_link(input);
    read_workshop_link(input);
});

fn prepare() {
    let files = read_texts("tests/released", "links.txt");
    for link in files.iter().flat_map(|file| file.lines()).filter_map(|line| line.split_whitespace().last()) {
        let mut bytes = match link.strip_prefix("script=") {
            Some(payload) => gzip::unpack(&URL_SAFE_NO_PAD.decode(payload).unwrap(), 1 << 20).unwrap(),
            None => URL_SAFE_NO_PAD.decode(link).unwrap(),
        };
        bytes.truncate(bytes.len() - CHECKSUM_BYTES);
        write_corpus("links", without_scenario_hash(&bytes));
        write_corpus("links", [bytes]);
    }
    write_dictionary("links", &["host/scenarios/src"]);
}

/// Converts a share link to [`FORMAT_WITHOUT_HASH`].
fn without_scenario_hash(link: &[u8]) -> Option<Vec<u8>> {
    let (_, fields) = link.split_first().filter(|(format, _)| **format != FORMAT_WITHOUT_HASH)?;
    let mut reader = Reader(fields);
    let _seed = u64::unpack(&mut reader)?;
    let _guest = reader.take(4)?;
    if reader.take(1)? == [1] {
        let _digest = reader.take(8)?;
    }
    let _cursor = u64::unpack(&mut reader)?;

    let before_hash = &fields[..fields.len() - reader.0.len()];
    let _hash = reader.take(4)?;
    Some([&[FORMAT_WITHOUT_HASH], before_hash, reader.0].concat())
}

fn with_checksum(link: &[u8]) -> Vec<u8> {
    [link, &xxh3_64(link).to_le_bytes()[..CHECKSUM_BYTES]].concat()
}

fn read_share_link(input: &[u8]) {
    let Ok(written) = Written::decode(&URL_SAFE_NO_PAD.encode(with_checksum(input))) else { return };
    for step in written.link.plan.scenario.step.iter().chain(&written.link.plan.interventions) {
        drop(step.sentence());
    }
    let again = Written::decode(&written.encode()).expect("a written link can be read");
    assert_eq!(plan_as_json(&again), plan_as_json(&written));
}

fn read_workshop_link(input: &[u8]) {
    // A share link follows the format and three texts.
    let mut reader = Reader(input.get(1..).unwrap_or_default());
    let has_texts = (0..3).all(|_| String::unpack(&mut reader).is_some());
    let mut contents = input.to_vec();
    if has_texts && !reader.0.is_empty() {
        contents.truncate(input.len() - reader.0.len());
        contents.extend(with_checksum(reader.0));
    }

    let text = format!("script={}", URL_SAFE_NO_PAD.encode(gzip_uncompressed(&contents)));
    let Ok(link) = WorkshopLink::decode(&text) else { return };
    let again = WorkshopLink::decode(&link.encode().unwrap()).expect("a written link can be read");
    assert_eq!(again.script, link.script);
    assert_eq!(again.run.as_ref().map(plan_as_json), link.run.as_ref().map(plan_as_json));
}

/// Plans are compared in this form, because a rate of `0/200` is left out, and read again as `0/1`.
fn plan_as_json(written: &Written) -> String {
    serde_json::to_string(&written.link.plan).unwrap()
}

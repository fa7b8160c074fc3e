//! Fuzzes the reader of packs, and the scenario and the scope in the head of a packed cluster.
//!
//! An input is what a pack contains after decompression. The target adds the first line and gzip. The head of packed
//! tests is read only as JSON, because its types need wasmtime.

#![no_main]

use libfuzzer_sys::fuzz_target;
use raftbox_fuzz::{gzip_uncompressed, read_files, with_extreme_numbers, write_corpus, write_dictionary};
use raftbox_scenario::Scenario;
use raftbox_scenario::compat::formats::migrate;
use raftbox_scenario::gzip;
use raftbox_tools::pack_file::{self, FIRST_LINE};
use raftbox_tools::run_file::{self, MARK};
use raftbox_tools::scope::Scope;
use serde::{Deserialize, Serialize};

/// The counterpart of `Head` in `host/src/pack.rs`.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Head {
    Cluster {
        scenario: Box<Scenario>,
        seed: Option<u64>,
        #[serde(default)]
        scope: Scope,
    },
    Tests {},
}

fuzz_target!(init: prepare(), |input: &[u8]| {
    let pack = [FIRST_LINE.as_bytes(), &gzip_uncompressed(input)].concat();
    let Ok((head, parts)) = pack_file::decode::<Head>(&pack) else { return };
    assert!(parts.iter().map(Vec::len).sum::<usize>() <= input.len());

    let Head::Cluster { scenario, scope, .. } = head else { return };
    drop(scope.gaps());
    scope.clone().merge(&scope);
    let Some(scenario) = migrate(*scenario).ok().filter(|scenario| scenario.check().is_ok()) else { return };
    drop(scenario.guests());
    for step in &scenario.step {
        drop(step.sentence());
    }
    let json = serde_json::to_string(&scenario).unwrap();
    assert_eq!(serde_json::to_string(&serde_json::from_str::<Scenario>(&json).unwrap()).unwrap(), json);
});

fn prepare() {
    let mut inputs = Vec::new();
    for pack in read_files("tests/released", ".pack") {
        pack_file::decode::<Head>(&pack).expect("`Head` fits the released packs");
        inputs.extend(gzip::unpack(&pack[FIRST_LINE.len()..], 1 << 20));
    }

    // The released run files have many more kinds of scenarios.
    for run in read_files("tests/released", ".run").iter().filter(|run| run.starts_with(MARK.as_bytes())) {
        let first_line = run.split(|byte| *byte == b'\n').next().unwrap();
        let run_head: run_file::Head = serde_json::from_slice(first_line).unwrap();
        let head =
            Head::Cluster { scenario: run_head.header.plan.scenario.into(), seed: None, scope: Scope::default() };
        let pack = pack_file::encode(&head, &[b"first", b"second"]).unwrap();
        inputs.extend(gzip::unpack(&pack[FIRST_LINE.len()..], 1 << 20));
    }

    write_corpus("packs", with_extreme_numbers(&inputs));
    write_corpus("packs", inputs);
    write_dictionary("packs", &["host/scenarios/src"]);
}

//! Fuzzes the readers of the lines that servers print: structured log lines, and the Raft facts in them.

#![no_main]

use libfuzzer_sys::fuzz_target;
use raftbox_fuzz::{string_literals, write_corpus, write_dictionary};
use raftbox_observe::facts::{self, Change, RaftFact, TapLimit};
use raftbox_observe::log_line::LogLine;

fuzz_target!(init: prepare(), |input: &[u8]| {
    let text = String::from_utf8_lossy(input);
    let line = LogLine::new(&text);
    assert!(line.fields().len() <= text.matches(['=', ':']).count(), "each field has a separator");
    assert_eq!(line.forms().next(), Some(line.text()));

    // A tap reports its facts without a log line around them.
    read_fact(&text);
    if let Some(fact) = facts::in_line(&text) {
        read_fact(&fact);
    }
});

fn prepare() {
    for path in ["host/observe/src", "host/check/src/facts"] {
        write_corpus("facts", string_literals(path).into_iter().filter(|text| text.contains('=')));
    }
    write_corpus("facts", facts::KINDS.map(|kind| format!("@raft a 1 {kind} term=2 index=3")));
    write_dictionary("facts", &["host/observe/src/facts.rs", "host/observe/src/facts", "host/observe/src/log_line.rs"]);
}

fn read_fact(text: &str) {
    let _ = TapLimit::in_fact(text);
    let Ok(fact) = RaftFact::read(text) else { return };
    if let Change::Members { voters, outgoing } = fact.change {
        assert!(facts::ids(voters).chain(facts::ids(outgoing)).all(|id| !id.is_empty()));
    }
}

//! Fuzzes the readers of histories in all their formats, and checks each history that they accept.

#![no_main]

use libfuzzer_sys::fuzz_target;
use raftbox_check::history::edn::{self, Recorded};
use raftbox_check::history::linearizability::Options;
use raftbox_check::history::transactions::Isolation;
use raftbox_fuzz::{read_texts, string_literals, write_corpus, write_dictionary};

/// The most operations of a history that is also checked. The time of a check can grow exponentially.
const CHECKED_OPERATIONS_MAX: usize = 12;

/// One history for each model and format that the literals of the tests do not contain as a whole.
const EXAMPLES: [&str; 8] = [
    "0 :invoke :cas [1 2]\n1 :invoke :write 1\n1 :ok :write 1\n0 :ok :cas [1 2]\n2 :invoke :read nil\n2 :ok :read 2\n",
    "0 :invoke :add 1\n0 :ok :add 1\n1 :invoke :add 2\n1 :info :add 2\n0 :invoke :read nil\n0 :ok :read #{1 2}\n",
    "0 :invoke :increment 2\n0 :ok :increment 2\n1 :invoke :decrement 1\n1 :ok :decrement 1\n",
    "0 :invoke :append \"a\"\n0 :ok :append 1\n1 :invoke :get nil\n1 :ok :get \"a\"\n",
    "0 :invoke :txn [[:append 7 1]]\n0 :ok :txn [[:append 7 1]]\n0 :invoke :txn [[:r 7 nil]]\n0 :ok :txn [[:r 7 [1]]]\n",
    "0 :invoke :enqueue 1\n0 :ok :enqueue 1\n1 :invoke :dequeue nil\n1 :ok :dequeue 1\n1 :invoke :drain nil\n1 :ok :drain []\n",
    "0 :invoke :acquire nil\n0 :ok :acquire nil\n1 :invoke :release nil\n1 :fail :release nil\n",
    r#"[{"ClientId":0,"Input":{"Op":1,"Key":"x","Value":"a"},"Call":1,"Output":{"Value":""},"Return":4},
        {"ClientId":1,"Input":{"Op":0,"Key":"x"},"Call":2,"Output":{"Value":"a"},"Return":5}]"#,
];

fuzz_target!(init: prepare(), |input: &[u8]| {
    let text = String::from_utf8_lossy(input);
    drop(edn::value(&text));
    for parse in [edn::parse, |text| edn::parse_by_time(text, Isolation::SnapshotIsolation), edn::parse_printed] {
        if let Ok(recorded) = parse(&text) {
            exercise(&recorded);
        }
    }
});

fn prepare() {
    for example in EXAMPLES {
        let recorded = edn::parse(example).unwrap();
        write_corpus("histories", [example, &edn::write(&recorded.history, |position| position)]);
    }
    for page in read_texts("docs/uses/histories.md", ".md") {
        write_corpus("histories", page.split("```").filter_map(|block| block.strip_prefix("json\n")));
    }
    for path in ["host/check/src/history", "tests/sim/histories.rs", "tests/command"] {
        let is_history = |text: &String| text.contains("invoke") || text.contains("ClientId");
        write_corpus("histories", string_literals(path).into_iter().filter(is_history));
    }
    write_dictionary("histories", &["host/check/src/history"]);
}

fn exercise(recorded: &Recorded) {
    let operations = &recorded.history.operations;
    for operation in operations {
        drop(recorded.place(operation.asked));
        if let Some((answered, _)) = operation.answered {
            assert!(operation.asked < answered, "an answer follows its request: {operation:?}");
        }
    }
    drop(edn::write(&recorded.history, |position| position));
    if operations.len() <= CHECKED_OPERATIONS_MAX {
        drop(recorded.judge(None, Options::default(), &|| false));
    }
}

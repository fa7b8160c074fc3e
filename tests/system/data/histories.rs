//! Histories that others recorded have their known verdicts.

use raftbox_check::history::edn;
use raftbox_check::history::linearizability::{Initial, Options, Verdict, check_from};
use std::fs;

#[test]
#[ignore = "needs the test data of others in ../shared/data; see CONTRIBUTING.md"]
fn every_history_has_its_known_verdict_by_key_and_with_all_keys_together() {
    let folder = super::folder("histories");
    let verdicts = fs::read_to_string(folder.join("verdicts.txt")).unwrap();
    let (mut count, mut bytes) = (0, 0);
    for line in verdicts.lines().filter(|line| !line.is_empty()) {
        let (file, expected) = line.split_once(' ').unwrap();
        let history = edn::parse(&fs::read_to_string(folder.join(file)).unwrap()).unwrap().history;
        for (by_key, initial) in [(true, Initial::Absent), (false, Initial::Absent), (true, Initial::Unknown)] {
            let report = check_from(&history, &initial, Options { by_key, memory: 1 << 30 });
            let found = match report.verdict {
                Verdict::Linearizable => "linearizable",
                Verdict::Not(_) => "not-linearizable",
                Verdict::Unknown(_) => "unknown",
            };
            assert_eq!(found, expected, "{file}, by key: {by_key}, first values: {initial:?}");
            bytes = bytes.max(report.bytes);
        }
        count += 1;
    }
    println!("{count} histories, at most {bytes} bytes remembered");
    assert!(count >= 39, "only {count} histories");
}

//! Compares the disk of a program with a separate statement of what Linux promises.
//!
//! A case is a list of file system calls for each boot of a program. Some syncs fail, and each boot ends with a kill of
//! the program or a crash of the machine. The model checks the result of each call. It also notes what the crashes
//! lose, because a disk that keeps too much hides bugs.
//!
//! | module | job |
//! |---|---|
//! | [`case`] | the calls of a case, and random cases. `RAFTBOX_SEEDS` sets their number |
//! | [`program`] | the program that makes the calls |
//! | [`run`] | runs it on a version of the machine |
//! | [`file`], [`model`] | the promises about one file, and about all of them |
//! | [`known`] | cases that went wrong once |

mod case;
mod file;
mod known;
mod model;
mod program;
mod run;

use case::Case;
use model::Loss;
use raftbox_programs::compat::Version;
use raftbox_test_support::on_all_cores;
use std::collections::BTreeMap;

#[test]
fn a_crash_keeps_what_linux_promises_and_can_lose_the_rest() {
    let cases = raftbox_test_support::seed_count(400);
    let mut broken = BTreeMap::new();
    let mut losses = BTreeMap::new();
    for findings in on_all_cores(0..cases, |seed| run::judge(&Case::random(seed), seed, Version::CURRENT)) {
        for (promise, example) in findings.broken {
            let (count, _first_example) = broken.entry(promise).or_insert((0, example));
            *count += 1;
        }
        for loss in findings.losses {
            *losses.entry(loss).or_insert(0) += 1;
        }
    }

    println!("losses in {cases} cases: {losses:?}");
    assert!(broken.is_empty(), "the number of cases that break each promise, and the first one: {broken:#?}");
    assert_eq!(Vec::from_iter(losses.into_keys()), Loss::ALL);
}

//! The assertions of the Antithesis SDK judge tests and clusters, without any flag.

use crate::tools::{command, needs_go};
use raftbox_test_support::in_checkout;

const VIOLATION: &str =
    "violates the assertion \"the balance covers each payment\" at bank_test.go:11, with balance = 2";
const WARNING: &str = "warning: the assertion \"a payment is large\" (sometimes) was never true";

#[test]
fn a_false_assertion_fails_a_test_and_a_cluster() {
    needs_go();
    let (module, folder) = (in_checkout("tests/programs/assertions"), tempfile::tempdir().unwrap());
    let file = folder.path().join("c.toml");
    for (test, wanted, expected) in [("TestOverdrawn", VIOLATION, 1), ("TestCovered", WARNING, 0)] {
        let cluster =
            format!("nodes = 1\nfor = '1s'\nprogram = {{ go_test = {module:?}, args = ['-test.run={test}'] }}");
        std::fs::write(&file, cluster).unwrap();
        for words in [
            &["go", "test", &format!("-C={}", module.display()), "-run", test][..],
            &["cluster", file.to_str().unwrap()],
        ] {
            let (said, code) = command(&[words, &["--seeds=0..2"]].concat());
            assert!(code == expected && said.contains(wanted), "{said}");
            assert!(!said.contains("antithesis_") && !said.contains("is made"), "{said}");
        }
    }
}

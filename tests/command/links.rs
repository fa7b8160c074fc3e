//! The links that `run --share` prints, and the results of opening them.

use crate::builds::rebuilt;
use raftbox_test_support::folder::Folder;
use serde_json::Value;

#[test]
fn a_link_is_printed_only_if_it_can_be_opened() {
    let folder = Folder::new();
    let share = |steps: usize| {
        let step = format!(
            "[[step]]\nat = '1ms'\ndo = 'request'\nclient = 'C1'\nask = 'put'\nkey = 'x'\nvalue = '{:1000}'\n",
            1
        );
        folder.write("a.toml", format!("profile = 'scripted'\nfor = '2ms'\n{}", step.repeat(steps)));
        folder.command("run @a.toml --share --quiet")
    };
    let (said, code) = share(200);
    assert!(code == 2 && said.contains("the maximum is 262144"), "{said}");
    let (said, _) = share(180);
    let link = said.split_whitespace().max_by_key(|word| word.len()).unwrap();
    assert!(
        folder.command(&format!("run --link {link} --quiet")).0.contains("✓ this is the run that the link was made of")
    );
}

#[test]
fn the_result_of_a_link_is_a_failure_if_its_run_differs() {
    let folder = Folder::new();
    folder.write("other.wasm", rebuilt());
    let json = |line: &str| {
        let (said, code) = folder.command(&format!("{line} --format json"));
        (serde_json::from_str::<Value>(&said).unwrap_or_else(|_| panic!("{said}")), code)
    };
    let link = json("run calm --for 1s --share").0["link"].as_str().unwrap().to_owned();
    for (guest, result, wanted) in [("", "pass", 0), (" --guest @other.wasm", "failure", 1)] {
        let (said, code) = json(&format!("run --link {link}{guest}"));
        assert_eq!((&said["result"], &said["ok"], code), (&result.into(), &(wanted == 0).into(), wanted));
    }
}

//! Tests which variables of the shell and which private files a Go server and a Go test get, and what their saved files
//! contain. `tests/command/private.rs` has the rules for files in detail.

use crate::tools::{needs_go, output, raftbox_in};
use std::fs;
use std::path::Path;

const VALUE: &str = "made-up-variable";
const CONTENT: &str = "made-up-file";

const SERVER: &str = r#"package main

import ("os"; "time")

func show() {
	text, _ := os.ReadFile("local.conf")
	println("has", os.Getenv("PRIVATE_TOKEN"), string(text))
}

func main() { show(); time.Sleep(time.Hour) }
"#;
const TEST: &str = "package main\n\nimport \"testing\"\n\nfunc TestShow(t *testing.T) { show() }\n";

/// Returns whether a pack has the value of the variable, and the content of the file.
fn secrets_in(pack: &Path) -> [bool; 2] {
    let bytes = fs::read(pack).unwrap();
    let compressed = bytes.splitn(2, |byte| *byte == b'\n').nth(1).unwrap();
    let unpacked = raftbox_scenario::gzip::unpack(compressed, 1 << 28).unwrap();
    let text = String::from_utf8_lossy(&unpacked);
    [VALUE, CONTENT].map(|secret| text.contains(secret))
}

#[test]
fn a_server_gets_only_what_its_file_names_and_a_test_inherits_without_saving() {
    needs_go();
    let project = tempfile::tempdir().unwrap();
    let folder = project.path();
    let cluster = "nodes = 1\nfor = '1s'\n[program]\ngo = '.'\n";
    let named = format!("{cluster}pass_env = ['PRIVATE_TOKEN']\nfiles = {{ '/src/local.conf' = 'local.conf' }}\n");
    for (name, text) in [
        ("go.mod", "module private\n\ngo 1.24\n"),
        ("main.go", SERVER),
        ("main_test.go", TEST),
        (".gitignore", "local.conf\n*.pack\n"),
        ("local.conf", CONTENT),
        ("plain.toml", cluster),
        ("named.toml", &named),
    ] {
        fs::write(folder.join(name), text).unwrap();
    }
    let run = |line: &str| output(raftbox_in(folder, line).env("PRIVATE_TOKEN", VALUE));
    let has_both = format!("has {VALUE} {CONTENT}");

    let (said, code) = run("run plain.toml --events");
    assert!(code == 0 && !said.contains("made-up") && said.contains("hidden or ignored /src/local.conf;"), "{said}");
    run("test plain.toml --pack plain.pack");
    assert_eq!(secrets_in(&folder.join("plain.pack")), [false, false]);

    run("test named.toml --pack named.pack");
    let (said, _) = output(&mut raftbox_in(folder, "run named.pack --events"));
    assert!(said.contains(&has_both) && !said.contains("hidden or ignored"), "{said}");

    let (said, code) = run("go test -v --seeds 0");
    assert!(code == 0 && said.contains(&has_both) && !said.contains("lacks"), "{said}");
    run("go test -v --pack tests.pack");
    assert_eq!(secrets_in(&folder.join("tests.pack")), [false, false]);

    let (said, _) = run("test tests.pack --seeds 0");
    assert!(said.contains(&format!("has {VALUE} \n")) && !said.contains("your shell lacks"), "{said}");
    let (said, _) = output(&mut raftbox_in(folder, "test tests.pack --seeds 0..2"));
    assert!(said.contains("your shell lacks: PRIVATE_TOKEN") && said.contains("/local.conf; if a test"), "{said}");
}

/// Fails only with a variable and two files. It also reads a variable and a file that do not matter.
const NEEDY_TEST: &str = r#"package needy

import ("os"; "testing")

func TestNeedy(t *testing.T) {
	os.Getenv("OTHER_TOKEN")
	os.ReadFile(".other")
	_, hidden := os.Stat(".env")
	_, ignored := os.ReadFile("local/a.conf")
	if os.Getenv("PRIVATE_TOKEN") != "" && hidden == nil && ignored == nil { t.Fatal("bug") }
}
"#;

#[test]
fn a_kept_test_has_no_result_without_the_private_inputs_that_its_failure_needs() {
    needs_go();
    let project = tempfile::tempdir().unwrap();
    let folder = project.path();
    fs::create_dir(folder.join("local")).unwrap();
    for (name, text) in [
        ("go.mod", "module needy\n\ngo 1.24\n"),
        ("needy_test.go", NEEDY_TEST),
        (".gitignore", "/local\n"),
        (".env", CONTENT),
        (".other", CONTENT),
        ("local/a.conf", CONTENT),
    ] {
        fs::write(folder.join(name), text).unwrap();
    }
    let run = |line: &str, token: &str| {
        output(raftbox_in(folder, line).env("PRIVATE_TOKEN", token).env("OTHER_TOKEN", VALUE))
    };

    assert_eq!(run("test --seeds 0", VALUE).1, 1);
    for (line, expected) in [("replay", 3), ("keep", 2)] {
        let (said, code) = run(line, "");
        assert!(code == expected && said.contains("PRIVATE_TOKEN") && !said.contains("OTHER_TOKEN"), "{said}");
    }

    assert_eq!(run("keep", VALUE).1, 0);
    let kept = fs::read_to_string(folder.join("raftbox-kept/TestNeedy.toml")).unwrap();
    let keys = "needs_env = [\"PRIVATE_TOKEN\"]\nneeds_files = [\"../.env\", \"../local/a.conf\"]\n";
    assert!(kept.contains(keys) && !kept.contains("made-up"), "{kept}");
    assert_eq!(run("test raftbox-kept", VALUE).1, 1);

    fs::remove_file(folder.join(".env")).unwrap();
    let (said, code) = run("test raftbox-kept", "");
    assert!(code == 3 && said.contains("PRIVATE_TOKEN") && said.contains(".env") && !said.contains("a.conf"), "{said}");

    // With all its inputs, a test without the bug passes.
    fs::write(folder.join(".env"), "").unwrap();
    fs::write(folder.join("needy_test.go"), NEEDY_TEST.replace("t.Fatal", "t.Log")).unwrap();
    let (said, code) = run("test raftbox-kept", VALUE);
    assert!(code == 0 && !said.contains("the failure needs"), "{said}");
}

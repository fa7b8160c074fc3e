//! Tests that the outputs for other people lack the values of `env`, `pass_env` and `headers`.

use raftbox_test_support::folder::Folder;
use raftbox_tools::files;
use raftbox_tools::masking::{Secrets, masked};

#[test]
fn the_parts_of_a_value_are_masked_in_each_encoding_but_its_keys_are_not() {
    for (value, text, expected) in [
        ("host=db password=hunter2", "password hunter2", "password *******"),
        ("Server=db;Password=a:b&c d;", "Password a:b&c d", "Password *******"),
        ("user=kv password='a b c d'", "password a b c d", "password *******"),
        ("host=db password=zq12", "password=zq12, zq12", "password=****, zq12"),
        ("session=abcdef; theme=dark", "session abcdef", "session ******"),
        ("abcdef,ghijkl", "ghijkl", "******"),
        ("c2VjcmV0cw==,YWJjZGU=", "YWJjZGU", "*******"),
        ("https://db/orders?token=abcdef&a=1", "orders abcdef", "orders ******"),
        ("https://db.internal/hooks/T0aB1cD2", "internal T0aB1cD2", "internal ********"),
        (
            r#"{"password": "a\"b cd","secret":"abcdef"}"#,
            "password a\"b cd secret abcdef",
            "password ****** secret ******",
        ),
        ("a<b&cd", r"a\u003cb\u0026cd", "****************"),
        ("a b+c!d", "a+b%2Bc%21d a%20b%2Bc%21d", "*********** *************"),
        ("postgres://kv:hunter%3F2@db", "postgres hunter?2", "postgres ********"),
        ("Basic a3Y6aHVudGVyMg==", "wrong: hunter2", "wrong: *******"),
    ] {
        let mut secrets = Secrets::default();
        secrets.add_variable("A", value);
        assert_eq!(secrets.masked_text(text), expected, "{value}");
    }
}

#[test]
fn a_shared_run_lacks_the_settings_that_a_variable_uses() {
    let folder = Folder::new();
    let settings = "node = { pin = 'zq12', mode = 'zq34' }\ndraw.code = ['zq56', 'zq78']\n";
    let program = "[program]\nwasm = 'server.wasm'\nargs = ['{mode}']\nenv = { PIN = '{pin}', CODE = 'a{code}' }";
    folder.write("c.toml", format!("nodes = 1\nfor = '1s'\n{settings}{program}"));
    let (said, code) = folder.command("run @c.toml --out @c.run");
    assert_eq!(code, 1, "{said}");

    let run = files::read_run(folder.path("c.run").as_ref()).unwrap();
    let secrets = Secrets::of(&run.header().plan.scenario);
    let shared = masked(run, &secrets).unwrap();
    let text = String::from_utf8_lossy(&shared.file.write()).into_owned();
    assert_eq!(["zq12", "zq34", "zq56", "zq78"].map(|value| text.contains(value)), [false, true, false, false]);
    assert!(shared.still_visible.is_empty());
}

#[test]
fn reports_mask_what_a_server_prints_but_the_terminal_and_the_commands_do_not() {
    let folder = Folder::new();
    // Cargo sets `CARGO_PKG_NAME` for each test.
    folder.server(&["panic: planted hunter2 raftbox-tests\n"]);
    let program = "[program]\nwasm = 'server.wasm'\nenv.DSN = 'password=hunter2'\npass_env = ['CARGO_PKG_NAME']";
    folder.write("c.toml", format!("nodes = 1\nfor = '1s'\n{program}"));
    let is_masked = |text: &str| text.contains("planted") && !text.contains("hunter2") && !text.contains("-tests");

    for (line, outputs) in [
        ("test @c.toml --seeds 0..2 --artifacts @ci", &["ci/junit.xml", "ci/failure.md", "ci/failure.svg"][..]),
        ("cluster @c.toml --seeds 0..2 --junit @a.xml --report @a.md", &["a.xml", "a.md", "a.svg"]),
        ("run @c.toml --report @b.md --out @b.run", &["b.md", "b.svg"]),
        ("replay @b.run --report @c.md", &["c.md", "c.svg"]),
    ] {
        let (said, code) = folder.command(line);
        assert!(code == 1 && said.contains("hunter2"), "{line}: {said}");
        for name in outputs {
            assert!(is_masked(&folder.read(name)), "{name}: {}", folder.read(name));
        }
    }

    // This name is also the secret, and the command needs it.
    folder.write("hunter2.toml", folder.read("c.toml"));
    let (said, _) = folder.command("test @hunter2.toml --seeds 0..2 --annotate --junit @d.xml --report @d.md");
    let annotation = said.lines().find(|line| line.starts_with("::error")).unwrap();
    for text in [annotation, &folder.read("d.xml"), &folder.read("d.md")] {
        assert!(text.contains("hunter2.toml --seeds") && !text.contains("planted hunter2"), "{text}");
    }
}

#[test]
fn a_ledger_masks_the_failures_and_the_excused_exits_that_it_quotes() {
    for (line, keys, expected_code) in [("panic: wrong hunter2", "", 1), ("wrong hunter2", "exits = ['wrong']", 0)] {
        let folder = Folder::new();
        folder.server_with_codes(&[&format!("{line}, planted\n")], |_| 2);
        let program = format!("[program]\nwasm = 'server.wasm'\nenv.PASSWORD = 'hunter2'\n{keys}");
        folder.write("c.toml", format!("nodes = 1\nfor = '1s'\n{program}"));

        let (said, code) = folder.command("test @c.toml --seeds 0..2 --ledger @a.jsonl");
        assert!(code == expected_code && said.contains("hunter2"), "{said}");
        let (merged, code) = folder.command("merge @a.jsonl");
        assert_eq!(code, expected_code, "{merged}");
        for text in [folder.read("a.jsonl"), merged] {
            assert!(text.contains("wrong *******, planted") && !text.contains("hunter"), "{text}");
        }
    }
}

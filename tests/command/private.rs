//! Tests that the programs of a cluster get only the variables and the private files that their cluster file names.
//!
//! A file is *private* if it is hidden, or if a `.gitignore` of the project lists it. In a command line and its output,
//! `@` stands for the test's temporary folder.

use raftbox_scenario::gzip;
use raftbox_test_support::command::{brief_streams, environment};
use raftbox_test_support::folder::Folder;
use raftbox_test_support::wasi::{module, module_with, with_file};
use std::fs;

/// A variable that cargo sets for each test, and its value.
const SHELL_VARIABLE: &str = "CARGO_PKG_NAME=raftbox-tests";
/// The content of each private file.
const SECRET: &str = "made-up-secret\n";
const WARNING: &str = "warning: programs do not see the hidden or ignored ";

/// Prints the first bytes of the file `$fd`.
const PRINT_FILE: &str = "(i32.store (i32.const 0) (i32.const 300)) (i32.store (i32.const 4) (i32.const 50))
    (drop (call $read (local.get $fd) (i32.const 0) (i32.const 1) (i32.const 8)))
    (call $print (i32.const 300) (i32.load (i32.const 8)))";

/// Returns a program that prints its environment.
fn prints_variables() -> Vec<u8> {
    let imports = r#"
        (import "wasi_snapshot_preview1" "environ_sizes_get" (func $sizes (param i32 i32) (result i32)))
        (import "wasi_snapshot_preview1" "environ_get" (func $environ (param i32 i32) (result i32)))"#;
    let start = r#"(data (i32.const 300) "\0a") (func (export "_start")
        (drop (call $sizes (i32.const 16) (i32.const 20)))
        (drop (call $environ (i32.const 1024) (i32.const 4096)))
        (call $print (i32.const 4096) (i32.load (i32.const 20)))
        (call $print (i32.const 300) (i32.const 1))
        (call $sleep (i64.const 3600000000000)))"#;
    module_with(imports, start)
}

#[test]
fn a_program_gets_a_variable_of_the_shell_only_if_its_table_names_it() {
    let folder = Folder::new();
    folder.write("server.wasm", prints_variables());
    let run = |keys: &str| {
        folder.write("c.toml", format!("nodes = 2\nfor = '1s'\n[program]\nwasm = 'server.wasm'\n{keys}"));
        folder.command("run @c.toml --events")
    };
    assert!(!run("").0.contains(SHELL_VARIABLE));

    let (said, code) = run("pass_env = ['CARGO_PKG_NAME', 'NOT_SET']\nenv = { CARGO_PKG_NAME = 'a', NOT_SET = 'b' }");
    assert!(code == 0 && said.contains(SHELL_VARIABLE) && said.contains("NOT_SET=b"), "{said}");

    // Another table takes the key over, unless it has its own value.
    let other = "pass_env = ['CARGO_PKG_NAME']\n[[program.other]]\nnodes = ['S1', 'S2']\n";
    assert!(run(other).0.contains(SHELL_VARIABLE));
    assert!(!run(&format!("{other}env.CARGO_PKG_NAME = 'own'")).0.contains(SHELL_VARIABLE));

    for (keys, why) in [
        ("pass_env = ['NOT_SET']", "`pass_env` names NOT_SET, but your shell has no such variable"),
        ("pass_env = ['AWS_*']", "expected a whole name"),
        ("[client]\nprotocol = 'http'\npass_env = ['A']", "only a program of your own has `pass_env`"),
    ] {
        let (said, code) = run(keys);
        assert!(code == 2 && said.contains(why), "{keys}: {said}");
    }
}

/// Creates a project with private files of each kind, and with `conf/app.toml`, which is not private.
fn project() -> Folder {
    let folder = Folder::new();
    for name in ["conf", "certs", "deploy", "build"] {
        fs::create_dir(folder.path(name)).unwrap();
    }
    folder.write(".gitignore", "*.key\n/certs/\n/build/\n");
    for name in [".env", "conf/a.key", "certs/a.key", "certs/.old", "deploy/b.key", "build/c.txt"] {
        folder.write(name, SECRET);
    }
    folder.write("conf/app.toml", "public\n");
    folder
}

/// Writes `c.toml` with these further keys. Its server prints a file, and fails if it cannot open it.
fn write_reader(folder: &Folder, path: &str, keys: &str) {
    folder.write(
        "server.wasm",
        module(&with_file(path, 0, &format!("{PRINT_FILE} (call $sleep (i64.const 9000000000))"))),
    );
    folder.write("c.toml", format!("nodes = 1\nfor = '1s'\n[program]\nwasm = 'server.wasm'\n{keys}"));
}

/// Returns the decompressed content of a pack.
fn unpacked(folder: &Folder, name: &str) -> String {
    let pack = fs::read(folder.path(name)).unwrap();
    let compressed = pack.splitn(2, |byte| *byte == b'\n').nth(1).unwrap();
    String::from_utf8_lossy(&gzip::unpack(compressed, 1 << 20).unwrap()).into_owned()
}

#[test]
fn a_private_file_reaches_no_program_and_no_pack_and_the_result_names_it() {
    let folder = project();
    for (path, withheld) in [(".env", "/.env"), ("conf/a.key", "/conf/a.key"), ("certs/a.key", "/certs")] {
        write_reader(&folder, path, "");
        assert_eq!(folder.command("test @c.toml --pack @c.pack").1, 0);
        let pack = unpacked(&folder, "c.pack");
        assert!(pack.contains("public") && !pack.contains(SECRET));

        for line in ["run @c.toml --events --out @c.run", "replay @c.run", "test @c.toml", "test @c.pack --seeds 0..2"]
        {
            let (said, code) = folder.command(line);
            assert!(code == 1 && said.contains(&format!("{WARNING}{withheld};")), "{line}: {said}");
            assert!(!said.contains(SECRET), "{line}: {said}");
        }
    }

    let (brief, ..) = brief_streams(&environment(), &["test", &folder.path("c.toml")]);
    assert!(brief.contains(WARNING), "{brief}");
}

#[test]
fn other_files_and_new_files_with_a_private_name_raise_no_warning() {
    let folder = project();
    write_reader(&folder, "conf/app.toml", "");
    let (said, code) = folder.command("run @c.toml --events");
    assert!(code == 0 && said.contains("public") && !said.contains(WARNING), "{said}");

    write_reader(&folder, "missing.key", "");
    assert!(!folder.command("run @c.toml").0.contains(WARNING));

    // 1 is `O_CREAT`, which alone would show the old content. 4 is `O_EXCL`, and 8 is `O_TRUNC`.
    for (flags, warns) in [(1 | 4, false), (1 | 8, false), (1, true)] {
        folder.write("server.wasm", module(&with_file(".env", flags, "(call $sleep (i64.const 9000000000))")));
        let (said, code) = folder.command("run @c.toml");
        assert_eq!((code, said.contains(WARNING)), (0, warns), "{flags}: {said}");
    }
}

#[test]
fn a_cluster_file_can_name_a_private_file_or_folder() {
    let folder = project();
    for (path, files, is_seen) in [
        (".env", "'/.env' = '.env'", true),
        ("conf/a.key", "'/conf/a.key' = 'conf/a.key'", true),
        ("tls/a.key", "'/tls' = 'certs'", true),
        // A folder does not name the private files in it.
        ("tls/.old", "'/tls' = 'certs'", false),
        ("app/conf/a.key", "'/app' = '.'", false),
    ] {
        write_reader(&folder, path, &format!("files = {{ {files} }}"));
        folder.command("test @c.toml --pack @c.pack");
        for line in ["run @c.toml --events", "run @c.pack --events"] {
            let (said, _) = folder.command(line);
            assert_eq!((said.contains(SECRET), said.contains(WARNING)), (is_seen, !is_seen), "{files}: {line}: {said}");
        }
    }
}

#[test]
fn the_place_of_the_cluster_file_and_of_the_module_opens_no_private_file() {
    let folder = project();
    for (module_path, path) in [("server.wasm", "b.key"), ("../server.wasm", "b.key"), ("../build/a.wasm", "c.txt")] {
        folder.write(&format!("deploy/{module_path}"), module(&with_file(path, 0, PRINT_FILE)));
        folder.write("deploy/c.toml", format!("nodes = 1\nprogram.wasm = '{module_path}'"));
        folder.command("test @deploy/c.toml --pack @c.pack");
        assert!(!unpacked(&folder, "c.pack").contains(SECRET), "{module_path}");
        for line in ["run @deploy/c.toml", "run @c.pack"] {
            let (said, _) = folder.command(line);
            assert!(said.contains(&format!("{WARNING}/{path};")), "{module_path}: {line}: {said}");
        }
    }
}

#[test]
#[cfg(unix)]
fn a_symbolic_link_opens_no_private_file() {
    let folder = project();
    std::os::unix::fs::symlink(".env", folder.path("settings")).unwrap();
    write_reader(&folder, "settings", "");
    fs::copy(folder.path("server.wasm"), folder.path("deploy/server.wasm")).unwrap();
    folder.write("beside.toml", "nodes = 1\nprogram.wasm = 'deploy/server.wasm'");
    for file in ["c.toml", "beside.toml"] {
        let (said, _) = folder.command(&format!("run @{file} --events"));
        assert!(said.contains(WARNING) && !said.contains(SECRET), "{file}: {said}");
        folder.command(&format!("test @{file} --pack @c.pack"));
        assert!(!unpacked(&folder, "c.pack").contains(SECRET), "{file}");
    }
}

#[test]
fn a_listing_that_lacks_an_ignored_file_warns_but_passes() {
    let folder = project();
    let import =
        r#"(import "wasi_snapshot_preview1" "fd_readdir" (func $list (param i32 i32 i32 i64 i32) (result i32)))"#;
    let lists = "(drop (call $list (local.get $fd) (i32.const 4096) (i32.const 4096) (i64.const 0) (i32.const 8)))
        (call $sleep (i64.const 9000000000))";
    write_reader(&folder, "conf", "");
    // 2 is `O_DIRECTORY`.
    folder.write("server.wasm", module_with(import, &with_file("conf", 2, lists)));
    let (said, code) = folder.command("test @c.toml --seeds 0..2");
    assert!(code == 0 && said.contains(&format!("{WARNING}/conf/a.key;")), "{said}");

    fs::rename(folder.path("conf/a.key"), folder.path("conf/.gitkeep")).unwrap();
    let (said, code) = folder.command("test @c.toml --seeds 0..2");
    assert!(code == 0 && !said.contains(WARNING), "{said}");
}

#[test]
fn a_test_sees_a_private_file_but_has_no_result_if_it_fails_without_it_in_a_pack() {
    let folder = project();
    folder.write("t.wasm", module(&with_file("conf/a.key", 0, PRINT_FILE)));
    let (said, code) = folder.command("test @t.wasm --dir @ --seeds 0");
    assert!(code == 0 && said.contains(SECRET), "{said}");

    assert_eq!(folder.command("test @t.wasm --dir @ --pack @t.pack").1, 0);
    assert!(!unpacked(&folder, "t.pack").contains(SECRET));
    for seeds in ["0", "0..2"] {
        let (said, code) = folder.command(&format!("test @t.pack --seeds {seeds}"));
        assert!(code == 3 && said.contains("the pack lacks the hidden or ignored /conf/a.key"), "{said}");
    }

    // A failure that needs no such file stays one.
    folder.write("t.wasm", module(&with_file("conf/missing", 0, PRINT_FILE)));
    folder.command("test @t.wasm --dir @ --pack @t.pack");
    assert_eq!(folder.command("test @t.pack --seeds 0..2").1, 1);
}

#[test]
#[cfg(unix)]
fn a_repetition_names_the_private_file_that_it_lacks() {
    // Other tests have the same current folder, so the last failure needs a cache of its own.
    let (folder, outputs) = (project(), Folder::new());
    let environment = raftbox::cli::Environment { cache: Some(outputs.path("cache").into()), ..environment() };
    let run = |line: &str| {
        let line = line.replace('@', &folder.path("")).replace('%', &outputs.path(""));
        let (out, err, code) = brief_streams(&environment, &Vec::from_iter(line.split(' ')));
        (out + &err, code)
    };
    // The script gets a `raftbox` that ends with this code.
    let run_script = |code: u8| {
        let script = format!("raftbox() {{ return {code}; }}\n{}", outputs.read("needs/repeat.sh"));
        let output = std::process::Command::new("sh").args(["-c", &script]).output().unwrap();
        (String::from_utf8(output.stderr).unwrap(), output.status.code().unwrap())
    };

    // This failure reads the file, but does not need it.
    let reader = with_file("conf/a.key", 0, "unreachable");
    folder.write("t.wasm", module(&reader.replace("(call $exit (local.get $errno))", "unreachable")));
    assert_eq!(run("test @t.wasm --dir @ --seeds 0 --artifacts %plain").1, 1);
    assert_eq!(outputs.read("plain/repeat.sh").lines().count(), 3);

    folder.write("t.wasm", module(&reader.replace("(call $exit (local.get $errno))", "(return)")));
    assert_eq!(run("test @t.wasm --dir @ --seeds 0 --artifacts %needs").1, 1);
    assert!(!outputs.read("needs/repeat.sh").contains(SECRET.trim()));
    assert_eq!(run_script(0), (String::new(), 0));
    let (said, code) = run("replay");
    assert!(code == 1 && !said.contains("the failure needs"), "{said}");

    fs::remove_file(folder.path("conf/a.key")).unwrap();
    let names_file = |said: &str| said.contains("conf/a.key, which does not exist here");
    let (said, code) = run("replay");
    assert!(code == 3 && names_file(&said) && !said.contains("Changed code"), "{said}");
    for (code_of_command, expected) in [(0, 3), (1, 1)] {
        let (said, code) = run_script(code_of_command);
        assert!(code == expected && names_file(&said), "{said}");
    }
}

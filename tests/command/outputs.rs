//! Tests that no flag loses a file of the user, and that a file which cannot be written is refused before the search.

use raftbox_test_support::command::environment;
use raftbox_test_support::folder::Folder;
use std::{fs, io};

const SEARCH: &str = "cluster @servers.toml --seeds 0..2 --jobs 1";

/// Flags of a search, each with a name for its file, and a file of that format from another program.
const FLAGS: [(&str, &str, &str); 16] = [
    ("--junit", "pom.xml", "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<project/>\n"),
    ("--junit", "go.xml", "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuites name=\"go test\"/>\n"),
    ("--cover", "a.info", "TN:\nSF:a.rs\nDA:1,7\nend_of_record\n"),
    ("--cover", "a.out", "mode: set\nkv/a.go:3.14,5.2 1 1\n"),
    ("--shrink", "a.toml", "# It violates my expectations\nnodes = 3\n"),
    ("--harm", "b.toml", "# It violates my expectations\nnodes = 3\n"),
    ("--ledger", "a.jsonl", "{\"run\":\"morning\",\"km\":5}"),
    ("--out", "a.run", "#!/bin/sh\n"),
    ("--pack", "a.pack", "PACK"),
    ("--history", "a.edn", "{:process 0, :type :invoke, :f :read}\n"),
    ("--history", "b.edn", "{:index 0, :time 12, :process 0, :type :invoke, :f :read}\n"),
    ("--html", "a.html", "<!doctype html>\n<p>mine\n"),
    ("--perfetto", "a.json", "{\"traceEvents\":[]}"),
    ("--report", "a.md", "# Notes\n"),
    ("--data", "a.csv", "a,b\n1,2\n"),
    ("--plot", "plot.svg", "<svg xmlns=\"http://www.w3.org/2000/svg\"/>"),
];

#[test]
fn no_flag_replaces_a_file_of_another_program() {
    let folder = Folder::new();
    for (flag, name, text) in FLAGS {
        folder.write(name, text);
        let (said, code) = folder.command(&format!("{SEARCH} {flag} @{name}"));
        assert!(code == 2 && said.contains(&format!("{flag} @{name}")) && !said.contains("FAIL"), "{flag}: {said}");
        assert_eq!(folder.read(name), text, "{flag}");
    }
}

#[test]
fn a_missing_folder_is_refused_before_the_first_seed() {
    let folder = Folder::new();
    for (flag, name, _) in FLAGS.into_iter().chain([("--save-files", "files", "")]) {
        let (said, code) = folder.command(&format!("{SEARCH} {flag} @servers.toml/{name}"));
        assert!(code == 2 && said.starts_with(&format!("error: {flag} @servers.toml/{name}")), "{flag}: {said}");
    }
}

#[test]
fn a_file_of_raftbox_is_replaced_unless_it_was_edited() {
    let folder = Folder::new();
    let line = format!("{SEARCH} --junit @a.xml --shrink @small.toml");
    for _ in 0..2 {
        let (said, code) = folder.command(&line);
        assert_eq!(code, 1, "{said}");
    }

    let edited = folder.read("small.toml").replace("nodes = 1", "nodes = 2");
    folder.write("small.toml", &edited);
    let (said, code) = folder.command(&line);
    assert!(code == 2 && said.contains("--shrink @small.toml: this file was changed"), "{said}");
    assert_eq!(folder.read("small.toml"), edited);
}

#[test]
#[cfg(unix)]
fn new_run_files_and_packs_are_private_and_a_replaced_file_keeps_its_mode() {
    use std::os::unix::fs::PermissionsExt as _;

    let folder = Folder::new();
    let mode = |name: &str| fs::metadata(folder.path(name)).unwrap().permissions().mode() & 0o777;
    let names = ["a.run", "a.pack", "a.xml"];
    let write_all = || {
        assert_eq!(folder.command(&format!("{SEARCH} --out @a.run --junit @a.xml")).1, 1);
        assert_eq!(folder.command("cluster @servers.toml --pack @a.pack").1, 0);
    };

    write_all();
    assert_eq!(names.map(mode), [0o600, 0o600, mode("servers.toml")]);

    let chosen = [0o640, 0o666, 0o600];
    for (name, mode) in names.into_iter().zip(chosen) {
        fs::set_permissions(folder.path(name), fs::Permissions::from_mode(mode)).unwrap();
    }
    write_all();
    assert_eq!(names.map(mode), chosen);
}

/// An output that creates a file when the command first prints something.
struct CreatesFile(Option<String>);

impl io::Write for CreatesFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.take().map_or(Ok(()), |file| fs::write(file, "mine")).map(|()| bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[test]
fn no_flag_replaces_a_file_that_appears_during_the_search() {
    let folder = Folder::new();
    for flag in ["--junit", "--out", "--history", "--perfetto", "--data", "--plot"] {
        let [cluster, file] = ["servers.toml", &format!("{}.csv", &flag[2..])].map(|name| folder.path(name));
        let args = ["raftbox", "--verbose", "cluster", &cluster, "--seeds", "0..2", "--jobs", "1", flag, &file];
        let mut errors = Vec::new();
        raftbox::cli::main_with(args, &environment(), &mut CreatesFile(Some(file.clone())), &mut errors);
        assert!(String::from_utf8_lossy(&errors).contains("this file exists"), "{flag}");
        assert_eq!(fs::read_to_string(file).unwrap(), "mine", "{flag}");
    }
}

#[test]
fn no_flag_names_a_file_of_the_artifacts() {
    let folder = Folder::new();
    let run = |flag: &str| folder.command(&format!("test @servers.toml --seeds 0 --artifacts @art {flag}"));
    for flag in ["--ledger @art/junit.xml", "--out @art/failure.run", "--junit @art/./repeat.sh"] {
        let (said, code) = run(flag);
        assert!(code == 2 && said.contains("would both write"), "{flag}: {said}");
    }
    let (said, code) = run("--junit @art/junit.xml --ledger @art/ledger");
    assert_eq!(code, 1, "{said}");
}

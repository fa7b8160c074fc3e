//! A temporary folder for tests that run the same `raftbox` command on both kinds of input: a scenario of built-in Raft
//! nodes (guests), and a cluster of server programs.

use crate::command::command;
use crate::wasi::module;
use std::fs;
use tempfile::TempDir;

/// Raft nodes that never elect a leader in time.
const GUESTS: &str = "nodes = 3\nfor = '1s'\nsettle = '1s'\nnode = { election_min = '5s', election_max = '6s' }\n";
/// Servers that run `server.wasm`.
const SERVERS: &str = "nodes = 3\nfor = '1s'\nprogram.wasm = 'server.wasm'\nprogram.exits = [0]\n";
const CRASHES: &str = "faults.crash = { every = '400ms', lasts = '10ms' }\n";

/// Has `guests.toml`, `servers.toml` and `server.wasm`. Each seed of each fails.
pub struct Folder(TempDir);

impl Default for Folder {
    fn default() -> Self {
        Self::new()
    }
}

impl Folder {
    /// Creates the folder with these files.
    pub fn new() -> Self {
        let folder = Self(tempfile::tempdir().unwrap());
        folder.write("guests.toml", format!("{GUESTS}{CRASHES}"));
        folder.write("servers.toml", format!("{SERVERS}{CRASHES}"));

        // The server prints a valid history of a write and a read, and then panics.
        let entry = |kind, f| format!("{{\"process\":0,\"type\":\"{kind}\",\"f\":\"{f}\",\"value\":1}}\n");
        let history = ["write", "read"].map(|f| entry("invoke", f) + &entry("ok", f)).concat();
        folder.server(&[&format!("{history}panic: planted\n")]);
        folder
    }

    /// Writes `server.wasm`. It prints a random one of these texts, and then exits with code 2 unless the text is
    /// empty.
    pub fn server(&self, texts: &[&str]) {
        self.server_with_codes(texts, |text| if text.is_empty() { 0 } else { 2 });
    }

    /// Like [`Self::server`], with an exit code for each text.
    pub fn server_with_codes(&self, texts: &[&str], code_of: fn(&str) -> u8) {
        // Each text gets a data segment, and a branch that prints it.
        let case = |(index, text): (usize, &&str)| {
            let address = 4096 * (index + 1);
            let len = text.len();
            let code = code_of(text);
            let is_chosen = format!("(i32.eq (local.get $case) (i32.const {index}))");
            let print_and_exit =
                format!("(call $print (i32.const {address}) (i32.const {len})) (call $exit (i32.const {code}))");
            (format!("(data (i32.const {address}) {text:?})"), format!("(if {is_chosen} (then {print_and_exit}))"))
        };
        let (data, cases): (String, String) = texts.iter().enumerate().map(case).unzip();
        let start = format!(
            r#"(func (export "_start") (local $case i32) (drop (call $random (i32.const 16) (i32.const 1)))
                (local.set $case (i32.rem_u (i32.load8_u (i32.const 16)) (i32.const {}))) {cases})"#,
            texts.len()
        );
        self.write("server.wasm", module(&(data + &start)));
    }

    /// Returns the path of a file in it.
    pub fn path(&self, name: &str) -> String {
        format!("{}/{name}", self.0.path().display())
    }

    /// Writes a file.
    pub fn write(&self, name: &str, content: impl AsRef<[u8]>) {
        fs::write(self.path(name), content).unwrap();
    }

    /// Reads a file.
    pub fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap_or_else(|error| panic!("{name}: {error}"))
    }

    /// Runs a command, in which `@` stands for this folder. The output has `@` too.
    pub fn command(&self, line: &str) -> (String, u8) {
        let words: Vec<String> = line.split(' ').map(|word| word.replace('@', &self.path(""))).collect();
        let (output, code) = command(&words.iter().map(String::as_str).collect::<Vec<_>>());
        (output.replace(&self.path(""), "@"), code)
    }

    /// Runs a command that prints lines of JSON, and returns the last one.
    pub fn json(&self, line: &str) -> serde_json::Value {
        let (output, _) = self.command(&format!("{line} --format json"));
        let last = output.lines().rfind(|line| line.starts_with('{')).unwrap_or_default();
        serde_json::from_str(last).unwrap_or_else(|error| panic!("{line}: {error}: {output}"))
    }
}

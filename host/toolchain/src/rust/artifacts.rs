//! Turns the JSON messages of a finished `cargo build` or `cargo test --no-run` into programs that raftbox can run.
//!
//! Each program is *lowered*: rewritten so that raftbox's scheduler controls its threads. A test program also gets the
//! variables that cargo would give it, and a list of the tests that plain cargo would run but raftbox cannot.

use super::command::{run, select_flags};
use super::variables::{self, Variables};
use super::{Cargo, native, sources};
use crate::build_notes::{self, BuildNote};
use crate::census::{LeftOut, Reason};
use crate::patches::{TAP_FEATURE, lost_features_file};
use crate::wrapper::{PRINT_VARIABLES_FLAG, TARGET};
use raftbox_programs::{ProgramError, Workspace};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

/// The flags that select targets of a package. `=` marks a flag with a value.
const TARGET_FLAGS: [&str; 10] = [
    "--lib",
    "--bin=",
    "--bins",
    "--example=",
    "--examples",
    "--test=",
    "--tests",
    "--bench=",
    "--benches",
    "--all-targets",
];

/// A program that cargo has built.
#[derive(Debug)]
pub struct Artifact {
    /// The name of its target in cargo.
    pub name: String,
    /// Its main source file, relative to the workspace.
    pub source: PathBuf,
    /// The folder of its package.
    pub package: PathBuf,
    /// The WebAssembly module. It is empty if raftbox can run no test of this target.
    pub module: Vec<u8>,
    /// The tests that plain cargo would run, and that this program lacks. An entry with [`Reason::Cfg`] is only a
    /// guess: the program may have that test after all.
    pub left_out: LeftOut,
    /// The environment variables that cargo gives it, if it is a test.
    pub(super) cargo_variables: Variables,
}

impl Cargo {
    /// Returns the programs or the tests in the messages of a build, sorted by their source files.
    pub(super) fn collect_artifacts(&self, messages: &[Value], for_tests: bool) -> Result<Vec<Artifact>, ProgramError> {
        let workspace = self.workspace_of(messages);
        let notes_on_c_code = native::notes_on_c_code(messages, self.zig.as_ref());
        let notes = [&self.notes[..], &self.lost_features_of_crates(messages)].concat();
        let host_cfg = if for_tests { Some(self.query_host_cfg()?) } else { None };

        let targets = self.select_targets(messages, for_tests);
        let mut variables_by_file =
            if for_tests && !targets.is_empty() { self.query_test_variables()? } else { BTreeMap::new() };

        let mut artifacts = Vec::new();
        for message in targets {
            let name = string_field(message, "/target/name");
            let source = Path::new(string_field(message, "/target/src_path"));
            let manifest = Path::new(string_field(message, "/manifest_path"));
            let file = string_field(message, "/executable");
            let left_out = match &host_cfg {
                Some(host_cfg) => self.find_left_out_tests(message, source, host_cfg),
                None => Vec::new(),
            };

            let mut module = Vec::new();
            if file.ends_with(".wasm") {
                module = read_lowered(Path::new(file), &workspace)?;
                native::warn_of_missing_functions(&module, name);
                for summary in &notes_on_c_code {
                    build_notes::store(summary, &mut module);
                }
                for note in &notes {
                    note.store_in(&mut module);
                }
                if for_tests && !variables_by_file.contains_key(file) {
                    return Err(ProgramError(format!("cargo does not start {file} with raftbox's runner")));
                }
            }

            artifacts.push(Artifact {
                name: name.into(),
                source: source.strip_prefix(&self.workspace).unwrap_or(source).into(),
                package: manifest.parent().unwrap_or(&self.workspace).into(),
                module,
                left_out,
                cargo_variables: variables_by_file.remove(file).unwrap_or_default(),
            });
        }
        artifacts.sort_by(|left, right| left.source.cmp(&right.source));
        Ok(artifacts)
    }

    /// Returns the user's own packages in the messages of a build.
    pub(super) fn workspace_of(&self, messages: &[Value]) -> Workspace {
        let packages = messages.iter().filter_map(local_package_name).collect();
        Workspace { folder: self.workspace.to_string_lossy().into(), packages }
    }

    /// Returns a note for each feature that raftbox's wrapper of rustc has left out of a crate, and warns of it.
    fn lost_features_of_crates(&self, messages: &[Value]) -> Vec<BuildNote> {
        // The order of cargo's messages varies from build to build, and the module must not.
        let ids = messages.iter().filter_map(|message| message["package_id"].as_str());
        let packages: BTreeSet<(&str, &str)> = ids.filter_map(native::package).collect();

        let mut notes = Vec::new();
        for (name, version) in packages {
            let features =
                fs::read_to_string(lost_features_file(&self.build_folder, name, version)).unwrap_or_default();
            for feature in features.lines() {
                let note = BuildNote::lost_feature(&format!("{name} {version}"), feature);
                // A *tap* makes a Raft library report what each node does. The wrapper has already warned of a missing
                // one.
                if feature != TAP_FEATURE {
                    eprintln!("warning: {}", note.warning);
                }
                notes.push(note);
            }
        }
        notes
    }

    /// Returns the messages about the targets that become artifacts.
    pub(super) fn select_targets<'a>(&self, messages: &'a [Value], for_tests: bool) -> Vec<&'a Value> {
        let is_program =
            |message: &&Value| message["executable"].is_string() && message["profile"]["test"] == for_tests;
        let mut targets: Vec<&Value> = messages.iter().filter(is_program).collect();

        // A library with `test = false` has no program, but can have doc tests, which must be reported as left out.
        if for_tests && self.selects_doc_tests() {
            for message in messages {
                let has_only_doc_tests = message["target"]["doctest"] == true && message["target"]["test"] == false;
                if has_only_doc_tests && targets.iter().any(|target| target["package_id"] == message["package_id"]) {
                    targets.push(message);
                }
            }
        }
        targets
    }

    /// Whether plain `cargo test` would run doc tests. It runs none if a flag selects targets.
    fn selects_doc_tests(&self) -> bool {
        select_flags(&self.flags, &TARGET_FLAGS).is_empty()
    }

    /// Searches the sources of a target for the tests that the user's machine would run, and that raftbox may lack.
    fn find_left_out_tests(&self, message: &Value, source: &Path, host_cfg: &str) -> LeftOut {
        let features = message["features"].as_array().into_iter().flatten().map(|name| format!("feature={name}"));
        let cfg = host_cfg.lines().map(str::to_owned).chain(features).collect();

        // The tests of a procedural macro are built for the user's machine, so raftbox runs none of them.
        let executable = string_field(message, "/executable");
        let reason = if executable.ends_with(".wasm") { None } else { Some(Reason::ProcMacro) };
        let mut left_out =
            sources::Crate { cfg, workspace: &self.workspace, reason }.find_possibly_missing_tests(source);

        let has_doc_tests = self.selects_doc_tests() && message["target"]["doctest"] == true;
        left_out.retain(|(reason, _)| match reason {
            Reason::Doc => has_doc_tests,
            _ => !executable.is_empty(),
        });
        left_out
    }

    /// Returns the `cfg` values of the user's machine, one on each line.
    fn query_host_cfg(&self) -> Result<String, ProgramError> {
        run(self.rust.command("rustc").arg("--print=cfg"))
    }

    /// Returns the variables that cargo gives each test program, by its path.
    ///
    /// It runs `cargo test` with raftbox's wrapper as the runner, which prints its environment and starts no test.
    fn query_test_variables(&self) -> Result<BTreeMap<String, Variables>, ProgramError> {
        let mut cargo = self.command("test");
        cargo.args(self.flags.iter().filter(|flag| *flag != "--no-run")).env("CARGO_TERM_QUIET", "true");
        if self.selects_doc_tests() {
            cargo.arg("--tests");
        }

        // The tests of procedural macros are for the user's machine, so that target needs the runner too.
        let runner = self.wrapper_path().to_string_lossy().into_owned();
        for target in [TARGET, self.host_triple()] {
            // Cargo splits the variable at spaces. The flag has no such limit, but conflicts with a runner that the
            // user has set as a string.
            if runner.contains(char::is_whitespace) {
                cargo.arg(format!("--config=target.'{target}'.runner={}", json!([runner, PRINT_VARIABLES_FLAG])));
            } else {
                let name = target.to_uppercase().replace(['-', '.'], "_");
                cargo.env(format!("CARGO_TARGET_{name}_RUNNER"), format!("{runner} {PRINT_VARIABLES_FLAG}"));
            }
        }
        Ok(variables::read(&run(&mut cargo)?, &cargo))
    }
}

/// Returns the string at a JSON pointer, or an empty one.
pub(super) fn string_field<'a>(message: &'a Value, pointer: &str) -> &'a str {
    message.pointer(pointer).and_then(Value::as_str).unwrap_or_default()
}

/// Returns `NAME-VERSION` for a message about a package that is no download.
fn local_package_name(message: &Value) -> Option<String> {
    let id = message["package_id"].as_str()?.strip_prefix("path+")?;
    let (name, version) = native::package(id)?;
    Some(format!("{name}-{version}"))
}

/// Reads a linked program, and lowers it. The result is cached in a file beside it.
fn read_lowered(file: &Path, workspace: &Workspace) -> Result<Vec<u8>, ProgramError> {
    let linked = fs::read(file)
        .map_err(|error| ProgramError(format!("{}: cannot read this program: {error}", file.display())))?;
    let hash_seed = xxhash_rust::xxh3::xxh3_64(format!("{workspace:?} {}", raftbox_programs::LOWERING).as_bytes());
    let inputs_hash = xxhash_rust::xxh3::xxh3_128_with_seed(&linked, hash_seed).to_le_bytes();

    // The hash comes last in the cache file, so an incomplete file has none.
    let cache_file = file.with_extension("lowered");
    if let Some(module) = fs::read(&cache_file).unwrap_or_default().strip_suffix(&inputs_hash) {
        return Ok(module.into());
    }

    let module = raftbox_programs::lower(&linked, workspace)?;
    drop(fs::write(cache_file, [&module, &inputs_hash[..]].concat()));
    Ok(module)
}

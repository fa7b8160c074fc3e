//! Builds the user's [adapter](crate::adapter) in Rust: a library with functions such as `read` and `write`, through
//! which raftbox's client calls the user's servers.
//!
//! Cargo builds the user's library. rustc then links it into a program with raftbox's `rust/adapter.rs`, which serves
//! the client's requests, and a generated `main`, which passes each request to its function. So the user's manifest and
//! lock file need no further package, and the program gets the same tokio as the library.

use super::command::run;
use super::tokens::{self, Token};
use super::{Artifact, Cargo, lock_folder, write_if_changed};
use crate::adapter::{Names, Operations};
use crate::wrapper::{FLAGS_FILE, LINK_FILE, TARGET};
use raftbox_programs::ProgramError;
use serde_json::Value;
use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

const SOURCE: &str = include_str!("../../rust/adapter.rs");

const NAMES: Names = Names {
    spell: str::to_owned,
    form: "`pub fn` or `pub async fn` at the top level of that file",
    signatures:
        "    pub async fn connect(address: &str) -> Result<C, E> // without it, the others get the address: &str
    pub async fn read(client: &mut C, key: &str) -> Result<Option<String>, E>
    pub async fn write(client: &mut C, key: &str, value: &str) -> Result<(), E>
    pub async fn cas(client: &mut C, key: &str, old: &str, value: &str) -> Result<bool, E>
    pub async fn delete(client: &mut C, key: &str) -> Result<(), E>
    pub fn rejected(error: &E) -> bool
    pub async fn write_many(client: &mut C, values: &[(&str, &str)]) -> Result<(), E>
    pub async fn read_many(client: &mut C, keys: &[&str]) -> Result<Vec<(String, String)>, E>
    pub async fn read_all(client: &mut C) -> Result<Vec<(String, String)>, E>
    pub async fn list_keys(client: &mut C) -> Result<Vec<String>, E>
    pub async fn transact(client: &mut C, keys: &[&str], values: &[(&str, &str)]) -> Result<Vec<(String, String)>, E>
    pub async fn subscribe(client: &mut C, key: &str, deliver: &dyn Fn(&str)) -> Result<(), E>
    pub async fn acquire(client: &mut C, key: &str, owner: &str) -> Result<bool, E> // also renew and release",
};

/// The start of `main` for a library with tokio. One more thread runs its tasks, sockets and timers.
const WITH_TOKIO: &str = "    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.expect(\"tokio starts\");
    let handle = runtime.handle().clone();
    thread::spawn(move || runtime.block_on(std::future::pending::<()>()));
    let enter = || handle.enter();";
const WITHOUT_TOKIO: &str = "    let enter = || ();";

/// A built adapter.
#[derive(Debug)]
pub struct Adapter {
    /// Its program.
    pub artifact: Artifact,
    /// Its optional operations.
    pub operations: Operations,
    /// The warnings about its functions.
    pub warnings: Vec<String>,
}

/// A public function at the root of the library.
#[derive(Debug, PartialEq, Eq)]
struct Function<'a> {
    name: &'a str,
    is_async: bool,
    /// Whether a parameter has the type `Duration`.
    takes_timeout: bool,
}

impl Cargo {
    /// Builds the adapter that is the library of the package in the folder of this `Cargo`.
    ///
    /// # Errors
    /// If there is no library, if it lacks a function, or if something does not compile.
    pub fn build_adapter(&self, shows_progress: bool) -> Result<Adapter, ProgramError> {
        // The program is linked for unwinding, whatever the user's profile says.
        let flags = ["--lib", "--config=profile.dev.panic='unwind'", "--config=profile.release.panic='unwind'"];
        let for_tests = false;
        let messages = self.compile(for_tests, &flags, shows_progress)?;

        let manifest = self.rust.folder.join("Cargo.toml").canonicalize().ok();
        let is_of_package = |message: &Value| {
            message["manifest_path"].as_str().is_some_and(|path| Path::new(path).canonicalize().ok() == manifest)
        };
        let Some((library, rlib)) = libraries(&messages).find(|(message, _)| is_of_package(message)) else {
            let folder = self.rust.folder.display();
            return Err(ProgramError(format!(
                "{folder}: expected the folder of a package whose library is the adapter"
            )));
        };

        let root = Path::new(library["target"]["src_path"].as_str().unwrap_or_default());
        let text = fs::read_to_string(root).map_err(|error| ProgramError(format!("{}: {error}", root.display())))?;
        let tokens = tokens::read(&text).map_err(|error| ProgramError(format!("{}: {error}", root.display())))?;
        let functions = public_functions(&tokens);
        let names: Vec<&str> = functions.iter().map(|function| function.name).collect();
        let (operations, warnings) = NAMES.check(root, &names, &|name| declares(&tokens, name))?;

        // Cargo has sent no message about the program, so derive one from that about the library.
        let mut program = library.clone();
        program["executable"] = self.link_adapter(&messages, rlib, &functions)?.to_string_lossy().into();
        let mut artifacts = self.collect_artifacts(&[&messages[..], &[program]].concat(), for_tests)?;
        let artifact = artifacts.pop().expect("one message has an executable");
        Ok(Adapter { artifact, operations, warnings })
    }

    /// Compiles the program for the library `rlib`, unless that and its `main` are unchanged. Returns its path.
    fn link_adapter(
        &self,
        messages: &[Value],
        rlib: &str,
        functions: &[Function<'_>],
    ) -> Result<PathBuf, ProgramError> {
        let has_runtime =
            |message: &Value| message["features"].as_array().is_some_and(|all| all.contains(&"rt".into()));
        let tokio =
            libraries(messages).find(|(message, _)| message["target"]["name"] == "tokio" && has_runtime(message));
        let text = format!("{SOURCE}\n{}", main_function(functions, tokio.is_some()));

        // An `.rlib` contains the hashes of its dependencies, so its bytes change whenever they do.
        let library = fs::read(rlib).map_err(|error| ProgramError(format!("{rlib}: {error}")))?;
        let inputs = format!("{:032x}", xxhash_rust::xxh3::xxh3_128(&[text.as_bytes(), &library].concat()));
        let folder = Path::new(rlib).with_extension("adapter");
        let [source, program, inputs_file] = ["adapter.rs", "adapter.wasm", "inputs"].map(|name| folder.join(name));
        let _lock = lock_folder(&folder);
        if fs::read_to_string(&inputs_file).is_ok_and(|known| known == inputs) {
            return Ok(program);
        }
        write_if_changed(&inputs_file, "")?;
        write_if_changed(&source, &text)?;

        let mut rustc = self.rustc_for_program(messages);
        rustc.arg(format!("--remap-path-prefix={}=/rustc/raftbox", folder.display()));
        rustc.arg(format!("--extern=adapter={rlib}")).args(tokio.map(|(_, file)| format!("--extern=tokio={file}")));
        run(rustc.arg(&source).arg("-o").arg(&program))
            .map_err(|ProgramError(errors)| NAMES.with_signatures(&errors))?;

        write_if_changed(&inputs_file, &inputs)?;
        Ok(program)
    }

    /// Returns a call of rustc with the flags that cargo and the wrapper would give a program of this build.
    fn rustc_for_program(&self, messages: &[Value]) -> Command {
        let mut rustc = self.rust.command("rustc");
        rustc.env("RUSTC_BOOTSTRAP", "1");
        // The linker of C code is configured by these variables.
        rustc.envs(self.command("build").get_envs().filter_map(|(name, value)| Some((name, value?))));

        rustc.args(["--edition=2024", "--crate-name=raftbox_adapter", "--target", TARGET]);
        rustc.args(["-Copt-level=2", "-Ccodegen-units=1", "-Cdebug-assertions", "-Cpanic=unwind", "-Awarnings"]);
        rustc.args([FLAGS_FILE, LINK_FILE].map(|name| format!("@{}", self.build_folder.join(name).display())));

        let files = messages.iter().flat_map(|message| strings(&message["filenames"]));
        let folders: BTreeSet<&Path> = files.filter_map(|file| Path::new(file).parent()).collect();
        for folder in folders.into_iter().chain([self.build_folder.as_path()]) {
            rustc.arg(format!("-Ldependency={}", folder.display()));
        }
        let native_folders: BTreeSet<&str> = messages.iter().flat_map(|one| strings(&one["linked_paths"])).collect();
        rustc.args(native_folders.into_iter().map(|folder| format!("-L{folder}")));
        rustc
    }
}

fn strings(list: &Value) -> impl Iterator<Item = &str> {
    list.as_array().into_iter().flatten().filter_map(Value::as_str)
}

/// Returns the messages about the libraries for the simulated machine, each with its file.
fn libraries(messages: &[Value]) -> impl Iterator<Item = (&Value, &str)> {
    messages.iter().filter_map(|message| {
        let rlib = strings(&message["filenames"]).find(|file| file.ends_with(".rlib") && file.contains(TARGET))?;
        Some((message, rlib))
    })
}

/// Returns the public functions at the top level of a file.
fn public_functions<'a>(tokens: &[Token<'a>]) -> Vec<Function<'a>> {
    let mut functions = Vec::new();
    for start in 0..tokens.len() {
        let (name, is_async, rest) = match &tokens[start..] {
            [Token::Word("pub"), Token::Word("fn"), Token::Word(name), rest @ ..] => (*name, false, rest),
            [Token::Word("pub"), Token::Word("async"), Token::Word("fn"), Token::Word(name), rest @ ..] => {
                (*name, true, rest)
            }
            _ => continue,
        };
        let takes_timeout =
            matches!(rest, [Token::Group('(', parameters), ..] if parameters.contains(&Token::Word("Duration")));
        functions.push(Function { name, is_async, takes_timeout });
    }
    functions
}

/// Whether some code declares a function with this name at any depth, or imports the name.
fn declares(tokens: &[Token<'_>], name: &str) -> bool {
    let mut statements = tokens.split(|token| *token == Token::Word(";"));
    let imports = statements.any(|statement| {
        let from_use = statement.iter().position(|token| *token == Token::Word("use")).unwrap_or(statement.len());
        has_word(&statement[from_use..], name)
    });
    imports
        || tokens.windows(2).any(|pair| pair == [Token::Word("fn"), Token::Word(name)])
        || tokens.iter().any(|token| matches!(token, Token::Group('{', inner) if declares(inner, name)))
}

fn has_word(tokens: &[Token<'_>], word: &str) -> bool {
    tokens.iter().any(|token| match token {
        Token::Group(_, inner) => has_word(inner, word),
        _ => *token == Token::Word(word),
    })
}

/// Returns the function `main` for an adapter with these functions. It has a match arm for each operation, such as
/// `"read" => adapter::read(client, call.key).await.map(Reply::value).map_err(…)`.
fn main_function(functions: &[Function<'_>], has_tokio: bool) -> String {
    let find = |name: &str| functions.iter().find(|function| function.name == name);
    let call = |function: &Function<'_>, arguments: &str| {
        let timeout = if function.takes_timeout { ", call.timeout" } else { "" };
        let wait = if function.is_async { ".await" } else { "" };
        format!("adapter::{}({arguments}{timeout}){wait}", function.name)
    };

    let connect = match find("connect") {
        Some(function) => call(function, "call.address") + ".map_err(Reply::unconnected)",
        None => "Ok(call.address.to_owned())".into(),
    };

    // `rejected` says whether an error proves that an operation had no effect. A read never has one, so its errors skip
    // that function, and can have another type.
    let rejected = if find("rejected").is_some() { "adapter::rejected(&error)" } else { "false" };
    let mut arms = Vec::new();
    // Each row has the function, its arguments, the constructor of `Reply` for its result, and the expression that says
    // whether its error is a rejection.
    for (name, arguments, reply, rejected) in [
        ("read", "client, call.key", "value", "false"),
        ("write", "client, call.key, call.value", "done", rejected),
        ("cas", "client, call.key, call.old, call.value", "swapped", rejected),
        ("delete", "client, call.key", "done", rejected),
        ("write_many", "client, &call.writes()", "done", rejected),
        ("read_many", "client, &call.keys()", "values", "false"),
        ("read_all", "client", "values", "false"),
        ("list_keys", "client", "keys", "false"),
        ("transact", "client, &call.keys(), &call.writes()", "values", rejected),
        ("subscribe", "client, call.key, &|element: &str| call.deliver(element)", "done", "false"),
        ("acquire", "client, call.key, call.value", "swapped", rejected),
        ("renew", "client, call.key, call.value", "swapped", rejected),
        ("release", "client, call.key, call.value", "swapped", rejected),
    ] {
        let Some(function) = find(name) else { continue };
        arms.push(format!("        {name:?} => {}", call(function, arguments)));
        arms.push(format!("            .map(Reply::{reply})"));
        arms.push(format!("            .map_err(|error| Reply::error({rejected}, error)),"));
    }

    let runtime = if has_tokio { WITH_TOKIO } else { WITHOUT_TOKIO };
    format!(
        "fn main() {{\n{runtime}\n    listen(enter, async |call| {connect}, async |client, call| match call.function {{\n{}\n        \
         other => panic!(\"raftbox calls the unknown function {{other}}\"),\n    }});\n}}\n",
        arms.join("\n")
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_public_functions_at_the_top_level_count() {
        let source = "pub fn connect(a: &str, b: time::Duration) {} // pub fn cas()\n\
            pub async fn read() {} fn write() {} pub(crate) fn help() {} impl A { pub fn delete() {} }";
        let expected = [
            Function { name: "connect", is_async: false, takes_timeout: true },
            Function { name: "read", is_async: true, takes_timeout: false },
        ];
        assert_eq!(public_functions(&tokens::read(source).unwrap()), expected);
    }

    #[test]
    fn a_method_or_an_import_declares_a_name_and_a_call_does_not() {
        let declares_cas = |source| declares(&tokens::read(source).unwrap(), "cas");
        for source in ["pub use swaps::cas;", "pub use a::{b, swap as cas};", "impl A { pub fn cas() {} }"] {
            assert!(declares_cas(source), "{source}");
        }
        assert!(!declares_cas("use a::b; pub fn write() { kv::cas(); b.cas() }"));
    }
}

//! Recognises a limit of raftbox in a failed test or build. Many messages also have ordinary causes, so the failed code must fit too.

use super::zig::INSTALL;
use crate::c::{AVOID, CXX, NO_CXX};
use crate::wrapper::TARGET;
use serde_json::Value;

const USIZE: &str = "a limit of raftbox is its 32-bit `usize`";
const MEMORY: &str = "a limit of raftbox is its 32-bit `usize`, with at most 4 GiB of memory";
const CHILDREN: &str = "a limit of raftbox is that Rust cannot start child processes";
const SOCKETS: &str = "a limit of raftbox is that Rust has only plain Unix sockets, and no pipes or `AsyncFd`";
const CALL: &str = "a limit of raftbox is that Rust lacks some calls, such as those for child processes and pipes";
const PROCESSOR: &str = "a limit of raftbox is that it compiles to WebAssembly, without the code for your processor";

/// Names in code that needs a missing call.
const CALLS: [(&[&str], &str); 2] = [
    (&["Command::new", "unix::process", "libc::fork"], CHILDREN),
    (&["UnixSocket", "peer_cred", "linux::net", "AsyncFd", "unix::pipe", "io::pipe"], SOCKETS),
];

fn has(text: &str, parts: &[&str]) -> bool {
    parts.iter().any(|part| text.contains(part))
}

fn call_in(code: &str) -> Option<&'static str> {
    CALLS.iter().find(|(names, _)| has(code, names)).map(|(_, limit)| *limit)
}

/// Returns the function of a panic up to its line, and the last statement of that. `report` begins with the place.
fn failed_code(report: &str, read: &dyn Fn(&str) -> String) -> Option<[String; 2]> {
    let mut place = report.split(':');
    let (file, line) = (place.next()?, place.next()?.parse().ok()?);
    let source = read(file);
    let lines = Vec::from_iter(source.lines().take(line).filter_map(|line| line.split("//").next()));
    let function = lines.iter().rposition(|line| line.contains("fn "))?;
    let before = lines[..lines.len() - 1].iter().rposition(|line| line.trim_end().ends_with([';', '{', '}']));
    Some([function, before.map_or(0, |end| end + 1)].map(|start| lines[start..].join("\n")))
}

/// Returns the limit that a failed test has probably met. `read` returns a source file, or an empty text.
pub(super) fn of_failure(output: &str, read: &dyn Fn(&str) -> String) -> Option<&'static str> {
    if output.lines().any(|line| line.starts_with("memory allocation of ")) {
        return Some(MEMORY);
    }
    // Only the panic or the last error counts: the test went on after earlier ones.
    let (_, report) = output.split_once(" panicked at ").or(output.rsplit_once("Error: "))?;
    let [function, statement] = failed_code(report, read).unwrap_or_default();
    let says = |parts: &[&str]| has(report, parts);
    let is_narrow = has(&function, &["u32", "i32"]);
    let has_only_usize =
        has(&function, &["usize", "isize"]) && !is_narrow && !has(&function, &["u8", "i8", "u16", "i16", "::MAX"]);
    let is_about_usize = [
        says(&["length (4)"]) && says(&["length (8)"]) && !is_narrow && has(&function, &["e_bytes"]),
        says(&["TryFromSliceError"]) && has(&statement, &["size::from_"]),
        says(&["TryFromIntError", "PosOverflow"])
            && has(&statement, &["size::try_from", ": usize", ": isize", "::<usize>"]),
        says(&["add with overflow", "multiply with overflow", "shift left with", "shift right with"]) && has_only_usize,
        says(&["assertion"])
            && has(&statement, &["_of::<usize>", "_of::<isize>", "_of::<*", "_of::<&", "size::BITS", "size::MAX as"]),
    ];
    if says(&[
        "not supported on this platform",
        "Kind(Unsupported)",
        "code: 58,",
        "code: 52,",
        "(os error 58)",
        "(os error 52)",
    ]) {
        call_in(&function).or(Some(CALL))
    } else if says(&["capacity overflow"]) && !has(&function, &["size::MAX"]) {
        Some(MEMORY)
    } else if is_about_usize.contains(&true) {
        Some(USIZE)
    } else {
        call_in(&statement).filter(|_| has(&statement, &[".output()", ".status()", ".spawn()"]))
    }
}

/// Returns the limit that the errors of the compiler show.
pub(super) fn of_build(messages: &str) -> Option<&'static str> {
    messages.split("\n\n").filter(|message| !message.starts_with("warning")).find_map(|error| {
        let says = |parts: &[&str]| has(error, parts);
        let is_about_usize = [
            says(&["out of range for `usize`", "out of range for `isize`", "too big for the target architecture"]),
            says(&["usize", "isize", "len()"])
                && !says(&["u32"])
                && says(&[
                    "size of 8, found one with a size of 4",
                    "size of 4, found one with a size of 8",
                    "(32 bits)",
                ]),
            says(&["usize"]) && (32..64).any(|bits| error.contains(&format!("attempt to shift left by `{bits}_"))),
            says(&["evaluation panicked"]) && says(&["_of::<usize>", "usize::BITS"]),
            says(&["target_pointer_width"]) && says(&["configured out"]),
        ];
        if is_about_usize.contains(&true) {
            Some(USIZE)
        } else if says(&["` in `arch`", "inline assembly", "is_x86_feature"])
            || says(&["target_arch"]) && says(&["configured out"])
        {
            Some(PROCESSOR)
        } else if says(&["` in `unix`", "` in `os::unix`", "`linux` in `os`", "in crate `libc`"]) {
            call_in(error).or(Some(CALL))
        } else {
            call_in(error).filter(|_| says(&["configured out"]))
        }
    })
}

/// Returns the limit in the errors of a build script or the linker. `has_c` says whether there is a C compiler.
pub(super) fn of_native(messages: &str, has_c: bool) -> Option<String> {
    let is_from_cc = has(messages, &["error occurred in cc-rs", "CC_wasm32_wasip2", "CXX_wasm32_wasip2"]);
    // Cargo adds the folder of a local package in parentheses.
    let is_script_of_download = |line: &str| line.contains("failed to run custom build command") && !line.contains('(');
    // A script that finds no library often compiles its own. So a message of pkg-config counts only if the C compiler did not fail.
    if messages.contains("unable to find library -l")
        || !is_from_cc && messages.contains("pkg-config has not been configured")
    {
        Some(format!(
            "raftbox cannot link the libraries of your system. Many crates compile their own copy with a feature such as `bundled` or \
             `vendored`. {AVOID}"
        ))
    } else if is_from_cc && has(messages, &[CXX, NO_CXX, "clang++"]) {
        Some(format!("a limit of raftbox is that it does not build C++. {AVOID}"))
    } else if is_from_cc && !has_c {
        Some(INSTALL.into())
    } else if is_from_cc || messages.contains("undefined symbol: ") {
        Some(format!(
            "a limit of raftbox is that C code has no assembler, signals, child processes or headers of Linux. {AVOID}"
        ))
    } else if messages.lines().any(is_script_of_download) {
        Some(format!("a limit of raftbox is that build scripts see the target {TARGET}, which some refuse. {AVOID}"))
    } else {
        None
    }
}

/// Returns the limit if a crate misses a dependency that it has only for Unix. `metadata` returns the output of `cargo metadata`.
pub(super) fn of_dependency(messages: &str, metadata: &dyn Fn() -> Option<Value>) -> Option<String> {
    const MISSING: [&str; 3] = ["can't find crate for", "unlinked crate", "unresolved import"];
    let metadata = has(messages, &MISSING).then(metadata)??;
    let text = |value: &Value, key: &str| value[key].as_str().map(str::to_owned);
    metadata["packages"].as_array()?.iter().find_map(|package| {
        let user = text(package, "name").filter(|name| messages.contains(&format!("could not compile `{name}`")))?;
        package["dependencies"].as_array()?.iter().find_map(|dependency| {
            let condition = text(dependency, "target").filter(|condition| has(condition, &["unix", "linux"]))?;
            let name = text(dependency, "rename").or(text(dependency, "name"))?;
            let is_missed =
                MISSING.iter().any(|words| messages.contains(&format!("{words} `{}`", name.replace('-', "_"))));
            is_missed.then(|| {
                format!(
                    "a limit of raftbox is that {user} does not get {name}, which it depends on only for `{condition}`"
                )
            })
        })
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_dependency_for_unix_is_a_limit() {
        let dependencies = [("unix-only", Some("cfg(unix)")), ("other", Some("cfg(windows)")), ("plain", None)];
        let dependencies = dependencies.map(|(name, target)| serde_json::json!({ "name": name, "target": target }));
        let metadata = || Some(serde_json::json!({ "packages": [{ "name": "app", "dependencies": dependencies }] }));
        let of = |name, user| {
            of_dependency(&format!("can't find crate for `{name}`\nerror: could not compile `{user}`"), &metadata)
        };
        let limit = "a limit of raftbox is that app does not get unix-only, which it depends on only for `cfg(unix)`";
        assert_eq!(of("unix_only", "app").unwrap(), limit);
        assert_eq!([of("other", "app"), of("plain", "app"), of("unix_only", "tool")], [None, None, None]);
    }

    #[test]
    fn a_message_names_a_limit_only_if_the_code_fits() {
        let lengths = "source slice length (4) does not match destination slice length (8)";
        let unsupported = "Error { kind: Unsupported, message: \"operation not supported on this platform\" }";
        for (message, code, limit) in [
            (lengths, "head.copy_from_slice(&size.to_be_bytes());", Some(USIZE)),
            (lengths, "head.copy_from_slice(&(size as u32).to_be_bytes());", None),
            (lengths, "head.copy_from_slice(b\"four\");", None),
            ("TryFromIntError(())", "usize::try_from(offset).unwrap();", Some(USIZE)),
            ("TryFromIntError(())", "u8::try_from(300_usize).unwrap();", None),
            ("attempt to multiply with overflow", "let bytes: usize = count * GIB;", Some(USIZE)),
            ("attempt to multiply with overflow", "let bytes = (count * 200_u8) as usize;", None),
            (unsupported, "Command::new(\"ls\").output().unwrap();", Some(CHILDREN)),
            ("assertion failed", "assert!(Command::new(\"ls\").status().is_ok());", Some(CHILDREN)),
            ("assertion failed", "assert!(Command::new(\"put\").is_read());", None),
            ("Custom { kind: Unsupported, error: \"version 3\" }", "open().unwrap();", None),
        ] {
            let output = format!("survived: {unsupported}\nthread 'a' panicked at a.rs:2:5:\n{message}\n");
            assert_eq!(of_failure(&output, &|_| format!("fn a() {{\n{code}\n}}")), limit, "{code}");
        }
    }

    #[test]
    fn a_failed_build_script_gets_the_advice_for_its_last_step() {
        let (search, compile) = ("pkg-config has not been configured", "error occurred in cc-rs");
        assert!(of_native(search, true).unwrap().contains("`bundled`"));
        assert_eq!(of_native(&[search, compile].concat(), false).unwrap(), INSTALL);
        assert!(of_native(&[search, compile].concat(), true).unwrap().contains("C code has no"));
        assert!(of_native(&[NO_CXX, compile].concat(), true).unwrap().contains("does not build C++"));
        let script = |package| of_native(&format!("failed to run custom build command for `{package}`"), true);
        assert!(script("mlua-sys v0.6.8").unwrap().contains(TARGET) && script("app v0.1.0 (/app)").is_none());
        assert_eq!(of_native("error[E0425]: cannot find value `nme`", false), None);
    }

    #[test]
    fn a_typo_is_no_limit() {
        assert_eq!(
            of_build("error[E0433]: cannot find `pipe` in `unix`\n1 | use tokio::net::unix::pipe::pipe;"),
            Some(SOCKETS)
        );
        assert_eq!(of_build("error: literal out of range for `usize`"), Some(USIZE));
        assert_eq!(of_build("error[E0425]: cannot find value `nme`\n1 | Command::new(nme);"), None);
    }
}

//! Finds the dependencies and the lines of a package that cannot work in raftbox, before the build.

use super::zig::INSTALL;
use crate::c::{AVOID, NO_CXX};
use crate::patches::{OPENSSL, Patch, ZSTD, is_emptied};
use crate::tested::{self, release};
use semver::VersionReq;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::path::{Path, PathBuf};

/// Common crates with C code, beside those of TLS and zstd. Others fail only in the build.
const C: [&str; 4] = ["libsqlite3-sys", "libz-sys", "lmdb-master-sys", "lz4-sys"];
/// Crates that describe the machine, and have no code for WASI.
const OF_MACHINE: [&str; 4] = ["memory-stats", "sys-info", "sysinfo", "systemstat"];
/// Texts in sources whose code differs from that on Linux.
const FOR_WASM: [&str; 3] = ["target_arch", "target_pointer_width", "target_family = \"wasm\""];

/// The parts of a package that cannot work. Each begins with its file and line.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Limits {
    /// These prevent the build.
    pub errors: Vec<String>,
    /// These matter only if the program gets there.
    pub warnings: Vec<String>,
}

/// A name and a version.
type Package<'a> = (&'a str, &'a str);

/// Says how to get a newer version. `cargo update` only chooses a compatible one.
fn upgrade(name: &str, version: &str, wanted: &str) -> String {
    if VersionReq::parse(version)
        .ok()
        .zip(release(wanted))
        .is_some_and(|(compatible, wanted)| compatible.matches(&wanted))
    {
        format!("cargo update {name}")
    } else {
        "raise the version in Cargo.toml, or that of the crate that uses it".into()
    }
}

/// Says why the native code of a crate does not build, and what to do.
fn refusal(name: &str, has_c: bool) -> Option<String> {
    if name.ends_with("librocksdb-sys") {
        Some(format!("{NO_CXX}. SQLite and LMDB work. {AVOID}"))
    } else if OPENSSL.contains(&name) {
        Some(format!("needs OpenSSL, which raftbox cannot build. rustls works, if a feature selects it. {AVOID}"))
    } else if !has_c && (is_emptied(name, has_c) || C.contains(&name)) {
        Some(format!("needs C code. {INSTALL}"))
    } else {
        None
    }
}

impl Limits {
    /// Reads the output of `cargo tree --prefix depth` for the workspace in a folder. `has_c` says whether there is a C compiler.
    pub(super) fn find(tree: &str, workspace: &Path, of_tests: bool, has_c: bool) -> Self {
        let (mut uses, mut path) = (BTreeMap::<_, Vec<Package<'_>>>::new(), Vec::new());
        let mut folders = BTreeSet::new();
        for line in tree.lines() {
            let text = line.trim_start_matches(|letter: char| letter.is_ascii_digit());
            let Some((name, rest)) = text.trim_end_matches(" (*)").split_once(" v") else { continue };
            let (version, source) = rest.split_once(" (").unwrap_or((rest, ""));
            folders.extend(source.strip_suffix(')').map(PathBuf::from));
            path.truncate(line[..line.len() - text.len()].parse().unwrap_or(0));
            uses.entry(path.last().copied()).or_default().push((name, version));
            path.push((name, version));
        }
        let mut limits = Self::default();
        limits.dependencies(uses, &std::fs::read_to_string(workspace.join("Cargo.lock")).unwrap_or_default(), has_c);
        let folders = folders.iter().flat_map(|folder| ["src", "tests"].map(|part| folder.join(part)));
        for file in folders.flat_map(|folder| crate::edit::files_below(&folder)) {
            if file.extension().is_some_and(|end| end == "rs") {
                let text = std::fs::read_to_string(&file).unwrap_or_default();
                limits.source(file.strip_prefix(workspace).unwrap_or(&file), &text, of_tests);
            }
        }
        limits
    }

    fn dependencies<'a>(&mut self, mut uses: BTreeMap<Option<Package<'a>>, Vec<Package<'a>>>, lock: &str, has_c: bool) {
        let lock: Vec<&str> = lock.lines().collect();
        let (mut users, mut seen) = (VecDeque::from([None]), BTreeSet::new());
        while let Some(user) = users.pop_front() {
            for (name, version) in uses.remove(&user).unwrap_or_default() {
                let (user, _) = user.unwrap_or((name, ""));
                let is_left_out =
                    is_emptied(name, has_c) && user == if ZSTD.contains(&name) { "actix-http" } else { "reqwest" };
                if is_left_out || !seen.insert((name, version)) {
                    continue;
                }
                let about = |what: &str| {
                    let entry = [format!("name = \"{name}\""), format!("version = \"{version}\"")];
                    let line = lock.windows(2).position(|pair| pair == entry).unwrap_or(0) + 1;
                    let used = if user == name { String::new() } else { format!(", which {user} uses,") };
                    format!("Cargo.lock:{line}: {name} {version}{used} {what}")
                };
                let tested = Patch::of(name).map(|patch| patch.versions);
                if let Some(reason) = refusal(name, has_c) {
                    self.errors.push(about(&reason));
                    continue;
                } else if let Some([oldest, _]) = tested.filter(|[oldest, _]| release(version) < release(oldest)) {
                    self.errors.push(about(&format!(
                        "is too old; raftbox needs {oldest} or later: {}",
                        upgrade(name, version, oldest)
                    )));
                } else if let Some(warning) = tested.and_then(|tested| tested::warning(version, tested)) {
                    self.warnings.push(about(&warning));
                } else if OF_MACHINE.contains(&name) {
                    self.warnings.push(about(
                        "does not know the simulated machine, so it can report no memory, processors or processes",
                    ));
                } else if name == "async-io" {
                    self.errors.push(about("needs epoll; raftbox supports the runtime of tokio"));
                }
                users.push_back(Some((name, version)));
            }
        }
    }

    /// Reports the first line of a file with each text.
    fn source(&mut self, file: &Path, source: &str, of_tests: bool) {
        // In tests, the overlay makes `target_family = "wasm"` false, so that text needs no warning.
        let is_test = of_tests || file.iter().any(|part| part == "tests");
        for text in FOR_WASM.into_iter().filter(|text| !is_test || !text.contains("wasm")) {
            let has_text = |line: &str| line.split("//").next().is_some_and(|code| code.contains(text));
            if let Some(line) = source.lines().position(has_text) {
                let what = "differs from that on Linux, because the target is 32-bit WebAssembly";
                self.warnings.push(format!("{}:{}: the code with `{text}` {what}", file.display(), line + 1));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rust::keep;

    #[test]
    fn each_limit_has_its_line_and_the_tls_of_reqwest_is_none() {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path();
        keep(&root.join("Cargo.lock"), "[[package]]\r\nname = \"rustls\"\r\nversion = \"0.23.1\"\r\n").unwrap();
        keep(&root.join("src/main.rs"), "// #[cfg(target_family = \"wasm\")]\n").unwrap();
        let tree = format!("0app v0.1.0 ({})\n1reqwest v0.13.5\n2rustls v0.23.1\n3ring v0.17.0\n", root.display());
        assert_eq!(Limits::find(&format!("{tree}1tokio v1.52.0"), root, false, false), Limits::default());
        let newer = Limits::find(&format!("{tree}1tokio v1.100.0"), root, false, false).warnings;
        assert!(newer[0].contains("tokio 1.100.0, which app uses, is newer than 1."), "{newer:?}");
        assert!(
            Limits::find(&format!("{tree}1sysinfo v0.37.0"), root, true, false).warnings[0]
                .contains("report no memory")
        );
        keep(&root.join("src/main.rs"), "\n#[cfg(target_family = \"wasm\")]\n").unwrap();
        let Limits { errors, warnings } =
            Limits::find(&format!("{tree}1db v1.0.0\n2rustls v0.23.1 (*)\n2tokio v1.9.0"), root, false, false);
        assert!(errors[0].starts_with("Cargo.lock:2: rustls 0.23.1, which db uses, needs C code"), "{errors:?}");
        assert!(errors.len() == 2 && errors[1].ends_with("needs 1.51.0 or later: cargo update tokio"), "{errors:?}");
        assert!(upgrade("mio", "0.8.11", "1.2.0").starts_with("raise the version in Cargo.toml"));
        assert!(
            matches!(&warnings[..], [one] if one.starts_with("src/main.rs:2: the code with `target_f")),
            "{warnings:?}"
        );
    }

    #[test]
    fn a_compiler_ends_only_the_refusals_of_c() {
        for (name, without, with) in [
            ("ring v0.17.0", "pip install ziglang", ""),
            ("libsqlite3-sys v0.41.0", "pip install ziglang", ""),
            ("libmimalloc-sys v0.1.0", "", ""),
            ("reqwest v0.12.9\n2native-tls v0.2.0", "", ""),
            ("native-tls v0.2.0", "rustls works", "rustls works"),
            ("librocksdb-sys v0.17.0", "needs C++", "needs C++"),
        ] {
            for (has_c, wanted) in [(false, without), (true, with)] {
                let said =
                    Limits::find(&format!("0app v0.1.0\n1{name}"), Path::new("none"), true, has_c).errors.concat();
                assert!(said.contains(wanted) && said.is_empty() == wanted.is_empty(), "{name}: {said}");
            }
        }
    }
}

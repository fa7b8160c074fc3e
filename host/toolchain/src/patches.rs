//! Lists the crates that do not work in raftbox as they are, and changes them for the build.
//!
//! Cargo calls raftbox's [wrapper](crate::wrapper) in place of rustc. For each crate, the wrapper asks this file:
//!
//! | remedy | example |
//! |---|---|
//! | a [`Patch`]: compile a copy with [text edits](crate::edit_list) | tokio, which lacks threads on WASI |
//! | a [`Tap`]: a patch that makes a Raft library report what each node does | openraft |
//! | [`is_emptied`]: compile an empty library in its place | openssl, whose C code does not build |
//! | [`adjust_features`] | reqwest, which must not use the emptied crates |
//!
//! This file is part of the wrapper, so it uses only the standard library.

use crate::edit::{OwnFiles, Sources, files_below, write_if_changed};
use crate::edit_list::{EditList, Miss, lost_features};
use crate::wrapper::{backdate, without_flag};
use std::fs;
use std::path::{Path, PathBuf};

/// The crates of rustls. Without a C compiler they are compiled as empty ones, and reqwest without TLS.
pub(crate) const RUSTLS: [&str; 8] = [
    "aws-lc-rs",
    "aws-lc-sys",
    "hyper-rustls",
    "ring",
    "rustls",
    "rustls-platform-verifier",
    "rustls-webpki",
    "tokio-rustls",
];
/// The crates of zstd. Without a C compiler they are compiled as empty ones, and actix without zstd.
pub(crate) const ZSTD: [&str; 3] = ["zstd", "zstd-safe", "zstd-sys"];
/// The crates that need OpenSSL. They are always compiled as empty ones, and reqwest without them.
pub(crate) const OPENSSL: [&str; 5] = ["hyper-tls", "native-tls", "openssl", "openssl-sys", "tokio-native-tls"];
/// The crates with the C code of an allocator, each with the name of that allocator. raftbox does not compile that
/// code.
pub(crate) const ALLOCATORS: [(&str, &str); 3] =
    [("jemalloc-sys", "jemalloc"), ("tikv-jemalloc-sys", "jemalloc"), ("libmimalloc-sys", "mimalloc")];
/// The patched crates that are compiled with their code for Linux.
pub(crate) const FOR_LINUX: [&str; 3] = ["fs4", "procfs", "rustls-native-certs"];

/// A crate that does not work on WASI as it is.
pub(crate) struct Patch {
    pub(crate) package: &'static str,
    /// The oldest version that can work, and the newest one that is known to.
    pub(crate) versions: [&'static str; 2],
    /// The file with its edits.
    edits: &'static str,
}

const PATCHES: [Patch; 22] = [
    Patch { package: "socket2", versions: ["0.4.0", "0.6.7"], edits: "socket2.edits" },
    Patch { package: "actix-server", versions: ["2.5.0", "2.10.0"], edits: "actix-server.edits" },
    Patch { package: "num_cpus", versions: ["1.0.0", "1.17.0"], edits: "num-cpus.edits" },
    Patch { package: "parking_lot", versions: ["0.11.0", "0.13.0"], edits: "parking-lot.edits" },
    Patch { package: "parking_lot_core", versions: ["0.8.1", "0.10.0"], edits: "parking-core.edits" },
    Patch { package: "mio", versions: ["1.2.0", "1.2.6"], edits: "mio.edits" },
    Patch { package: "tokio", versions: ["1.51.0", "1.55.1"], edits: "tokio.edits" },
    Patch { package: "hyper-util", versions: ["0.1.0", "0.1.23"], edits: "hyper-util.edits" },
    Patch { package: "reqwest", versions: ["0.11.27", "0.13.6"], edits: "reqwest.edits" },
    Patch { package: "tonic", versions: ["0.4.0", "0.14.11"], edits: "tonic.edits" },
    Patch { package: "antithesis_sdk", versions: ["0.2.5", "0.4.0"], edits: "antithesis.edits" },
    Patch { package: "wait-timeout", versions: ["0.2.0", "0.2.1"], edits: "wait-timeout.edits" },
    Patch { package: "rusty-fork", versions: ["0.3.0", "0.3.1"], edits: "rusty-fork.edits" },
    Patch { package: "fs4", versions: ["0.6.6", "1.1.1"], edits: "fs4.edits" },
    Patch { package: "tikv-jemallocator", versions: ["0.5.0", "0.8.0"], edits: "allocator.edits" },
    Patch { package: "mimalloc", versions: ["0.1.12", "3.7.3"], edits: "allocator.edits" },
    Patch { package: "rustls-native-certs", versions: ["0.7.0", "0.8.5"], edits: "roots.edits" },
    Patch { package: "rustls-platform-verifier", versions: ["0.6.0", "0.7.1"], edits: "roots.edits" },
    Patch { package: "signal-hook", versions: ["0.3.6", "0.4.7"], edits: "signal-hook.edits" },
    Patch { package: "signal-hook-registry", versions: ["1.4.0", "1.4.9"], edits: "signal-hook-registry.edits" },
    Patch { package: "opentelemetry-http", versions: ["0.1.0", "0.33.1"], edits: "opentelemetry-http.edits" },
    Patch { package: "procfs", versions: ["0.16.0", "0.18.0"], edits: "procfs.edits" },
];

/// A file of a library, and a text in it. They tell the library and its forks from other packages.
pub(crate) struct Fingerprint {
    pub(crate) file: &'static str,
    pub(crate) text: &'static str,
}

/// A patch that makes a Raft library report what each node does.
pub(crate) struct Tap {
    pub(crate) patch: Patch,
    pub(crate) fingerprint: Fingerprint,
}

/// The first fingerprint that matches decides. That of openraft 0.9 also matches later versions, so it comes last.
pub(crate) const TAPS: [Tap; 3] = [
    Tap {
        patch: Patch { package: "raft", versions: ["0.7.0", "0.7.0"], edits: "raft.edits" },
        fingerprint: Fingerprint { file: "src/raw_node.rs", text: "pub struct RawNode<" },
    },
    Tap {
        patch: Patch { package: "openraft", versions: ["0.10.0-alpha.16", "0.10.2"], edits: "openraft-0.10.edits" },
        fingerprint: Fingerprint { file: "src/vote/raft_vote.rs", text: "pub trait RaftVote" },
    },
    Tap {
        patch: Patch { package: "openraft", versions: ["0.9.26", "0.9.26"], edits: "openraft.edits" },
        fingerprint: Fingerprint { file: "src/engine/engine_impl.rs", text: "fn handle_vote_req(" },
    },
];
/// The words of the warning about a tap that does not fit.
pub(crate) const UNTAPPED: &str = "is built without its tap, so the rules of Raft are off";
/// The name of a tap in the list of features that a build lacks.
pub(crate) const TAP_FEATURE: &str = "its tap";

/// Returns the file in the build folder that lists the features which a package lacks, one on each line.
pub(crate) fn lost_features_file(build_folder: &Path, package: &str, version: &str) -> PathBuf {
    build_folder.join(format!("{package}-{version}.lost"))
}

impl Tap {
    /// Returns the tap for the minor version of a package, or else its first tap.
    pub(crate) fn of(package: &str, version: &str) -> Option<&'static Self> {
        let mut taps = TAPS.iter().filter(|tap| tap.patch.package == package);
        taps.clone().find(|tap| tap.patch.has_minor_version_of(version)).or_else(|| taps.next())
    }
}

impl Patch {
    /// Returns the patch of a package. The two names of jemalloc's crate have the same sources.
    pub(crate) fn of(package: &str) -> Option<&'static Self> {
        let package = if package == "jemallocator" { "tikv-jemallocator" } else { package };
        PATCHES.iter().find(|patch| patch.package == package)
    }

    /// Whether a version has the same first two numbers as the newest tested one.
    pub(crate) fn has_minor_version_of(&self, version: &str) -> bool {
        let [_, newest] = self.versions;
        version.split('.').take(2).eq(newest.split('.').take(2))
    }

    /// Whether a version is older than the oldest that can work. A suffix such as `-rc.1` does not count.
    pub(crate) fn is_too_new_for(&self, version: &str) -> bool {
        let numbers =
            |version: &str| Vec::from_iter(version.split(['.', '-', '+']).take(3).flat_map(str::parse::<u64>));
        let [oldest, _] = self.versions;
        numbers(version) < numbers(oldest)
    }

    /// Writes a patched copy of a package, and points rustc's arguments at it. Returns `false` for a package of the
    /// workspace, which is never patched.
    ///
    /// `args[root_index]` is the crate's main source file.
    pub(crate) fn apply(
        &self,
        args: &mut Vec<String>,
        root_index: usize,
        build_folder: &Path,
        original: &Path,
        copy: &Path,
        version: &str,
    ) -> Result<bool, String> {
        // The packages of the workspace have relative paths, and stay as they are.
        let Ok(root_file) = Path::new(&args[root_index]).strip_prefix(original) else { return Ok(false) };
        self.write_copy(build_folder, original, copy, version)?;
        for file in files_below(copy) {
            backdate(&file, build_folder);
        }

        args[root_index] = copy.join(root_file).to_string_lossy().into_owned();
        *args = without_flag(std::mem::take(args), "--cap-lints", |_| true);
        args.push("--cap-lints=allow".into());
        Ok(true)
    }

    /// Writes a changed copy of a package, and lists the features that it lacks. The edits are in `build_folder`.
    fn write_copy(&self, build_folder: &Path, original: &Path, copy: &Path, version: &str) -> Result<(), String> {
        let own_files = |name: &str| read_with_plain_line_ends(&build_folder.join(name));
        let (sources, misses) =
            self.edit(original, version, &own_files).ok_or("the cache lacks a file; run `raftbox cache --clear`")?;

        let package = self.package;
        let [_, known] = self.versions;
        let features = lost_features(&misses).map_err(|miss| {
            let remedy = format!("Version {known} works: cargo update {package} --precise {known}");
            format!("raftbox cannot adapt {package} {version}: {miss}. {remedy}")
        })?;
        write_if_changed(&lost_features_file(build_folder, package, version), &features.join("\n"))?;
        sources.texts.iter().try_for_each(|(name, text)| write_if_changed(&copy.join(name), text))
    }

    /// Returns all files of a package after the edits, and the edits that miss. `None` if `own_files` lacks the edits.
    pub(crate) fn edit(
        &self,
        package_folder: &Path,
        version: &str,
        own_files: OwnFiles<'_>,
    ) -> Option<(Sources, Vec<Miss>)> {
        let mut sources = Sources::new(package_folder);
        sources.version = Some(version.to_owned());
        for file in files_below(package_folder) {
            let name = file.strip_prefix(package_folder).unwrap_or(&file).to_string_lossy().replace('\\', "/");
            sources.texts.extend(read_with_plain_line_ends(&file).map(|text| (name, text)));
        }
        Some(sources.edited(EditList { name: self.edits, text: &own_files(self.edits)? }, own_files))
    }
}

fn read_with_plain_line_ends(file: &Path) -> Option<String> {
    fs::read_to_string(file).ok().map(|text| text.replace("\r\n", "\n"))
}

/// Whether the library of a package is compiled as an empty one.
pub(crate) fn is_emptied(package: &str, has_c_compiler: bool) -> bool {
    OPENSSL.contains(&package) || (!has_c_compiler && (RUSTLS.contains(&package) || ZSTD.contains(&package)))
}

/// Changes the features of the packages that need it.
pub(crate) fn adjust_features(args: Vec<String>, package: &str, has_c_compiler: bool) -> Vec<String> {
    match package {
        "getrandom" => [args, vec!["--cfg=getrandom_backend=\"custom\"".into()]].concat(),
        // Its types need not have the kernel's layout, because the machine refuses to set up a ring.
        "io-uring" => [args, vec!["--cfg=io_uring_skip_arch_check".into()]].concat(),
        // criterion refuses to compile with rayon on WebAssembly, and cargo builds it for all tests of a package with
        // benchmarks.
        "criterion" => without_flag(args, "--cfg", |feature| feature.contains("rayon")),
        "actix-http" | "actix-web" if !has_c_compiler => {
            without_flag(args, "--cfg", |feature| feature.contains("zstd"))
        }
        "reqwest" if has_c_compiler && args.iter().any(|arg| arg == "feature=\"__rustls\"") => {
            without_flag(args, "--cfg", |feature| feature.contains("native-tls") || feature.contains("default-tls"))
        }
        "reqwest" => without_flag(args, "--cfg", |feature| feature.contains("tls")),
        _ => args,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_minor_version_of_openraft_has_its_own_tap() {
        let edits = |version| Tap::of("openraft", version).map(|tap| tap.patch.edits);
        assert_eq!(edits("0.9.15"), Some("openraft.edits"));
        for version in ["0.10.0-alpha.20", "0.10.2", "0.11.0"] {
            assert_eq!(edits(version), Some("openraft-0.10.edits"), "{version}");
        }
    }

    #[test]
    fn only_criterion_loses_rayon() {
        let args = ["--cfg", "feature=\"plotters\"", "--cfg", "feature=\"rayon\""].map(String::from);
        assert_eq!(adjust_features(args.to_vec(), "criterion", true), args[..2]);
        assert_eq!(adjust_features(args.to_vec(), "ndarray", true), args);
    }

    #[test]
    fn a_copy_is_changed_or_the_error_names_a_version_that_works() {
        let folder = tempfile::tempdir().unwrap();
        let folder = folder.path();
        let from = folder.join("from");
        let to = folder.join("to");
        let patch = Patch { package: "x", versions: ["1.0.0", "1.2.0"], edits: "x.edits" };
        write_if_changed(&folder.join("x.edits"), "replace lib.rs\n-a\n-b\n+c").unwrap();
        write_if_changed(&from.join("lib.rs"), "a\r\nb").unwrap();
        patch.write_copy(folder, &from, &to, "1.1.0").unwrap();
        assert_eq!([&from, &to].map(|one| fs::read_to_string(one.join("lib.rs")).unwrap()), ["a\r\nb", "c"]);
        let error = patch.write_copy(folder, &to, &from, "1.3.0").unwrap_err();
        assert!(
            error.contains("x 1.3.0: lib.rs lacks `a`") && error.ends_with("cargo update x --precise 1.2.0"),
            "{error}"
        );
    }
}

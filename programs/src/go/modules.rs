//! Modules that lack a file for WebAssembly, although the rest of them works there.
//!
//! Go accepts no changed copies inside its cache of modules. So such a module is copied, with one more file, and the compiler sees a `go.mod`
//! of the user that names the copy. Go writes that name into the program, so a server with `-trimpath` sees the copy beside its `go.mod`.

use super::{Package, Toolchain, WASI, flags::Flags, overlay, printed};
use crate::{Failure, cache};
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

/// A file that a module lacks: its place and its text. `None` if this version has all that it needs.
type Missing = fn(&Path) -> Option<(&'static str, String)>;

/// The modules, each with a version that is known to work, and its missing file.
const LACKING: [(&str, &str, Missing); 5] = [
    ("go.etcd.io/bbolt", "v1.5.0", |folder| {
        let is_new = folder.join("internal/common/bolt_amd64.go").exists();
        let (file, package, names) = if is_new {
            ("internal/common/bolt_wasm.go", "common", ["MaxMapSize", "MaxAllocSize"])
        } else {
            ("bolt_wasm.go", "bbolt", ["maxMapSize", "maxAllocSize"])
        };
        (!folder.join(file).exists()).then(|| (file, sizes(package, names)))
    }),
    ("github.com/boltdb/bolt", "v1.3.1", |_| {
        let text = sizes("bolt", ["maxMapSize", "maxAllocSize"]) + "\nvar brokenUnaligned = false\n";
        Some(("bolt_wasm.go", text))
    }),
    ("github.com/hashicorp/go-sockaddr", "v1.0.7", |folder| {
        let text = fs::read_to_string(folder.join("route_info_default.go")).ok()?;
        let is_constraint = |line: &&str| line.starts_with("//go:build") || line.starts_with("// +build");
        let lines = text.split_inclusive('\n').filter(|line| !is_constraint(line));
        Some(("route_info_wasip1.go", lines.collect()))
    }),
    ("github.com/sirupsen/logrus", "v1.7.0", |folder| {
        let names_wasi = |file: fs::DirEntry| {
            let is_check = file.file_name().to_string_lossy().starts_with("terminal_check");
            is_check && fs::read_to_string(file.path()).is_ok_and(|text| text.contains("wasip1"))
        };
        let text = "package logrus\n\nfunc isTerminal(int) bool { return false }\n";
        (!fs::read_dir(folder).ok()?.flatten().any(names_wasi)).then(|| ("terminal_check_wasip1.go", text.into()))
    }),
    ("golang.org/x/sys", "v0.49.0", |_| Some(("unix/raftbox.go", include_str!("sys.go").into()))),
];

/// Adds a hint to the errors of the compiler if they are in one of these modules.
pub(super) fn explain(Failure(mut errors): Failure) -> Failure {
    if let Some((module, known, _)) = LACKING.iter().find(|(module, ..)| errors.contains(&format!("# {module}"))) {
        errors += &format!(
            "\nraftbox cannot adapt this version of {module} to WASI. Version {known} works: go get {module}@{known}"
        );
    }
    Failure(errors)
}

/// The limits of a database, as on a machine with 64 bits.
fn sizes(package: &str, [map, allocation]: [&str; 2]) -> String {
    format!("package {package}\n\nconst {map} = 0xFFFFFFFFFFFF\nconst {allocation} = 0x7FFFFFFF\n")
}

/// A module that a program uses.
#[derive(Debug, PartialEq, Eq)]
struct Used {
    path: String,
    version: String,
    folder: PathBuf,
}

/// Reads the output of `go list`: for each package its import path, its folder, and its module with version and folder.
fn used(lines: &str) -> Vec<Used> {
    let mut all = BTreeMap::new();
    for line in lines.lines() {
        let parts: Vec<&str> = line.split('\t').collect();
        let [package, folder, path, version, module] = parts[..] else { continue };
        // A `vendor` folder has no folders of modules.
        let inner = package.strip_prefix(path).unwrap_or_default().trim_start_matches('/');
        let vendored = || folder.strip_suffix(inner).unwrap_or(folder).trim_end_matches(['/', '\\']);
        let folder = if module.is_empty() { vendored() } else { module }.into();
        all.entry(path.to_owned()).or_insert_with(|| Used { path: path.into(), version: version.into(), folder });
    }
    all.into_values().collect()
}

/// Copies the files of a module, without tests.
fn copy(from: &Path, to: &Path) -> std::io::Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let (name, target) = (entry.file_name(), to.join(entry.file_name()));
        let name = name.to_string_lossy();
        if entry.file_type()?.is_dir() {
            if !["testdata", ".git", "windows", "plan9"].contains(&&*name) {
                copy(&entry.path(), &target)?;
            }
        } else if !name.ends_with("_test.go") {
            // The cache of modules is read-only, and this copy is not.
            fs::write(&target, fs::read(entry.path())?)?;
        }
    }
    Ok(())
}

impl Toolchain {
    /// Adds what the modules of a package lack to an overlay. Returns the new one.
    pub(super) fn complete(
        &self,
        package: &Package,
        flags: &Flags,
        overlay: &Path,
        is_test: bool,
    ) -> Result<PathBuf, Failure> {
        const FORMAT: &str =
            "{{.ImportPath}}\t{{.Dir}}\t{{with .Module}}{{.Path}}\t{{.Version}}\t{{.Dir}}{{else}}\t\t{{end}}";
        let names = fs::read_to_string(package.module.join("go.mod")).unwrap_or_default();
        if !LACKING.iter().any(|(module, ..)| names.contains(module)) {
            return Ok(overlay.to_owned());
        }
        let build = flags.build.iter().filter(|flag| !flag.starts_with("-vet=")).cloned().collect();
        let list = ["list", "-e", "-deps", "-test", "-f", FORMAT].map(str::to_owned).to_vec();
        let lines = printed(&[list, build, vec![package.path.clone()]].concat(), self.place(flags), WASI)?;
        let (mut files, mut edits, mut overlay) = (Vec::new(), Vec::new(), overlay.to_owned());
        for Used { path, version, folder } in used(&lines) {
            let missing =
                LACKING.iter().find(|(module, ..)| *module == path).and_then(|(.., missing)| missing(&folder));
            let Some((file, text)) = missing else { continue };
            if folder.starts_with(&self.modules) {
                let mut copy = self.completed(&path, &folder, file, &text)?;
                // `go test` runs `go vet` in the folder of each package, so that must exist.
                if !is_test && flags.build.iter().any(|flag| flag == "-trimpath") {
                    let (name, beside) = (format!(".raftbox/{path}"), self.work.as_deref().and_then(Path::parent));
                    overlay = overlay::show(&overlay, &copy, &beside.unwrap_or(&package.module).join(&name))?;
                    copy = format!("./{name}").into();
                }
                edits.push(format!("-replace={path}@{version}={}", copy.display()));
            } else {
                files.push((folder.join(file).to_string_lossy().into_owned(), text));
            }
        }
        if !edits.is_empty() {
            files.push(self.edited(package, flags, edits)?);
        }
        if files.is_empty() { Ok(overlay) } else { overlay::extend(&overlay, &files) }
    }

    /// Returns a copy of a module that has one more file.
    fn completed(&self, module: &str, folder: &Path, file: &str, text: &str) -> Result<PathBuf, Failure> {
        let key = format!("{}\0{text}", folder.display());
        let name = module.rsplit('/').next().unwrap_or(module);
        let name = format!("{name}-{:016x}", xxhash_rust::xxh3::xxh3_64(key.as_bytes()));
        let done = self.binaries.with_file_name("modules").join(&name);
        if !done.exists() {
            let begun = done.with_file_name(format!("{name}-{}", std::process::id()));
            let write = || {
                copy(folder, &begun)?;
                if !begun.join("go.mod").exists() {
                    fs::write(begun.join("go.mod"), format!("module {module}\n"))?;
                }
                fs::write(begun.join(file), text)?;
                // Another process may have made it meanwhile.
                fs::rename(&begun, &done).or_else(|error| if done.exists() { Ok(()) } else { Err(error) })
            };
            write().map_err(|error| Failure(format!("{}: cannot copy this module: {error}", folder.display())))?;
        }
        cache::mark_used(&done);
        Ok(done)
    }

    /// Returns the path of the user's `go.mod` or `go.work`, and its text with these changes.
    fn edited(&self, package: &Package, flags: &Flags, edits: Vec<String>) -> Result<(String, String), Failure> {
        let (verb, file) = match &self.work {
            Some(work) => ("work", work.clone()),
            None => ("mod", package.module.join("go.mod")),
        };
        let failed = |error| Failure(format!("{}: cannot copy this file: {error}", file.display()));
        let text = fs::read_to_string(&file).map_err(failed)?;
        let name = format!("{:016x}.{verb}", xxhash_rust::xxh3::xxh3_64(format!("{text}{edits:?}").as_bytes()));
        let copy = self.binaries.join(name);
        fs::create_dir_all(&self.binaries).and_then(|()| fs::write(&copy, text)).map_err(failed)?;
        let target = copy.to_string_lossy().into_owned();
        printed(&[vec![verb.to_owned(), "edit".into()], edits, vec![target]].concat(), self.place(flags), WASI)?;
        let text = fs::read_to_string(&copy).map_err(failed)?;
        Ok((file.to_string_lossy().into_owned(), text))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_in_an_adapted_module_names_a_version_that_works() {
        assert!(explain(Failure("# github.com/boltdb/bolt\nx.go:1: no".into())).0.ends_with("bolt@v1.3.1"));
        assert_eq!(explain(Failure("# example.com/app".into())).0, "# example.com/app");
    }

    #[test]
    fn modules_are_found_in_the_cache_and_in_a_vendor_folder() {
        let lines = "fmt\t/go/src/fmt\t\t\t\n\
                     go.etcd.io/bbolt/errors\t/cache/bbolt@v1/errors\tgo.etcd.io/bbolt\tv1\t/cache/bbolt@v1\n\
                     golang.org/x/sys/unix\t/mine/vendor/golang.org/x/sys/unix\tgolang.org/x/sys\tv2\t\n";
        let found = |path: &str, version: &str, folder: &str| Used {
            path: path.into(),
            version: version.into(),
            folder: folder.into(),
        };
        let expected = [
            found("", "", "/go/src/fmt"),
            found("go.etcd.io/bbolt", "v1", "/cache/bbolt@v1"),
            found("golang.org/x/sys", "v2", "/mine/vendor/golang.org/x/sys"),
        ];
        assert_eq!(used(lines)[1..], expected[1..]);
    }

    #[test]
    fn a_new_database_has_its_limits_in_another_package() {
        let folder = tempfile::tempdir().unwrap();
        let missing = || LACKING[0].2(folder.path());
        assert!(missing().unwrap().1.starts_with("package bbolt\n"));
        fs::create_dir_all(folder.path().join("internal/common")).unwrap();
        fs::write(folder.path().join("internal/common/bolt_amd64.go"), "").unwrap();
        assert!(missing().unwrap().1.starts_with("package common\n"));
        fs::write(folder.path().join("internal/common/bolt_wasm.go"), "").unwrap();
        assert_eq!(missing(), None);
    }
}

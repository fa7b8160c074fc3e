//! Changes the modules of a program. Some lack a file for WebAssembly, and others have failpoints or assertions.
//!
//! Go accepts no changed copies inside its cache of modules. So such a module is copied with its changes, and the compiler sees a `go.mod`
//! of the user that names the copy. Go writes that name into the program, so a server with `-trimpath` sees the copy beside its `go.mod`.

use super::edits::{self, MODULES, STEADY, WATCH};
use super::{Package, Toolchain, WASI, assertions, children, course, failpoints, flags::Flags, overlay, printed};
use crate::edit::Sources;
use raftbox_programs::Failure;
use raftbox_sim::cache;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

/// Adds a hint to the errors of the compiler if they are in one of these modules.
pub(super) fn explain(Failure(mut errors): Failure) -> Failure {
    if let Some((module, known, _)) = MODULES.iter().find(|(module, ..)| errors.contains(&format!("# {module}"))) {
        errors += &format!(
            "\nraftbox cannot adapt this version of {module} to WASI. Version {known} works: go get {module}@{known}"
        );
    }
    Failure(errors)
}

/// A module that a program uses.
#[derive(Debug, PartialEq, Eq)]
struct Used {
    path: String,
    version: String,
    folder: PathBuf,
    /// The sources that the program has of it.
    files: BTreeSet<PathBuf>,
}

impl Used {
    fn sources(&self) -> impl Iterator<Item = (&Path, String)> {
        self.files.iter().filter_map(|file| Some((file.as_path(), fs::read_to_string(file).ok()?)))
    }

    /// Returns its changed and added files by their paths below its folder.
    fn changes(&self, has_failpoints: bool) -> BTreeMap<String, String> {
        let adds = MODULES.iter().find(|(module, ..)| *module == self.path);
        let added = adds.and_then(|(.., adds)| edits::apply(&Sources::new(&self.folder), adds));
        let enabled = has_failpoints.then(|| self.sources()).into_iter().flatten().filter_map(|(file, text)| {
            Some((file.strip_prefix(&self.folder).ok()?.to_string_lossy().into_owned(), failpoints::enable(&text)?))
        });
        added.and_then(|mut added| added.texts.pop_first()).into_iter().chain(enabled).collect()
    }
}

/// Returns a file for a package that declares assertions, with its path. A test has only those of its own package.
fn declaring(all: &[Used], package: &Package, is_test: bool) -> Option<(String, String)> {
    let is_own = |file: &Path| file.parent() == Some(&package.folder);
    let (mut sibling, mut lines) = (None, String::new());
    let modules =
        all.iter().filter(|used| !used.path.is_empty()).filter(|used| !is_test || used.folder == package.module);
    for (file, text) in modules.flat_map(Used::sources).filter(|(file, _)| !is_test || is_own(file)) {
        lines += &assertions::declarations(&text);
        sibling = sibling.or(is_own(file).then_some(text));
    }
    let name = if is_test { "raftbox_assertions_test.go" } else { "raftbox_assertions.go" };
    Some((package.folder.join(name).to_string_lossy().into_owned(), assertions::declaring(&sibling?, &lines)?))
}

/// Reads the output of `go list`: for each package its import path, its folder, its module with version and folder, and its files.
fn used(lines: &str) -> Vec<Used> {
    let mut all = BTreeMap::new();
    for line in lines.lines() {
        let parts: Vec<&str> = line.split('\t').collect();
        let [package, folder, path, version, module, ref files @ ..] = parts[..] else { continue };
        let files = files.iter().filter(|file| !file.is_empty()).map(|file| Path::new(folder).join(file));
        // A `vendor` folder has no folders of modules.
        let inner = package.strip_prefix(path).unwrap_or_default().trim_start_matches('/');
        let vendored = || folder.strip_suffix(inner).unwrap_or(folder).trim_end_matches(['/', '\\']);
        let folder = if module.is_empty() { vendored() } else { module }.into();
        let new = || Used { path: path.into(), version: version.into(), folder, files: BTreeSet::new() };
        all.entry(path.to_owned()).or_insert_with(new).files.extend(files);
    }
    all.into_values().collect()
}

/// The additions of raftbox to a build.
pub(super) struct Completed {
    pub(super) overlay: PathBuf,
    /// The programs that a test can start, each with its name and the path of its sources.
    pub(super) programs: Vec<(String, String)>,
    /// Whether it is the lab of a course.
    pub(super) is_course: bool,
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
    /// Adds the changes of the modules of a package to an overlay.
    pub(super) fn complete(
        &self,
        package: &Package,
        flags: &Flags,
        overlay: &Path,
        is_test: bool,
    ) -> Result<Completed, Failure> {
        const FORMAT: &str = "{{.ImportPath}}\t{{.Dir}}\t{{with .Module}}{{.Path}}\t{{.Version}}\t{{.Dir}}{{else}}\t\t{{end}}\t{{if not .Standard}}{{join .GoFiles \"\t\"}}{{end}}";
        let has_failpoints = !is_test && flags.is_steady() && !self.missing.contains(&STEADY.1);
        let listed = |pattern: &String, is_test: bool| {
            let build = flags.build.iter().filter(|flag| !flag.starts_with("-vet=")).cloned().collect();
            let list = ["list", "-e", "-deps", &format!("-test={is_test}"), "-f", FORMAT].map(str::to_owned).to_vec();
            printed(&[list, build, vec![pattern.clone()]].concat(), self.place(flags), WASI)
        };
        let own = |all: &[Used]| {
            let own = all.iter().filter(|used| is_test && (used.path.is_empty() || used.folder == package.module));
            Vec::from_iter(own.flat_map(Used::sources).map(|(file, text)| (file.to_owned(), text)))
        };
        let mut lines = listed(&package.pattern(), is_test)?;
        let programs = children::programs(&package.module, &own(&used(&lines))).into_iter();
        let programs = Vec::from_iter(programs.map(|(name, source)| (name, super::relative(flags, &source))));
        lines.extend(programs.iter().flat_map(|(_, pattern)| listed(pattern, false)));
        let all = used(&lines);
        let can_watch = flags.is_steady() && !flags.is_unwatched && !self.missing.contains(&WATCH.1);
        let watched = can_watch.then(|| course::watched(&own(&all))).flatten();
        let is_course = watched.is_some();
        let (mut files, mut edits, mut overlay) = (Vec::new(), Vec::new(), overlay.to_owned());
        files.extend(assertions::are_on(flags).then(|| declaring(&all, package, is_test)).flatten());
        files.extend(watched.into_iter().flatten().map(|(file, text)| (file.to_string_lossy().into_owned(), text)));
        for used @ Used { path, version, folder, .. } in all.iter().filter(|used| !used.path.is_empty()) {
            let changes = used.changes(has_failpoints);
            if folder.starts_with(&self.modules) && !changes.is_empty() {
                let mut copy = self.completed(path, folder, &changes)?;
                // `go test` runs `go vet` in the folder of each package, so that must exist.
                if !is_test && flags.build.iter().any(|flag| flag == "-trimpath") {
                    let (name, beside) = (format!(".raftbox/{path}"), self.work.as_deref().and_then(Path::parent));
                    overlay = overlay::show(&overlay, &copy, &beside.unwrap_or(&package.module).join(&name))?;
                    copy = format!("./{name}").into();
                }
                edits.push(format!("-replace={path}@{version}={}", copy.display()));
            } else {
                files
                    .extend(changes.into_iter().map(|(file, text)| (folder.join(file).to_string_lossy().into(), text)));
            }
        }
        if !edits.is_empty() {
            files.push(self.edited(package, flags, edits)?);
        }
        let overlay = if files.is_empty() { overlay } else { overlay::extend(&overlay, &files)? };
        Ok(Completed { overlay, programs, is_course })
    }

    /// Returns a copy of a module with these files.
    fn completed(&self, module: &str, folder: &Path, files: &BTreeMap<String, String>) -> Result<PathBuf, Failure> {
        let key = files.values().fold(folder.display().to_string(), |key, text| key + "\0" + text);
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
                files.iter().try_for_each(|(file, text)| fs::write(begun.join(file), text))?;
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
        let file = file.to_string_lossy().into_owned();
        let args = [vec![verb.to_owned(), "edit".into(), "-print".into()], edits, vec![file.clone()]].concat();
        Ok((file, printed(&args, self.place(flags), WASI)?))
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
            files: BTreeSet::new(),
        };
        let expected = [
            found("", "", "/go/src/fmt"),
            found("go.etcd.io/bbolt", "v1", "/cache/bbolt@v1"),
            found("golang.org/x/sys", "v2", "/mine/vendor/golang.org/x/sys"),
        ];
        assert_eq!(used(lines)[1..], expected[1..]);
    }
}

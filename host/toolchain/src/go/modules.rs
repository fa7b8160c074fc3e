//! Adds the changed files of modules to Go's overlay: those for Linux, and those with taps, failpoints or assertions.
//!
//! Go refuses an overlay for files in its module cache. So the compiler sees the user's `go.mod` with a `replace`, which moves such a
//! module to another folder with the files that the build needs. Go writes that path into the program. So a server with `-trimpath`
//! gets a path relative to its `go.mod`, which is the same on any machine.

use super::edits::{self, MODULES, STEADY, WATCH};
use super::linux_files::Chosen;
use super::listing::Module;
use super::{Package, Toolchain, WASI, assertions, course, failpoints, flags::Flags, overlay, printed, taps};
use crate::edit::Sources;
use crate::tested;
use raftbox_programs::Failure;
use raftbox_sim::cache;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

/// The new texts of some files of a package, by their names. A file without a text is hidden.
pub(super) type Changes = BTreeMap<String, String>;

/// Returns the paths and texts of the files of some packages.
fn sources<'a>(all: impl Iterator<Item = &'a Chosen<'a>>) -> Vec<(PathBuf, String)> {
    let files = all.flat_map(|Chosen { package, .. }| package.files.iter().map(|file| package.folder.join(file)));
    files.filter_map(|file| Some((fs::read_to_string(&file).ok()?, file))).map(|(text, file)| (file, text)).collect()
}

/// Returns the sources that the user's module has in the build of a test.
pub(super) fn own_sources(all: &BTreeMap<&str, Chosen<'_>>, package: &Package) -> Vec<(PathBuf, String)> {
    sources(
        all.values()
            .filter(|Chosen { package: one, .. }| one.module.path.is_empty() || one.module.folder == package.module),
    )
}

/// Returns a file for a package that declares assertions, with its path. A test has only those of its own package.
fn declaring(all: &BTreeMap<&str, Chosen<'_>>, package: &Package, is_test: bool) -> Option<(String, String)> {
    let (mut sibling, mut lines) = (None, String::new());
    let counts =
        |one: &&Chosen<'_>| !one.package.module.path.is_empty() && (!is_test || one.package.folder == package.folder);
    for (file, text) in sources(all.values().filter(counts)) {
        lines += &assertions::declarations(&text);
        sibling = sibling.or((file.parent() == Some(&package.folder)).then_some(text));
    }
    let name = if is_test { "raftbox_assertions_test.go" } else { "raftbox_assertions.go" };
    Some((package.folder.join(name).to_string_lossy().into_owned(), assertions::declaring(&sibling?, &lines)?))
}

/// Returns the version of a module. `replace` can choose another one than `require`. The user's own module has none.
fn version(Module { version, folder, .. }: &Module) -> String {
    let name = folder.file_name().unwrap_or_default().to_string_lossy();
    name.rsplit_once("@v").map_or(version.clone(), |(_, version)| format!("v{version}"))
}

/// Returns the edited files of a module, and a warning if the edits were not tested with its version, or do not fit.
fn patched(module @ Module { path, folder, .. }: &Module) -> (Sources, Option<String>) {
    let sources = Sources::new(folder);
    let Some(patch) = MODULES.iter().find(|patch| patch.module == path) else { return (sources, None) };
    let version = version(module);
    let (edited, known) = (edits::apply(&sources, patch.edits), patch.versions[1]);
    let warning = match edited {
        None => Some(format!("has changed, so raftbox cannot adapt it. Version {known} works: go get {path}@{known}")),
        Some(_) => tested::warning(&version, patch.versions).filter(|_| !version.is_empty()),
    };
    (edited.unwrap_or(sources), warning.map(|warning| format!("{path} {version} {warning}")))
}

/// Returns the files of a package that are among the edited ones of its module, and those with failpoints, by their names.
fn edited_files(Chosen { package, .. }: &Chosen<'_>, edited: &Sources, has_failpoints: bool) -> Changes {
    let Module { path, folder, .. } = &package.module;
    let own = edited.texts.iter().filter_map(|(file, text)| {
        let file = folder.join(file);
        Some((
            file.file_name().filter(|_| file.parent() == Some(&package.folder))?.to_string_lossy().into_owned(),
            text.clone(),
        ))
    });
    let files = package.files.iter().filter(|_| has_failpoints && !path.is_empty());
    files.filter_map(|file| Some((file.clone(), failpoints::enable(&package.read(file))?))).chain(own).collect()
}

/// Copies a file, unless that is done. Another process can do the same meanwhile.
fn copy(to: &Path, from: &Path) -> std::io::Result<()> {
    if to.exists() {
        return Ok(());
    }
    let begun = to.with_extension(format!("{}-{:?}", std::process::id(), std::thread::current().id()));
    to.parent().map_or(Ok(()), fs::create_dir_all)?;
    // The cache of modules is read-only, and this copy is not.
    fs::write(&begun, fs::read(from)?)?;
    fs::rename(&begun, to)
}

/// The additions of raftbox to a build.
pub(super) struct Completed {
    pub(super) overlay: PathBuf,
    /// The packages that have other files than for WASI.
    pub(super) changed: BTreeSet<String>,
    /// The packages with a tap.
    pub(super) tapped: Vec<String>,
    /// Whether it is the lab of a course.
    pub(super) is_course: bool,
}

/// The place at which Go sees a module.
struct Shown {
    folder: PathBuf,
    /// Its name in `go.mod`, if that is not its own folder.
    name: Option<String>,
    /// Whether only the overlay has it.
    is_virtual: bool,
}

impl Toolchain {
    /// Returns the place for a module with changes. Go runs `go vet` and the assembler in the folder of a package, so they need a real one.
    fn shown(&self, module: &Module, package: &Package, can_be_virtual: bool) -> Shown {
        if !module.folder.starts_with(&self.modules) {
            return Shown { folder: module.folder.clone(), name: None, is_virtual: false };
        } else if can_be_virtual {
            let name = format!(".raftbox/{}", module.path.replace('/', "_"));
            let beside = self.work.as_deref().and_then(Path::parent).unwrap_or(&package.module);
            return Shown { folder: beside.join(&name), name: Some(format!("./{name}")), is_virtual: true };
        }
        let (name, key) = (module.path.rsplit('/').next().unwrap_or_default(), module.folder.to_string_lossy());
        let name = format!("{name}-{:016x}", xxhash_rust::xxh3::xxh3_64(key.as_bytes()));
        let folder = self.binaries.with_file_name("modules").join(name);
        Shown { name: Some(folder.display().to_string()), folder, is_virtual: false }
    }

    /// Returns the edited files of a module, with the taps of these packages. Adds the packages with a tap to a list.
    fn with_taps(&self, module: &Module, packages: &[&Chosen<'_>], flags: &Flags, tapped: &mut Vec<String>) -> Sources {
        let (mut sources, warning) = patched(module);
        warning.into_iter().for_each(|warning| self.warn(warning));
        for chosen in packages.iter().filter(|_| flags.has_taps()) {
            let (path, version) = (&chosen.package.path, version(module));
            let Some(tap) = taps::of(chosen.package) else { continue };
            match tap.apply(chosen, &sources) {
                Err(file) => self.warn(taps::unfit(chosen.package, &format!("its {file} has changed"))),
                Ok(with_tap) => {
                    let warning =
                        tested::warning(&version, tap.versions).filter(|_| !version.is_empty() && tap.package == path);
                    warning.into_iter().for_each(|warning| self.warn(format!("{path} {version} {warning}")));
                    sources = with_tap;
                    tapped.push(path.clone());
                }
            }
        }
        sources
    }

    /// Adds the changes of the packages of a build to an overlay.
    pub(super) fn complete(
        &self,
        package: &Package,
        is_test: bool,
        all: &BTreeMap<&str, Chosen<'_>>,
        flags: &Flags,
        tests: &Changes,
    ) -> Result<Completed, Failure> {
        let (overlay, tested) = (self.overlay.as_path(), &package.folder);
        let has_failpoints = !is_test && flags.is_steady() && !self.missing.contains(&STEADY.1);
        let is_trimmed = !is_test && flags.build.iter().any(|flag| flag == "-trimpath");
        let mut modules: BTreeMap<&Module, Vec<&Chosen<'_>>> = BTreeMap::new();
        all.values().for_each(|chosen| modules.entry(&chosen.package.module).or_default().push(chosen));
        let (mut texts, mut files, mut edits, mut changed) = (Vec::new(), Vec::new(), Vec::new(), BTreeSet::new());
        let mut tapped = Vec::new();
        for (module, packages) in modules {
            let has_assembler = || packages.iter().any(|one| !one.is_for_linux() && one.package.has_assembler());
            let shown = self.shown(module, package, is_trimmed && !has_assembler());
            let (before, mut own) = (texts.len(), vec![(shown.folder.join("go.mod"), module.file.clone())]);
            let patched = self.with_taps(module, &packages, flags, &mut tapped);
            for chosen @ Chosen { package, .. } in packages {
                let folder = shown.folder.join(package.folder.strip_prefix(&module.folder).unwrap_or(&package.folder));
                let mut changes = edited_files(chosen, &patched, has_failpoints);
                let edited = changes.clone();
                // The text of a file reaches the program through a hash, so with `-trimpath` it must not name a folder of this machine.
                let named = if is_trimmed { Path::new("/").join(&package.path) } else { package.folder.clone() };
                chosen.select(&mut changes, &named);
                changed.extend((changes != edited).then(|| package.path.clone()));
                if package.folder == *tested {
                    changes.extend(tests.clone());
                }
                texts.extend(
                    changes.into_iter().map(|(file, text)| (folder.join(file).to_string_lossy().into_owned(), text)),
                );
                let assembler = package.assembler.iter().filter(|_| !shown.is_virtual);
                let names = package.files.iter().chain(&package.others).chain(assembler);
                own.extend(names.map(|file| (folder.join(file), package.folder.join(file))));
            }
            let Some(name) = shown.name.filter(|_| texts.len() > before) else { continue };
            edits.push(format!("-replace={}@{}={name}", module.path, module.version));
            if shown.is_virtual {
                files.append(&mut own);
            } else {
                let failure = |error| Failure(format!("{}: cannot copy this module: {error}", module.folder.display()));
                own.iter().try_for_each(|(to, from)| copy(to, from)).map_err(failure)?;
                cache::mark_used(&shown.folder);
            }
        }
        let can_watch = is_test && flags.is_steady() && !flags.is_unwatched && !self.missing.contains(&WATCH.1);
        let watched = can_watch.then(|| course::watched(&own_sources(all, package))).flatten();
        let is_course = watched.is_some();
        texts.extend(assertions::are_on(flags).then(|| declaring(all, package, is_test)).flatten());
        texts.extend(watched.into_iter().flatten().map(|(file, text)| (file.to_string_lossy().into_owned(), text)));
        if !edits.is_empty() {
            texts.push(self.edited(flags, edits)?);
        }
        let overlay = if texts.is_empty() { overlay.to_owned() } else { overlay::extend(overlay, &files, &texts)? };
        Ok(Completed { overlay, changed, tapped, is_course })
    }

    /// Returns the path of the user's `go.mod` or `go.work`, and its text with these changes.
    fn edited(&self, flags: &Flags, edits: Vec<String>) -> Result<(String, String), Failure> {
        let (verb, file) = match &self.work {
            Some(work) => ("work", work.clone()),
            None => ("mod", self.main.clone()),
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
    fn a_module_has_the_version_of_its_folder_and_warns_of_an_untested_one() {
        let warning = |path: &str, version: &str, folder: &str| {
            let module =
                Module { path: path.into(), version: version.into(), folder: folder.into(), ..Module::default() };
            patched(&module).1.unwrap_or_default()
        };
        let sys = "golang.org/x/sys";
        assert!(warning(sys, "v0.999.0", "vendor/sys").starts_with("golang.org/x/sys v0.999.0 is newer than v0."));
        assert!(warning(sys, "v0.13.0", "x/sys@v0.999.0").contains("v0.999.0 is newer"));
        assert_eq!(
            [warning(sys, "v0.999.0", "x/sys@v0.13.0"), warning(sys, "", "sys"), warning("a", "v9.0.0", "a")],
            [""; 3]
        );
    }
}

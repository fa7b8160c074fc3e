//! Builds one package: lists its dependencies, chooses their files, and runs Go.

use super::edits::SYSTEM;
use super::flags::Flags;
use super::linux_files::{self, Chosen};
use super::listing::Listing;
use super::modules::{self, Changes, Completed};
use super::native::{self, Certainty, Need};
use super::{LINUX, Package, Toolchain, WASI, children, printed, taps};
use raftbox_programs::Failure;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// Whether the compiler or the linker has errors in a package.
fn blames(errors: &str, path: &str) -> bool {
    let names = |line: &str| line.strip_prefix("# ").and_then(|rest| rest.split(' ').next()) == Some(path);
    let is_of_linker = |line: &str| line.contains("relocation target") || line.starts_with("link: ");
    errors.lines().any(|line| names(line) || is_of_linker(line) && line.trim_start_matches("link: ").starts_with(path))
}

fn refusal<'a>(needs: impl Iterator<Item = &'a Need>) -> Option<Failure> {
    Some(Vec::from_iter(needs.map(|need| need.text.as_str())).join("\n")).filter(|text| !text.is_empty()).map(Failure)
}

/// Returns the first message of the compiler.
pub(super) fn first_error(errors: &str) -> &str {
    errors
        .lines()
        .find(|line| line.contains(".go:"))
        .or(errors.lines().find(|line| !line.starts_with('#')))
        .unwrap_or_default()
        .trim()
}

impl Toolchain {
    /// Adds the packages that some patterns need on Linux, and for WASI.
    fn list_both(
        &self,
        patterns: &[String],
        with_tests: bool,
        flags: &Flags,
        [linux, wasi]: &mut [Listing; 2],
    ) -> Result<(), Failure> {
        let system = if self.missing.contains(&SYSTEM.1) { WASI } else { LINUX };
        std::thread::scope(|scope| {
            let linux = scope.spawn(|| self.list(patterns, with_tests, flags, system, linux));
            self.list(patterns, with_tests, flags, WASI, wasi).and(linux.join().expect("it does not panic"))
        })
    }

    /// Returns the packages of a build. `failed` are those whose files for Linux do not compile.
    fn choose<'a>(
        &self,
        listings: &'a mut [Listing; 2],
        failed: &BTreeSet<String>,
        flags: &Flags,
    ) -> Result<BTreeMap<&'a str, Chosen<'a>>, Failure> {
        let portable = linux_files::portable(&listings[0], failed);
        let unknown = Vec::from_iter(portable.iter().filter(|path| !listings[1].contains_key(*path)).cloned());
        if !unknown.is_empty() {
            let mut more = Listing::new();
            self.list(&unknown, false, flags, WASI, &mut more)?;
            for (path, mut package) in more {
                package.is_root = false;
                listings[1].entry(path).or_insert(package);
            }
        }
        Ok(linux_files::choose(listings, &portable))
    }

    /// Fails if a package needs native code. The compiler decides on those that may do without.
    fn check(&self, needs: &[Need], flags: &Flags, overlay: &Path) -> Result<(), Failure> {
        let with = |certainty| needs.iter().filter(move |need| need.certainty == certainty);
        refusal(with(Certainty::Certain)).map_or(Ok(()), Err)?;
        with(Certainty::Stub).for_each(|need| self.warn(need.text.clone()));
        let paths = Vec::from_iter(with(Certainty::Likely).map(|need| need.path.clone()));
        let build = flags.build.iter().filter(|flag| !flag.starts_with("-vet=")).cloned().collect();
        let own = ["list", "-export", "-overlay", &overlay.to_string_lossy()].map(str::to_owned).to_vec();
        let errors = (!paths.is_empty())
            .then(|| printed(&[own, build, paths].concat(), self.place(flags), WASI).err())
            .flatten();
        errors
            .and_then(|errors| refusal(with(Certainty::Likely).filter(|need| blames(&errors.0, &need.path))))
            .map_or(Ok(()), Err)
    }

    /// Builds a program, or the tests of a package with the programs that they start. `tests` changes its files with tests.
    pub(super) fn compile(
        &self,
        verb: &[&str],
        package: &Package,
        plain: &Flags,
        tests: &Changes,
    ) -> Result<Vec<u8>, Failure> {
        let (flags, is_test) = (&self.with_assertions(package, plain), verb[0] == "test");
        let (mut listings, mut failed) = (Default::default(), BTreeMap::<String, Failure>::new());
        self.list_both(&package.patterns(), is_test, flags, &mut listings)?;
        let own = is_test.then(|| modules::own_sources(&linux_files::choose(&listings, &BTreeSet::new()), package));
        let programs = children::programs(&package.module, &own.unwrap_or_default()).into_iter();
        let programs = Vec::from_iter(programs.map(|(name, source)| (name, super::relative(flags, &source))));
        // The test may never start these programs. So a build error in one is stored in its place, and does not fail this build.
        let of_test = BTreeSet::from_iter(listings[0].keys().cloned());
        for (_, pattern) in &programs {
            drop(self.list_both(std::slice::from_ref(pattern), false, flags, &mut listings));
        }
        loop {
            let all = self.choose(&mut listings, &failed.keys().cloned().collect(), flags)?;
            let Completed { overlay, changed, tapped, is_course } =
                self.complete(package, is_test, &all, flags, tests)?;
            let needs = Vec::from_iter(native::needs(&all).into_iter().filter(|need| of_test.contains(&need.path)));
            self.check(&needs, flags, &overlay)?;
            // The test code of older labs does not pass today's `go vet`.
            let words = [verb, if is_course { &["-vet=off"] } else { &[] }].concat();
            let errors = match self.link(&words, &package.patterns(), &package.folder, flags, &overlay) {
                Err(errors) => errors,
                Ok(mut module) => {
                    if flags.tap == Some(true) && all.values().all(|chosen| taps::of(chosen.package).is_none()) {
                        self.warn(format!("`tap = true` has no effect: {} uses no library with a tap", package.path));
                    }
                    for (path, Failure(errors)) in &failed {
                        self.warn(format!(
                            "{path} runs its files for WASI, because those for Linux do not compile: {}",
                            first_error(errors)
                        ));
                    }
                    for (name, pattern) in programs {
                        let built = self.link(&["build"], &[pattern], &package.module.join(&name), flags, &overlay);
                        raftbox_programs::add_program(
                            &mut module,
                            &name,
                            &built.unwrap_or_else(|failure| failure.0.into()),
                        );
                    }
                    return Ok(module);
                }
            };
            if let Some(path) = tapped.iter().find(|path| blames(&errors.0, path)) {
                let module = self.compile(verb, package, &Flags { tap: Some(false), ..plain.clone() }, tests)?;
                self.warn(taps::unfit(all[path.as_str()].package, first_error(&errors.0)));
                return Ok(module);
            }
            let again = Vec::from_iter(
                changed.into_iter().filter(|path| blames(&errors.0, path) && !failed.contains_key(path)),
            );
            if again.is_empty() {
                let undefined_in = |path: &str| format!("undefined: {}.", path.rsplit('/').next().unwrap_or(path));
                let lacks = |need: &&Need| errors.0.contains(&undefined_in(&need.path));
                // The files for WASI of a package can lack a name that another package uses.
                let is_cause = |path: &String| errors.0.contains(path) || errors.0.contains(&undefined_in(path));
                let Failure(text) =
                    failed.into_iter().find(|(path, _)| is_cause(path)).map_or(errors.clone(), |(_, first)| first);
                return Err(Failure(
                    needs.iter().filter(lacks).fold(text, |text, need| format!("{text}\n{}", need.text)),
                ));
            }
            failed.extend(again.into_iter().map(|path| (path, errors.clone())));
        }
    }
}

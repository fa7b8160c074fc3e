//! Builds test programs with the user's Go or cargo, or reads them from a file.

use crate::environment::{Environment, variables};
use crate::{Error, pack};
use raftbox_programs::Settings;
use raftbox_toolchain::census::LeftOut;
use raftbox_toolchain::go::flags::Flags;
use raftbox_toolchain::go::{Package, Tests, Toolchain, Uncompiled, harness};
use raftbox_toolchain::rust::{Artifact, Cargo, Limits, built_with};
use raftbox_tools::error::wrong;
use raftbox_tools::files;
use raftbox_tools::scope::{Item, Scope, Topic};
use serde::{Deserialize, Serialize};
use std::io::Write;
use std::path::Path;

/// The description of a module in errors.
pub(crate) const COMMAND: &str = "WASI command; `cargo build --target wasm32-wasip1` makes one";

/// The flags of `cargo test` whose value can be the next word.
const VALUES: [&str; 17] = [
    "-p",
    "--package",
    "--exclude",
    "--bin",
    "--example",
    "--test",
    "--bench",
    "-F",
    "--features",
    "-j",
    "--profile",
    "--manifest-path",
    "--config",
    "--color",
    "-Z",
    "--lockfile-path",
    "-m",
];
/// The flags that raftbox refuses, each with the reason.
const REFUSED: [(&str, &str); 4] = [
    ("--doc", "raftbox does not run doctests; use `cargo test --doc`"),
    ("--target", "raftbox always builds for WASI"),
    ("--target-dir", "raftbox builds in its cache; see `raftbox cache`"),
    ("--message-format", "use --format json"),
];

/// The language of a test program, which says how it reports failures.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Language {
    Go,
    Rust,
    Wasi,
}

/// A test program as a module.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Binary {
    /// Its package, its main source file or its path.
    pub(crate) name: String,
    pub(crate) language: Language,
    /// The module. It is empty if raftbox can run none of the tests.
    #[serde(skip)]
    pub(crate) module: Vec<u8>,
    pub(crate) settings: Settings,
    /// Whether the user wants the output of a run that passes.
    pub(crate) is_verbose: bool,
    /// Whether each Go test runs in an instance of its own.
    #[serde(default)]
    pub(crate) runs_apart: bool,
    /// Whether some seeds also run them in one instance.
    #[serde(default)]
    pub(crate) also_together: bool,
    /// Whether seed 0 also runs them twice in one instance.
    #[serde(default)]
    pub(crate) repeats: bool,
    /// The tests that the build has left out.
    #[serde(default)]
    pub(crate) left_out: LeftOut,
}

impl Binary {
    /// Returns a program whose tests run together and print their output.
    fn new(name: String, language: Language, module: Vec<u8>, settings: Settings) -> Self {
        Self {
            name,
            language,
            module,
            settings,
            is_verbose: true,
            runs_apart: false,
            also_together: false,
            repeats: false,
            left_out: Vec::new(),
        }
    }

    /// Returns its package, or nothing for a WASI command: that has only a path, and its first argument already names the file.
    pub(super) fn package(&self) -> String {
        if self.language == Language::Wasi { String::new() } else { self.name.clone() }
    }
}

/// Reads a WASI command that sees `root`, or the programs in a pack. They get these arguments and variables.
pub(crate) fn command(
    file: &Path,
    args: &[String],
    env: &[(String, String)],
    root: &Path,
) -> Result<Vec<Binary>, Error> {
    let mut binaries = if pack::is_one(file) {
        pack::read_tests(file)?
    } else {
        let (name, module) = (file.to_string_lossy().into_owned(), files::read(file, COMMAND)?);
        if !module.starts_with(b"\0asm") {
            let others = "`raftbox hunt` runs scenarios and cluster files, and `raftbox replay` runs saved runs";
            return Err(wrong(format!("{name}: this is not a WebAssembly module; {others}")));
        }
        let mut settings = Settings::new(name.rsplit(['/', '\\']).next().unwrap_or(&name).to_owned());
        settings.mounts = vec![("/".into(), root.to_owned())];
        vec![Binary::new(name, Language::Wasi, module, settings)]
    };
    for Binary { settings, .. } in &mut binaries {
        settings.args.extend(args.iter().cloned());
        settings.environment.retain(|(name, _)| env.iter().all(|(given, _)| given != name));
        settings.environment.extend(env.iter().cloned());
    }
    Ok(binaries)
}

/// Finds the user's Go, and warns about changes that this version does not allow.
pub(crate) fn toolchain(
    flags: &Flags,
    environment: &Environment,
    warnings: &mut dyn Write,
) -> Result<Toolchain, Error> {
    let go = Toolchain::find(&environment.builds().join("go"), flags).map_err(|failure| wrong(failure.0))?;
    warn_of_builds(&go, warnings)?;
    Ok(go)
}

/// Prints the new warnings of the builds.
pub(crate) fn warn_of_builds(go: &Toolchain, warnings: &mut dyn Write) -> std::io::Result<()> {
    go.take_warnings().iter().try_for_each(|warning| writeln!(warnings, "warning: {warning}"))
}

/// Builds the tests of a Go package.
pub(crate) fn go_package(
    go: &Toolchain,
    flags: &Flags,
    package: &Package,
    environment: &Environment,
    warnings: &mut dyn Write,
) -> Result<(Binary, Option<Uncompiled>), Error> {
    let shown = environment.show_progress(&format!("compiling {}", package.path));
    let built = go.build_tests(package, flags);
    drop(shown);
    warn_of_builds(go, warnings)?;
    let Tests { module, uncompiled, left_out } = built.map_err(|failure| Error::Build(failure.0))?;
    if let Some(Uncompiled { files, reason }) = &uncompiled {
        let (name, files) = (&package.path, files.join(", "));
        writeln!(
            warnings,
            "warning: {name}: the tests in {files} do not run: they do not compile for wasip1: {reason}"
        )?;
    }
    let module = module.unwrap_or_default();
    let (name, mut settings) = (package.path.clone(), go.layout(package).settings(&module, flags, &variables()));
    let (is_verbose, runs_apart, also_together) = (flags.is_verbose, flags.is_steady(), flags.has_overlap());
    if flags.has_overlap() {
        harness::install(&mut settings);
        harness::allow_overlap(&mut settings, &module);
    }
    let binary = Binary::new(name, Language::Go, module, settings);
    Ok((Binary { is_verbose, runs_apart, also_together, repeats: flags.repeats(), left_out, ..binary }, uncompiled))
}

/// Builds the tests of all Go packages in some flags.
pub(crate) fn go_packages(
    flags: &Flags,
    environment: &Environment,
    warnings: &mut dyn Write,
) -> Result<Vec<Binary>, Error> {
    let (go, mut binaries) = (toolchain(flags, environment, warnings)?, Vec::new());
    for package in go.packages(flags).map_err(|failure| wrong(failure.0))? {
        binaries.push(go_package(&go, flags, &package, environment, warnings)?.0);
    }
    Ok(binaries)
}

/// Finds the workspace of a folder, and reports the parts of it that cannot work.
pub(crate) fn cargo(
    folder: &Path,
    flags: Vec<String>,
    for_tests: bool,
    environment: &Environment,
    out: &mut dyn Write,
) -> Result<Cargo, Error> {
    let is_given = |name: &str| flags.iter().any(|flag| flag.split('=').next() == Some(name));
    if let Some((flag, why)) = REFUSED.iter().find(|(name, _)| is_given(name)) {
        return Err(wrong(format!("{flag}: {why}")));
    }
    let cargo = Cargo::find(folder, flags, &environment.builds()).map_err(|failure| wrong(failure.0))?;
    let Limits { errors, warnings } = cargo.limits(for_tests).map_err(|failure| wrong(failure.0))?;
    for warning in warnings {
        writeln!(out, "warning: {warning}")?;
    }
    out.flush()?;
    if errors.is_empty() { Ok(cargo) } else { Err(wrong(errors.join("\n"))) }
}

/// Returns a scope that lists how these modules were built, such as the C compiler and replaced allocators.
pub(crate) fn scope_of_builds<'a>(modules: impl IntoIterator<Item = &'a Vec<u8>>) -> Scope {
    let mut scope = Scope::default();
    for choice in modules.into_iter().flat_map(|module| built_with(module)) {
        scope.add(Topic::Build, choice, Item::counted(1));
    }
    scope
}

/// Separates the flags of cargo from the arguments of the tests.
fn parted(words: &[String]) -> (Vec<String>, Vec<String>) {
    let (mut flags, mut args, mut words) = (Vec::new(), Vec::new(), words.iter().cloned());
    while let Some(word) = words.next() {
        match word.as_str() {
            "--" => args.extend(words.by_ref()),
            flag if VALUES.contains(&flag) => flags.extend([word].into_iter().chain(words.next())),
            flag if flag.starts_with('-') => flags.push(word),
            _ => args.push(word),
        }
    }
    (flags, args)
}

/// Builds the tests of the Rust packages in a folder. `words` are those of `cargo test`.
pub(crate) fn cargo_tests(
    folder: &Path,
    words: &[String],
    environment: &Environment,
    warnings: &mut dyn Write,
) -> Result<Vec<Binary>, Error> {
    let (flags, args) = parted(words);
    let _shown = environment.log_progress("compiling the tests");
    let cargo = cargo(folder, flags, true, environment, warnings)?;
    let binary = |artifact: Artifact| {
        let mut settings = cargo.settings(&artifact, &variables());
        settings.args.extend(args.iter().cloned());
        let name = artifact.source.to_string_lossy().into_owned();
        Binary { left_out: artifact.left_out, ..Binary::new(name, Language::Rust, artifact.module, settings) }
    };
    let artifacts = cargo.build(true, environment.progress).map_err(|failure| Error::Build(failure.0))?;
    Ok(artifacts.into_iter().map(binary).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_and_words_after_two_dashes_are_for_the_tests() {
        let (flags, args) =
            parted(&"-p a pop --lib --test=b -- --skip c".split(' ').map(Into::into).collect::<Vec<_>>());
        assert_eq!([flags.join(" "), args.join(" ")], ["-p a --lib --test=b", "pop --skip c"]);
    }
}

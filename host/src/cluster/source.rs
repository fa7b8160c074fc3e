//! Builds a program from its source, or reads its module.

use crate::Error;
use crate::environment::Environment;
use crate::environment::variables;
use crate::test::build::{COMMAND, cargo, toolchain, warn_of_builds};
use raftbox_client::{Config, Dialect, Protocol};
use raftbox_observe::logs::progress::APPLIED;
use raftbox_programs::Settings;
use raftbox_scenario::{self as scenario, Scenario, Setting, Source};
use raftbox_toolchain::go::SCHEDULE;
use raftbox_toolchain::go::flags::Flags;
use raftbox_toolchain::go::{Program, Unbuilt, harness};
use raftbox_toolchain::surroundings::{describes_machine, move_sources, passed_on};
use raftbox_tools::error::wrong;
use raftbox_tools::files;
use std::collections::BTreeSet;
use std::io::Write;
use std::path::Path;

/// The flags with which Go builds the same program in any folder. Those of the user follow, and can undo them.
const PORTABLE: [&str; 2] = ["-trimpath", "-buildvcs=false"];
/// The start of an entry of `flags` that builds a Go program with the standard library of an earlier schedule.
const SCHEDULE_FLAG: &str = "--schedule=";
/// The first schedule whose library can run in a cluster.
const FIRST_SCHEDULE: u8 = 3;

/// Builds or reads a program, and adds the names of the variables that it gets from the user's shell to `inherited`.
pub(super) fn build(
    source: &scenario::Program,
    scenario: &Scenario,
    inherited: &mut BTreeSet<String>,
    environment: &Environment,
    warnings: &mut dyn Write,
) -> Result<(Vec<u8>, Settings), Error> {
    let Some((kind, path)) = source.sources().next() else { return Ok(client(source, scenario)) };
    // A test finds its folder and its variables as in `go test`.
    let is_test = kind == Source::GoTest;
    let mut shell = variables();
    shell.retain(|(name, _)| is_test || (kind != Source::Wasm && !describes_machine(name)));
    let (module, mut settings) = if kind == Source::Rust {
        rust(path, &source.flags, &shell, environment, warnings)?
    } else if kind == Source::Wasm {
        let module = files::read(path, COMMAND)?;
        let mut settings = Settings::new(path.file_name().unwrap_or_default().to_string_lossy().into_owned());
        let folder = path.parent().filter(|folder| *folder != Path::new("")).unwrap_or(Path::new("."));
        settings.mounts = vec![("/".into(), folder.to_owned())];
        (module, settings)
    } else {
        let _shown = environment.show_progress(&format!("compiling {}", path.display()));
        go(path, source, is_test, &shell, environment, warnings)?
    };
    if !module.starts_with(b"\0asm") {
        let what = if kind == Source::Wasm {
            "this is no WebAssembly; build it for wasm32-wasip1"
        } else {
            "this is a library; expected the folder of a main package"
        };
        return Err(wrong(format!("{}: {what}", path.display())));
    }
    settings.ignores_facts = source.tap == Some(false);
    settings.args.extend(source.args.iter().cloned());
    settings.environment.retain(|(name, _)| !source.env.contains_key(name));
    inherited.extend(passed_on(&settings, &shell).map(str::to_owned));
    settings.environment.extend(source.env.clone());
    if matches!(kind, Source::Go | Source::Rust) {
        move_sources(&mut settings, &module);
    }
    settings.mounts.extend(source.files.iter().map(|(path, source)| (path.clone(), source.into())));
    Ok((module, settings))
}

/// Returns the built-in client.
fn client(source: &scenario::Program, scenario: &Scenario) -> (Vec<u8>, Settings) {
    // An operator can send requests without a client.
    let keys = scenario.client.as_ref().unwrap_or(source);
    let or = |text: &Option<String>, default: &str| text.as_deref().unwrap_or(default).to_owned();
    let scenario::Program { read, write, .. } = source;
    let cas = &keys.release.clone().or_else(|| source.cas.clone());
    let (protocol, port) = match source.protocol.expect("a program without a source has a protocol") {
        scenario::Protocol::Etcd => (Protocol::Etcd, 2379),
        scenario::Protocol::Redis => {
            (Protocol::Redis(or(read, Protocol::REDIS[0]), or(write, Protocol::REDIS[1]), cas.clone()), 6379)
        }
        scenario::Protocol::Http => {
            (Protocol::Http(or(read, "GET /{key}"), or(write, "PUT /{key} {value}"), cas.clone()), 80)
        }
    };
    let texts = |signs: &[Setting]| signs.iter().map(ToString::to_string).collect();
    let dialect = Dialect {
        headers: keys.headers.clone(),
        answer: keys.answer.clone(),
        mismatch: texts(&keys.mismatch),
        rejected: texts(&keys.rejected),
        unknown: texts(&keys.unknown),
        missing: texts(&keys.missing),
        delete: source.delete.clone(),
        ..Dialect::default()
    };
    let config = Config {
        padding: keys.padding.map_or_else(|| protocol.padding(), |padding| padding.0),
        kind: keys.workload.unwrap_or_default(),
        admin: keys.admin.iter().map(|admin| (admin.request.clone(), admin.every.0.saturating_mul(1_000))).collect(),
        state: keys.state.clone(),
        applied: scenario.programs().find_map(|(_, program)| program.log.get(APPLIED).cloned()),
        list: scenario.operator.as_ref().and_then(|operator| operator.list.clone()),
        setup: source.request.clone(),
        stale_reads: keys.stale_reads,
        dialect,
        protocol,
        port: source.port.and_then(|port| port.try_into().ok()).unwrap_or(port),
        servers: source.servers.iter().map(|name| name.0.program()).collect(),
        workers: source.workers.unwrap_or(4),
        keys: source.keys.unwrap_or(3),
        timeout: source.timeout.unwrap_or(scenario::TIMEOUT).0.saturating_mul(1_000),
    };
    (config.encode(), Settings::new("client".into()))
}

fn rust(
    path: &Path,
    flags: &[String],
    shell: &[(String, String)],
    environment: &Environment,
    warnings: &mut dyn Write,
) -> Result<(Vec<u8>, Settings), Error> {
    let _shown = environment.log_progress(&format!("compiling {}", path.display()));
    let cargo = cargo(path, flags.to_vec(), false, environment, warnings)?;
    let mut programs = cargo
        .build(false, environment.progress)
        .map_err(|failure| Error::Build(format!("{} does not build\n{failure}", path.join("Cargo.toml").display())))?;
    let manifest =
        std::fs::read_to_string(path.join("Cargo.toml")).ok().and_then(|text| text.parse::<toml::Table>().ok());
    let default = manifest.as_ref().and_then(|manifest| manifest.get("package")?.get("default-run")?.as_str());
    if let Some(place) = programs.iter().position(|program| Some(program.name.as_str()) == default) {
        programs = vec![programs.remove(place)];
    }
    let names: Vec<&str> = programs.iter().map(|program| program.name.as_str()).collect();
    let what = match names[..] {
        [] => "this package has no program; for an example, add flags = [\"--example\", \"NAME\"]".into(),
        [first, _, ..] => {
            format!("choose one of the programs {}, for example flags = [\"--bin\", \"{first}\"]", names.join(", "))
        }
        [_] => {
            let settings = cargo.settings(&programs[0], shell);
            return Ok((programs.remove(0).module, settings));
        }
    };
    Err(wrong(format!("{}: {what}", path.join("Cargo.toml").display())))
}

/// Returns the schedule that the flags of a Go program name, if they name one.
fn schedule_in(words: &[String]) -> Result<Option<u8>, Error> {
    let Some(text) = words.iter().rev().find_map(|word| word.strip_prefix(SCHEDULE_FLAG)) else { return Ok(None) };
    match text.parse() {
        Ok(schedule @ FIRST_SCHEDULE..=SCHEDULE) => Ok(Some(schedule)),
        _ => Err(wrong(format!(
            "`flags` has {SCHEDULE_FLAG}{text}; expected a number from {FIRST_SCHEDULE} to {SCHEDULE}"
        ))),
    }
}

fn go(
    path: &Path,
    scenario::Program { flags: words, tap, .. }: &scenario::Program,
    is_test: bool,
    shell: &[(String, String)],
    environment: &Environment,
    warnings: &mut dyn Write,
) -> Result<(Vec<u8>, Settings), Error> {
    let failed = |failure: raftbox_programs::Failure| Error::Build(failure.0);
    let portable = PORTABLE.iter().filter(|_| !is_test).map(|flag| (*flag).to_owned());
    let of_go = words.iter().filter(|word| !word.starts_with(SCHEDULE_FLAG)).cloned();
    let mut flags = Flags::split(&portable.chain(of_go).collect::<Vec<_>>()).map_err(wrong)?;
    flags.schedule = schedule_in(words)?;
    (flags.is_for_cluster, flags.tap) = (true, *tap);
    if !is_test && std::mem::take(&mut flags.test) != Flags::split(&[]).map_err(wrong)?.test {
        return Err(wrong(format!(
            "{}: `flags` takes the flags of `go build`; those of the program belong in `args`",
            path.display()
        )));
    }
    (flags.folder, flags.packages) = (Some(std::path::absolute(path)?), vec![".".into()]);
    let (module, layout) = if is_test {
        let go = toolchain(&flags, environment, warnings)?;
        let built = go.packages(&flags).and_then(|all| Ok((go.build(&all[0], &flags)?, go.layout(&all[0]))));
        warn_of_builds(&go, warnings)?;
        built.map_err(failed)?
    } else {
        let mut warn = |all: &[String]| all.iter().try_for_each(|warning| writeln!(warnings, "warning: {warning}"));
        match Program::build(&environment.builds(), &flags, &variables()) {
            Ok(Program { module, layout, warnings }) => warn(&warnings).map(|()| (module, layout))?,
            Err(Unbuilt::NoGo(failure)) => return Err(wrong(failure.0)),
            Err(Unbuilt::Errors(failure, warnings)) => return Err(warn(&warnings).map(|()| failed(failure))?),
        }
    };
    let mut settings = layout.settings(&module, &flags, shell);
    if is_test && flags.has_overlap() {
        harness::allow_overlap(&mut settings, &module);
    }
    Ok((module, settings))
}

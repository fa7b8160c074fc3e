//! Adds lines of the user's source to an *account*, the explanation of a failure.
//!
//! An ordinary run records no stack traces. So the account names the events whose traces it wants, and the run is
//! repeated with an engine that records them. A *guest*, a Raft node written for raftbox, is first built again with
//! line tables. An ordinary program needs no second build.

use super::crates;
use super::guests::{Guests, WithLineTables};
use super::nodes::Nodes;
use crate::environment::{ENDS_SEEDS, Environment};
use raftbox_explain::failure::FailureAccount;
use raftbox_programs::unwind;
use raftbox_scenario::plan::Header;
use raftbox_sim::engine::Abort;
use raftbox_sim::engine::wasmtime::{Unwinder, Wasmtime};
use raftbox_sim::simulation::RecordedStep;
use raftbox_sim::stacks::{Events, Wanted};
use std::path::Path;
use std::sync::atomic::Ordering;

impl Nodes {
    /// Adds the lines of the source, or the reason why raftbox does not know them. The built-in nodes get neither.
    pub(super) fn add_stacks<'a>(
        &self,
        account: &mut FailureAccount,
        header: &'a Header,
        events: &'a dyn Fn() -> Events<'a>,
        environment: &Environment,
    ) -> Result<(), Abort> {
        // A guest in JavaScript reports its lines in its own events, so it needs no second run.
        if let Some(guests) = self.guests() {
            let has_noted_lines = account.add_noted_sources(events);
            let may_have_line_tables = guests.all.iter().any(|guest| guest.path.is_some() && guest.script().is_none());
            if has_noted_lines || !may_have_line_tables {
                return Ok(());
            }
        }

        let requests = account.wanted_stacks(events);
        let mut numbers = requests.events();
        // The turn of an endless loop is too dear to repeat, and the message of its failure has its stack.
        if account.breach.is_endless_loop()
            && let Some(turn) = RecordedStep::all(events()).take_while(|step| step.first <= account.breach.event).last()
        {
            numbers.retain(|number| *number < turn.first);
        }
        let wanted = &Wanted { header, events, numbers };
        if wanted.numbers.is_empty() {
            return Ok(());
        }

        let result = match self {
            Self::Programs(servers) => servers.engine(&servers.disk).stacks(wanted),
            Self::Guests(guests, _) => {
                let arena = header.plan.scenario.arena.0;
                match guests.with_line_tables.get_or_init(|| build_with_line_tables(guests, arena, environment)) {
                    Ok(WithLineTables { compiled, unwinders }) => Wasmtime::stacks(compiled, unwinders, wanted),
                    Err(reason) => {
                        account.no_source = Some(format!("not known: {}", raftbox_event::printable(reason)));
                        return Ok(());
                    }
                }
            }
        };

        // After Ctrl-C, the second run may have ended early, so its result means nothing.
        if ENDS_SEEDS.load(Ordering::Relaxed) {
            return Ok(());
        }
        match result? {
            Some(stacks) => account.add_stacks(&requests, &stacks),
            None => account.no_source = Some("not known: the run that records stacks has other events".into()),
        }
        Ok(())
    }
}

/// Builds the crates of guests again with line tables. A guest that is given as a `.wasm` file must have them already.
///
/// `arena` is the size of a node's memory.
fn build_with_line_tables(guests: &Guests, arena: u64, environment: &Environment) -> Result<WithLineTables, String> {
    let mut admitted_modules = Vec::new();
    let mut unwinders = Vec::new();
    for guest in &guests.all {
        let module = match &guest.path {
            Some(folder) if folder.is_dir() => {
                let _progress = environment.show_build(&format!("compiling {} with line tables", folder.display()));
                &crates::build_with_lines(folder)?
            }
            _ => &guest.bytes,
        };

        // The module is rewritten before it runs, so an unwinder needs both forms.
        let admitted = guest.admit(module, arena, environment).map_err(|error| error.to_string())?;
        unwinders.push(match &guest.path {
            Some(path) => Some(create_unwinder(path, module, &admitted.bytes)?),
            None => None,
        });
        admitted_modules.push(admitted);
    }

    let compiled = super::guests::compile(admitted_modules, environment).map_err(|error| error.to_string())?;
    Ok(WithLineTables { compiled, unwinders })
}

/// Returns what turns the stack of a user's guest into lines. `path` is its module, or the folder of its crate.
fn create_unwinder(path: &Path, module: &[u8], rewritten_module: &[u8]) -> Result<Unwinder, String> {
    let real_path = std::fs::canonicalize(path).unwrap_or_default();
    let has_manifest = |folder: &&Path| folder.is_absolute() && folder.join("Cargo.toml").is_file();
    let crate_folder = real_path.ancestors().find(has_manifest).map(Path::to_string_lossy).unwrap_or_default();

    unwind::guest_unwinder(module, rewritten_module, &crate_folder).ok_or_else(|| {
        format!("{} has no line tables; pass the folder of its crate, or build it with `debug = 1`", path.display())
    })
}

//! Adds the places in the user's source to an account. It repeats the run with an engine that records stacks.

use super::crates;
use super::guests::{Guests, WithLineTables};
use super::nodes::Nodes;
use crate::environment::{ENDS_SEEDS, Environment};
use raftbox_explain::failure::FailureAccount;
use raftbox_programs::unwind;
use raftbox_scenario::plan::Header;
use raftbox_sim::engine::Abort;
use raftbox_sim::engine::wasmtime::Wasmtime;
use raftbox_sim::stacks::{Events, Wanted};
use std::path::Path;
use std::sync::atomic::Ordering;

/// Builds the crates of guests again with line tables. A guest that is given as a `.wasm` file must have them already.
fn readable(guests: &Guests, arena: u64, environment: &Environment) -> Result<WithLineTables, String> {
    let (mut admitted, mut unwinders) = (Vec::new(), Vec::new());
    for guest in &guests.all {
        let path = guest.path.as_deref();
        let folder = path.and_then(|path| std::fs::canonicalize(path).ok());
        let folder = folder.as_deref().and_then(|path| path.ancestors().find(|one| one.join("Cargo.toml").is_file()));
        let rebuilt = path.filter(|path| path.is_dir()).map(|path| {
            let _shown = environment.show_progress(&format!("compiling {} with line tables", path.display()));
            crates::build_with_lines(path)
        });
        let rebuilt = rebuilt.transpose()?;
        let module = rebuilt.as_deref().unwrap_or(&guest.bytes);
        let runs = guest.admit(module, arena, environment).map_err(|error| error.to_string())?;
        let unwinder = |path: &Path| {
            let folder = folder.map(Path::to_string_lossy).unwrap_or_default();
            unwind::guest_unwinder(module, &runs.bytes, &folder).ok_or_else(|| {
                format!(
                    "{} has no line tables; pass the folder of its crate, or build it with `debug = 1`",
                    path.display()
                )
            })
        };
        unwinders.push(path.map(unwinder).transpose()?);
        admitted.push(runs);
    }
    let compiled = super::guests::compile(admitted, environment).map_err(|error| error.to_string())?;
    Ok(WithLineTables { compiled, unwinders })
}

impl Nodes {
    /// Adds the places, or the reason why raftbox does not know them. The built-in nodes have none.
    pub(super) fn add_stacks<'a>(
        &self,
        account: &mut FailureAccount,
        header: &'a Header,
        events: &'a dyn Fn() -> Events<'a>,
        environment: &Environment,
    ) -> Result<(), Abort> {
        if let Some(guests) = self.guests() {
            let may_have_line_tables = guests.all.iter().any(|guest| guest.path.is_some() && guest.script().is_none());
            if account.add_noted_sources(events) || !may_have_line_tables {
                return Ok(());
            }
        }

        let stacks = account.wanted_stacks(events);
        let wanted = &Wanted { header, events, numbers: stacks.events() };
        let found = match self {
            _ if wanted.numbers.is_empty() => return Ok(()),
            Self::Programs(servers) => servers.engine(&servers.disk).stacks(wanted),
            Self::Guests(guests, _) => {
                match guests
                    .with_line_tables
                    .get_or_init(|| readable(guests, header.plan.scenario.arena.0, environment))
                {
                    Ok(WithLineTables { compiled, unwinders }) => Wasmtime::stacks(compiled, unwinders, wanted),
                    Err(reason) => {
                        account.no_source = Some(format!("not known: {}", raftbox_event::printable(reason)));
                        return Ok(());
                    }
                }
            }
        };
        match found {
            _ if ENDS_SEEDS.load(Ordering::Relaxed) => {}
            Ok(Some(found)) => account.add_stacks(&stacks, &found),
            Ok(None) => account.no_source = Some("not known: the run that records stacks has other events".into()),
            Err(abort) => return Err(abort),
        }
        Ok(())
    }
}

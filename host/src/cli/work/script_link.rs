//! Opens and makes the links of *scripts*, which are Raft nodes in JavaScript. A *link* is a text that encodes a run.
//!
//! A usual link has only the hash of its *guest*, the module that the nodes run. A *workshop link* contains the whole
//! script, and the hash of its *interpreter*. Attached to that interpreter, the script becomes the guest.

use crate::Error;
use crate::cli::results::opened_link::StageVerdict;
use crate::cluster::guests::Guests;
use crate::cluster::{Nodes, scripts};
use crate::environment::Environment;
use raftbox_gate::script;
use raftbox_scenario::Scenario;
use raftbox_scenario::compat::kept_releases;
use raftbox_scenario::plan::{Header, sha256};
use raftbox_sim::engine::wasmtime::Wasmtime;
use raftbox_teaching::workshop::{self, WorkshopLink};
use raftbox_tools::error::wrong;
use raftbox_tools::share_link::{Broken, Written};
use std::rc::Rc;

/// A workshop link with an interpreter for it.
pub(crate) struct ScriptLink {
    pub(crate) link: WorkshopLink,
    /// The link's own interpreter, or the current one if that is unknown.
    interpreter: Vec<u8>,
}

impl ScriptLink {
    pub(crate) fn open(link: WorkshopLink, environment: &Environment) -> Result<Self, Error> {
        // The interpreter of an earlier release comes first, because the current one may need a build.
        let interpreter = match link.release().and_then(|_| kept_releases::guest(&link.interpreter)) {
            Some((_, kept)) => kept,
            None => scripts::interpreter(environment)?,
        };
        Ok(Self { link, interpreter })
    }

    pub(crate) fn is_interpreter_unknown(&self) -> bool {
        sha256(&self.interpreter) != self.link.interpreter
    }

    /// Judges the run of the link as the workshop does. Returns `None` if the link belongs to no stage.
    pub(crate) fn judge_by_stage(&self, nodes: &Nodes, header: &Header) -> Result<Option<StageVerdict>, Error> {
        let WorkshopLink { stage, script, .. } = &self.link;
        let Nodes::Guests(_, compiled) = nodes else { return Ok(None) };
        if stage.is_empty() {
            return Ok(None);
        }

        let verdict = workshop::judge(&Rc::new(Wasmtime::new(compiled)?), header)?;
        Ok(Some(StageVerdict::new(stage, script, verdict)))
    }

    /// Returns the guests that have made the shared run, as far as raftbox has them.
    pub(crate) fn guests(&self, scenario: &Scenario, environment: &Environment) -> Result<Guests, Error> {
        self.guests_with(&self.interpreter, scenario, environment)
    }

    /// Returns the guests that run the script with an interpreter.
    pub(crate) fn guests_with(
        &self,
        interpreter: &[u8],
        scenario: &Scenario,
        environment: &Environment,
    ) -> Result<Guests, Error> {
        let module =
            script::attach(interpreter, &self.link.script).map_err(|error| wrong(format!("--link: {error}")))?;
        Guests::with_default(scenario, &module, "the script of the link", environment)
    }
}

/// Returns the workshop link of a run, or `None` if the module is no script.
pub(crate) fn encode(module: &[u8], stage: &str, run: &Written) -> Result<Option<String>, Broken> {
    let (interpreter, Some(text)) = script::split(module) else { return Ok(None) };
    let link = WorkshopLink {
        script: text.into(),
        stage: stage.into(),
        interpreter: sha256(interpreter),
        run: Some(run.clone()),
    };
    link.encode().map(Some)
}

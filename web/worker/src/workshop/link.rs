//! Encodes and decodes links to the workshop, the page on which users write a Raft node in JavaScript (a *script*).
//!
//! A link has the script, the current *stage* of the exercise, and optionally one run. That run repeats exactly only
//! with the same *interpreter*, the WebAssembly module that executes scripts. So the link also has its hash. A *plan
//! file* is a run file without events, and the *digest* is the hash of a run's events.

use crate::plan_file;
use raftbox_scenario::plan::{Header, sha256};
use raftbox_sim::gate::script;
use raftbox_teaching::workshop::{InterpreterChoice, UNKNOWN_INTERPRETER, WorkshopLink};
use raftbox_tools::run_file::RunFile;
use raftbox_tools::share_link::{ShareLink, Written};
use serde_json::json;
use wasm_bindgen::JsError;
use wasm_bindgen::prelude::wasm_bindgen;

/// A link to the workshop.
#[wasm_bindgen]
pub struct Link(WorkshopLink);

#[wasm_bindgen]
impl Link {
    /// Creates a link without a run.
    #[wasm_bindgen(constructor)]
    #[must_use]
    pub fn new(script: String, stage: String, interpreter: &[u8]) -> Self {
        Self(WorkshopLink { script, stage, interpreter: sha256(interpreter), run: None })
    }

    /// Adds the run of a plan file, the event to show, and the digest if that is known.
    ///
    /// # Errors
    /// If the file is damaged.
    pub fn set_run(&mut self, file: &[u8], cursor: u64, digest: Option<String>) -> Result<(), JsError> {
        let file = RunFile::read(file)?;
        let header = file.header();
        let guest = header.guests.first().cloned().unwrap_or_default();

        let mut link = ShareLink { cursor: Some(cursor), ..ShareLink::new(header.plan.clone(), &guest) };
        if let Some(digest) = digest.and_then(|digest| digest.parse().ok()) {
            link = link.with_digest(digest);
        }
        self.0.run = Some(Written { link, format: header.format_of(file.identity()) });
        Ok(())
    }

    /// Returns the text after the `#` of its address.
    ///
    /// # Errors
    /// If no link can hold this script or this run.
    pub fn encode(&self) -> Result<String, JsError> {
        Ok(self.0.encode()?)
    }

    /// Reads an address. Returns `None` if that has no script.
    ///
    /// # Errors
    /// If the link is damaged.
    pub fn decode(text: &str) -> Result<Option<Link>, JsError> {
        if WorkshopLink::is_one(text) { Ok(Some(Self(WorkshopLink::decode(text)?))) } else { Ok(None) }
    }

    /// Returns its content as JSON. If it needs the interpreter of an earlier release, `kept` is the hash of that one.
    #[must_use]
    pub fn content(&self, interpreter: &[u8]) -> String {
        let choice = self.0.choose_interpreter(&sha256(interpreter));
        let run = self.0.run.as_ref().map(|written| &written.link);
        let content = json!({
            "script": self.0.script,
            "stage": self.0.stage,
            "kept": matches!(choice, InterpreterChoice::Kept(_)).then_some(&self.0.interpreter),
            "warning": matches!(choice, InterpreterChoice::Unknown).then_some(UNKNOWN_INTERPRETER),
            "cursor": run.and_then(|run| run.cursor),
            "digest": run.and_then(|run| run.digest).map(|digest| format!("{:016x}", u64::from_be_bytes(digest))),
        });
        content.to_string()
    }

    /// Returns the plan file of its run with an interpreter, if it has a run.
    ///
    /// # Errors
    /// If the run needs other nodes than the script.
    pub fn file(&self, interpreter: &[u8]) -> Result<Option<Vec<u8>>, JsError> {
        let Some(written) = &self.0.run else { return Ok(None) };
        let plan = written.link.plan.clone();
        if plan.scenario.has_programs() || plan.scenario.guests().iter().any(Option::is_some) {
            return Err(JsError::new("this run has other nodes than the script, so only the command can repeat it"));
        }

        let header = Header::by(plan, vec![sha256(&script::attach(interpreter, &self.0.script)?)]);
        Ok(Some(plan_file(&header, &header.identity(written.format))))
    }
}

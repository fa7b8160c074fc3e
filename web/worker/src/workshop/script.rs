//! Runs a user's Raft node in JavaScript (a *script*) in a web worker: judges its runs, shrinks a failure, or replays.
//!
//! The *interpreter* is a WebAssembly module that executes scripts. With the script's text attached, it is a *guest*,
//! a node that the simulator can run. A *stage* of the workshop is a list of runs that the script must pass, and a
//! *finding* describes a failure. A run travels between workers as a *plan file*, a run file without events.

use super::Account;
use crate::plan_file;
use crate::replay::Replay;
use raftbox_scenario::plan::{Header, sha256};
use raftbox_sim::gate::portable::Admitted;
use raftbox_sim::gate::{self, script};
use raftbox_teaching::workshop::{self, Finding, Verdict};
use raftbox_tools::run_file::RunFile;
use raftbox_web_engine::engine::Browser;
use serde_json::json;
use std::rc::Rc;
use wasm_bindgen::JsError;
use wasm_bindgen::prelude::wasm_bindgen;

#[wasm_bindgen]
extern "C" {
    /// A JavaScript object that receives the progress of shrinking.
    pub type Progress;
    #[wasm_bindgen(method)]
    fn report(this: &Progress, trials: u64);
}

/// Checks an interpreter, and adds a limit on its work in one call. That is slow, so the page keeps the result.
///
/// # Errors
/// If the module is not a guest.
#[wasm_bindgen]
pub fn admit(interpreter: &[u8]) -> Result<Vec<u8>, JsError> {
    let admitted = gate::admit(interpreter, Some(workshop::ARENA))?.metered();
    gate::fits_browser(&admitted.bytes)?;
    Ok(Admitted::of(interpreter, admitted).write())
}

/// A run, with its finding if it has failed.
#[wasm_bindgen(getter_with_clone)]
pub struct Run {
    /// Its plan file.
    pub file: Vec<u8>,
    /// Its description, and its finding or the reason why it has no verdict.
    pub json: String,
}

impl Run {
    /// `identity` has the bytes with which the hash of the run starts.
    fn new(header: &Header, identity: &[u8], verdict: Option<&Verdict>) -> Self {
        let (finding, not_set_up) = match verdict {
            Some(Verdict::Failed(finding)) => (Some(finding), None),
            Some(Verdict::NotSetUp(reason)) => (None, Some(reason)),
            Some(Verdict::Passed) | None => (None, None),
        };
        let finding = finding.map(|finding| {
            json!({
                "property": finding.property,
                "sentence": finding.sentence,
                "rule": finding.rule,
                "function": finding.function,
                "event": finding.event,
                "stack": finding.stack,
                "duty": finding.account.as_ref().map(|account| &account.duty),
                "account": finding.account.as_ref().map(Account::encode),
            })
        });
        let plan = &header.plan;
        let json = json!({
            "about": plan.scenario.about,
            "seed": plan.seed.to_string(),
            "finding": finding,
            "notSetUp": not_set_up,
        });
        Self { file: plan_file(header, identity), json: json.to_string() }
    }

    fn of_finding(finding: Finding) -> Self {
        let header = finding.header.clone();
        Self::new(&header, &header.bytes(), Some(&Verdict::Failed(Box::new(finding))))
    }
}

/// A script with its interpreter.
#[wasm_bindgen]
pub struct Script {
    text: String,
    interpreter: Admitted,
    /// The hash of the guest, as the command computes it.
    sha256: String,
    /// The last engine, and the size of its nodes' memory.
    engine: Option<(u64, Rc<Browser>)>,
    /// The finding of the run that was judged last.
    finding: Option<Finding>,
}

#[wasm_bindgen]
impl Script {
    /// Takes an interpreter, the result of [`admit`] for it, and the text of a script.
    ///
    /// # Errors
    /// If the script is too long.
    #[wasm_bindgen(constructor)]
    pub fn new(interpreter: &[u8], admitted: &[u8], text: String) -> Result<Script, JsError> {
        let sha256 = sha256(&script::attach(interpreter, &text)?);
        let interpreter = Admitted::read(admitted).ok_or_else(|| JsError::new("the interpreter was not admitted"))?;
        Ok(Self { text, interpreter, sha256, engine: None, finding: None })
    }

    /// Returns the runs of a stage, without judging them.
    ///
    /// # Errors
    /// If there is no such stage.
    pub fn runs(&self, stage: &str) -> Result<Vec<Run>, JsError> {
        let stage = workshop::stage(stage).ok_or_else(|| JsError::new("there is no such stage"))?;
        let plans = stage.runs(&self.interpreter.declaration).into_iter();
        let headers = plans.map(|plan| Header::by(plan, vec![self.sha256.clone()]));
        Ok(headers.map(|header| Run::new(&header, &header.bytes(), None)).collect())
    }

    /// Judges the run of a plan file.
    ///
    /// # Errors
    /// If the browser failed.
    pub fn judge(&mut self, file: &[u8]) -> Result<Run, JsError> {
        let file = RunFile::read(file)?;
        let header = file.header();
        let verdict = workshop::judge(&self.engine(&header)?, &header)?;
        self.finding = if let Verdict::Failed(finding) = &verdict { Some(Finding::clone(finding)) } else { None };

        // Judging can find the failure in a changed plan. Any other run keeps its identity, and so its hash.
        Ok(match verdict {
            Verdict::Failed(finding) if finding.header != header => Run::of_finding(*finding),
            _ => Run::new(&header, file.identity(), Some(&verdict)),
        })
    }

    /// Returns a smaller run with the failure of the last judged one, if there is any.
    ///
    /// # Errors
    /// If the browser failed.
    pub fn shrink(&mut self, progress: &Progress) -> Result<Option<Run>, JsError> {
        let Some(finding) = self.finding.take() else { return Ok(None) };
        let engine = self.engine(&finding.header)?;
        let smaller = workshop::shrink(&engine, &finding, &mut |trials, _| progress.report(trials))?;
        Ok(smaller.map(Run::of_finding))
    }

    /// Starts to record the run of a plan file.
    ///
    /// # Errors
    /// If the browser failed.
    pub fn replay(&mut self, file: &[u8]) -> Result<Replay, JsError> {
        let file = RunFile::read(file)?;
        Ok(Replay::start(&self.engine(&file.header())?, &file)?)
    }

    fn engine(&mut self, header: &Header) -> Result<Rc<Browser>, JsError> {
        let arena = header.plan.scenario.arena.0;
        if let Some((size, engine)) = &self.engine
            && *size == arena
        {
            return Ok(Rc::clone(engine));
        }

        let bytes = script::attach(&gate::resize(&self.interpreter.bytes, arena), &self.text)?;
        let guest = Admitted { sha256: self.sha256.clone(), bytes, ..self.interpreter.clone() };
        let engine = Rc::new(Browser::new(vec![guest])?);
        self.engine = Some((arena, Rc::clone(&engine)));
        Ok(engine)
    }
}

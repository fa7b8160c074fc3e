//! The evidence of a run for `inspector.js`. All answers are JSON, and that script has their types.

use raftbox_check::programs::entry_in;
use raftbox_check::{Breach, Ruling};
use raftbox_event::{Endpoint, is_client, printable};
use raftbox_explain::evidence::Evidence;
use raftbox_explain::failure::{FailureAccount, PICTURE_WIDTH};
use raftbox_explain::judged_run::JudgedRun;
use raftbox_explain::view::{EventRef, Recording};
use raftbox_explain::{figure, perfetto, watched_run};
use raftbox_observe::files::{Listed, Restart};
use raftbox_tools::run_file::RunFile;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use wasm_bindgen::JsError;
use wasm_bindgen::prelude::wasm_bindgen;

#[wasm_bindgen]
extern "C" {
    /// Describes the messages of a run.
    pub type Describer;
    #[wasm_bindgen(method)]
    fn describe(this: &Describer, message: &[u8]) -> Option<String>;
}

/// A run with its evidence.
#[wasm_bindgen]
pub struct Inquiry {
    file: RunFile,
    account: Option<FailureAccount>,
    evidence: Evidence,
}

#[wasm_bindgen]
impl Inquiry {
    /// Reads a run file. `failure` has its first violation and its harm as JSON, if it has any. `logged` has
    /// the event, the node and the text of each line that guests have logged.
    ///
    /// # Errors
    /// If the file is damaged.
    #[wasm_bindgen(constructor)]
    #[allow(clippy::needless_pass_by_value, reason = "JavaScript passes lists by value")]
    pub fn new(
        file: &[u8],
        failure: Vec<String>,
        logged: Vec<String>,
        describer: &Describer,
    ) -> Result<Inquiry, JsError> {
        let file = RunFile::read(file)?;
        let plan = file.header().plan;
        let breach = match failure.first() {
            None => None,
            // The page has only the words of a violation by programs, because this module judges them.
            Some(_) if plan.scenario.has_programs() => {
                let rulings = JudgedRun::of(&plan, file.events()).rulings;
                rulings.iter().filter_map(Ruling::breach).min_by_key(|breach| breach.event).cloned()
            }
            Some(json) => Some(serde_json::from_str(json)?),
        };
        let describe = &mut |message: &[u8]| describer.describe(message);
        let mut evidence = Evidence::collect(&plan, file.events(), breach.as_ref(), describe);
        let mut moments = (0..).zip(file.events()).map(|(event, (at, _))| EventRef { event, at }).peekable();
        for [event, node, text] in logged.as_chunks().0 {
            let (event, node) = (event.parse()?, node.parse()?);
            while moments.next_if(|moment| moment.event < event).is_some() {}
            moments.peek().into_iter().for_each(|moment| evidence.add_logged(*moment, node, text.clone()));
        }
        drop(moments);
        let harm: Option<Breach> = failure.last().map(|json| serde_json::from_str(json)).transpose()?;
        let account = watched_run::account(&file.header(), &|| file.events()).or_else(|| {
            let mut account = FailureAccount::new(&evidence, breach.as_ref()?);
            if let Some(harm) = harm.filter(|harm| harm.event > account.breach.event) {
                account.end_with(&harm);
            }
            account.add_lanes(&plan.scenario, file.events(), describe);
            Some(account)
        });
        Ok(Self { file, account, evidence })
    }

    /// Takes the account of the command, which has the results of more runs, if it is about this failure. Returns whether it is.
    ///
    /// # Errors
    /// If it is no account.
    pub fn adopt(&mut self, findings: &[u8]) -> Result<bool, JsError> {
        let (found, seed): (Value, _) = (serde_json::from_slice(findings)?, self.file.header().plan.seed);
        let is_it = |own: &&mut FailureAccount| found["seed"] == seed && found["event"] == own.breach.event.get();
        let Some(own) = self.account.as_mut().filter(is_it) else { return Ok(false) };
        own.breach = std::mem::replace(own, serde_json::from_value(found)?).breach;
        Ok(true)
    }

    /// Returns the picture of the failure for a width, or else for a file.
    #[must_use]
    pub fn picture(&self, width: Option<u16>) -> String {
        self.account.iter().map(|account| account.picture(width.unwrap_or(PICTURE_WIDTH), width.is_some())).collect()
    }

    /// Returns its report.
    #[must_use]
    pub fn markdown(&self) -> String {
        self.account.iter().map(|account| account.markdown(None)).collect()
    }

    /// Returns the account of the failure, or `null`.
    #[must_use]
    pub fn account(&self) -> String {
        json!(self.account).to_string()
    }

    /// Returns the steps of the failure with their figures, or `null`.
    ///
    /// # Errors
    /// If the file is damaged.
    pub fn beats(&self, describer: &Describer) -> Result<String, JsError> {
        let mut recording = Recording::of(&self.file.header().plan.scenario);
        let is_lab = watched_run::is_one(&self.file.header());
        let describe =
            |bytes: &[u8]| if is_lab { Some(String::from_utf8_lossy(bytes).into()) } else { describer.describe(bytes) };
        recording.extend(self.file.body(), describe)?;
        Ok(json!(self.account.as_ref().map(|account| figure::of_failure(&recording, account))).to_string())
    }

    /// Returns the details of the operation that begins or ends in an event, or `null`.
    #[must_use]
    pub fn operation(&self, event: u64) -> String {
        json!(self.evidence.operation_in(event).and_then(|began| self.evidence.details(began))).to_string()
    }

    /// Returns all lines that the programs print.
    #[must_use]
    pub fn output(&self) -> String {
        let is_lab = watched_run::is_one(&self.file.header());
        let lines = self.evidence.output().iter().map(|line| {
            let is_tester = is_client(line.node) && is_lab;
            let machine = if is_tester { "test".into() } else { Endpoint::of_node(line.node).to_string() };
            let text = line.text.replace('\t', "    ");
            json!({ "event": line.moment.event, "at_us": line.moment.at, "mark": machine, "text": printable(&text), "history": entry_in(&text).is_some() })
        });
        Value::from_iter(lines).to_string()
    }

    /// Returns the event and the time of each restart of a machine, and whether its files have lost something.
    #[must_use]
    pub fn restarts(&self, node: u32) -> String {
        let own = self.evidence.restarts().iter().filter(|restart| restart.node == node);
        Value::from_iter(
            own.map(|one| json!({ "event": one.event.0, "at_us": one.event.1, "lost": !one.losses.is_empty() })),
        )
        .to_string()
    }

    /// Returns the files before and after the restart in an event.
    #[must_use]
    pub fn files(&self, event: u64) -> String {
        let restart = self.evidence.restarts().iter().find(|restart| restart.event.0 == event);
        restart.map(files).unwrap_or_default().to_string()
    }

    /// Returns the run as a trace for Perfetto.
    #[must_use]
    pub fn perfetto(&self, describer: &Describer) -> String {
        perfetto::write(self.file.events(), &mut |message| describer.describe(message), &self.evidence)
    }
}

/// Returns each path of a restart, with its sizes and its loss.
fn files(Restart { before, after, losses, .. }: &Restart) -> Value {
    let paths: BTreeSet<&String> = before.iter().chain(after).map(|file| &file.path).collect();
    let sizes = |all: &[Listed]| all.iter().map(|file| (file.path.clone(), file.size)).collect::<BTreeMap<_, _>>();
    let (before, after, losses) = (sizes(before), sizes(after), BTreeMap::from_iter(losses.iter().cloned()));
    let row = |path: &String| json!({ "path": printable(path), "before": before.get(path), "after": after.get(path), "loss": losses.get(path) });
    paths.into_iter().map(row).collect()
}

//! The evidence of a run for `inspector.js`. All answers are JSON, and that script has their types.

use raftbox_check::programs::is_entry;
use raftbox_check::{Breach, Ruling};
use raftbox_event::{Endpoint, SERVERS_MAX, printable};
use raftbox_explain::evidence::Evidence;
use raftbox_explain::failure::FailureAccount;
use raftbox_explain::judged_run::JudgedRun;
use raftbox_explain::view::{EventRef, Recording};
use raftbox_explain::{figure, perfetto, recorded};
use raftbox_observe::files::{Listed, Restart};
use raftbox_sim::scheduler::script::Miss;
use raftbox_tools::run_file::RunFile;
use raftbox_tools::steps;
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
    breach: Option<Breach>,
    evidence: Evidence,
}

#[wasm_bindgen]
impl Inquiry {
    /// Reads a run file. `failure` starts with its first violation as JSON, if it has one. `logged` has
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
        let mut evidence =
            Evidence::collect(&plan, file.events(), breach.as_ref(), &mut |message| describer.describe(message));
        let mut moments = (0..).zip(file.events()).map(|(event, (at, _))| EventRef { event, at }).peekable();
        for [event, node, text] in logged.as_chunks().0 {
            let (event, node) = (event.parse()?, node.parse()?);
            while moments.next_if(|moment| moment.event < event).is_some() {}
            moments.peek().into_iter().for_each(|moment| evidence.add_logged(*moment, node, text.clone()));
        }
        drop(moments);
        Ok(Self { file, breach, evidence })
    }

    /// Returns the account of the failure, or `null`.
    #[must_use]
    pub fn account(&self) -> String {
        json!(self.failure()).to_string()
    }

    /// Returns the violation, and the beats that lead to it. `begins` has the first event of each large step, and `misses` the steps
    /// without an effect as JSON.
    ///
    /// # Errors
    /// If the file is damaged.
    pub fn beats(&self, describer: &Describer, begins: &[u64], misses: &str) -> Result<String, JsError> {
        let (scenario, misses) = (self.file.header().plan.scenario, serde_json::from_str::<Option<Vec<Miss>>>(misses)?);
        let mut recording = Recording::of(&scenario);
        let is_lab = recorded::is_one(&self.file.header());
        let describe =
            |bytes: &[u8]| if is_lab { Some(String::from_utf8_lossy(bytes).into()) } else { describer.describe(bytes) };
        recording.extend(self.file.body(), describe)?;
        let steps =
            Vec::from_iter(begins.iter().copied().zip(steps::sentences(&scenario, &misses.unwrap_or_default())));
        let beats = |account: FailureAccount| json!([account.broken, figure::of_failure(&recording, &account, &steps)]);
        Ok(json!(self.failure().map(beats)).to_string())
    }

    /// Returns the details of the operation that begins or ends in an event, or `null`.
    #[must_use]
    pub fn operation(&self, event: u64) -> String {
        json!(self.evidence.operation_in(event).and_then(|began| self.evidence.details(began))).to_string()
    }

    /// Returns all lines that the programs print.
    #[must_use]
    pub fn output(&self) -> String {
        let is_lab = recorded::is_one(&self.file.header());
        let lines = self.evidence.output().iter().map(|line| {
            let is_tester = line.node > SERVERS_MAX && is_lab;
            let machine = if is_tester { "test".into() } else { Endpoint::of_node(line.node).to_string() };
            let text = line.text.replace('\t', "    ");
            json!({ "event": line.moment.event, "at_us": line.moment.at, "mark": machine, "text": printable(&text), "history": is_entry(&text) })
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

impl Inquiry {
    fn failure(&self) -> Option<FailureAccount> {
        match recorded::result(self.file.events()) {
            Some((_, finding)) => finding,
            None => self.breach.as_ref().map(|breach| FailureAccount::new(&self.evidence, breach)),
        }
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

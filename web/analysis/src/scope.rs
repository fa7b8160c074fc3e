//! Describes the *scope* of the run that the page shows: which of the requested faults and checks have really happened.
//!
//! One that has not is a *gap*. Some gaps prevent a pass, because the run has then tested less than it claims.

use raftbox_explain::watched_run;
use raftbox_observe::Observed;
use raftbox_scenario::plan::Plan;
use raftbox_sim::scheduler::script::Miss;
use raftbox_sim::simulation::Record;
use raftbox_tools::run_file::RunFile;
use raftbox_tools::scope::{Counter, Scope};
use wasm_bindgen::JsError;
use wasm_bindgen::prelude::wasm_bindgen;

/// The scope as `inspector.js` displays it.
#[wasm_bindgen(getter_with_clone)]
#[derive(Default)]
pub struct ScopeText {
    /// A line for each kind of fault and check.
    pub lines: Vec<String>,
    /// The number of gaps that prevent a pass.
    pub untested: usize,
}

impl ScopeText {
    fn new(scope: &Scope) -> Self {
        Self { lines: scope.lines(), untested: scope.gaps().iter().filter(|gap| gap.prevents_pass).count() }
    }
}

/// Returns the scope of a run. `misses` has the scenario's steps without an effect as JSON, or `null` if unknown.
///
/// # Errors
/// If the file is damaged.
#[wasm_bindgen]
pub fn scope(file: &[u8], misses: &str) -> Result<ScopeText, JsError> {
    let file = RunFile::read(file)?;
    let header = file.header();
    // The Raft lab of a course makes its own faults, so it has no scope.
    if watched_run::is_one(&header) {
        return Ok(ScopeText::default());
    }
    if header.plan.scenario.has_programs() {
        return Ok(scope_of_programs(&header.plan, &file));
    }

    // Pass all events to the checkers, and count the faults on the way.
    let mut counter = Counter::default();
    let record = Record::from_events(&header, file.identity(), file.events(), &mut |seen| counter.observe(seen));
    let mut scope = Scope::from_rulings(&header.plan, &record.rulings(), &record.checkers.excuses());
    if let Some(misses) = serde_json::from_str::<Option<Vec<Miss>>>(misses)? {
        scope.add_script(&header.plan, &misses, &counter);
    }
    Ok(ScopeText::new(&scope))
}

/// In a browser, a [`Record`] lacks the checks for ordinary programs, so this runs them itself.
fn scope_of_programs(plan: &Plan, file: &RunFile) -> ScopeText {
    let mut checks = plan.program_checks();
    for (index, (at, event)) in (0..).zip(file.events()) {
        checks.observe(&Observed { index, at, event: &event, note: None });
    }
    checks.finish();

    let rulings = checks.rulings(checks.judge_history().as_ref());
    let mut scope = Scope::from_rulings(plan, &rulings, &checks.excuses());
    scope.add_programs(plan, &checks);
    let mut text = ScopeText::new(&scope);
    text.lines.push("faults: only the command counts them; the story lists them".into());
    text
}

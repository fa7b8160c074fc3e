//! The scope of the run that the page shows.

use raftbox_explain::watched_run;
use raftbox_observe::Observed;
use raftbox_scenario::plan::Plan;
use raftbox_sim::scheduler::script::Miss;
use raftbox_sim::simulation::Record;
use raftbox_tools::run_file::RunFile;
use raftbox_tools::scope::{Counter, Scope};
use wasm_bindgen::JsError;
use wasm_bindgen::prelude::wasm_bindgen;

/// The scope of a run, for people.
#[wasm_bindgen(getter_with_clone)]
#[derive(Default)]
pub struct ScopeText {
    /// All of its lines.
    pub lines: Vec<String>,
    /// The number of gaps that prevent a pass.
    pub untested: usize,
}

impl ScopeText {
    fn of(scope: &Scope) -> Self {
        Self { lines: scope.lines(), untested: scope.gaps().iter().filter(|gap| gap.prevents_pass).count() }
    }
}

/// Returns the scope of a run. `misses` has its steps without an effect as JSON, or `null` for a recorded run.
///
/// # Errors
/// If the file is damaged.
#[wasm_bindgen]
pub fn scope(file: &[u8], misses: &str) -> Result<ScopeText, JsError> {
    let (file, mut counter) = (RunFile::read(file)?, Counter::default());
    let header = file.header();
    // The tester of a lab makes its own faults, and its run has its result in it.
    if watched_run::is_one(&header) {
        return Ok(ScopeText::default());
    }
    if header.plan.scenario.has_programs() {
        return Ok(of_programs(&header.plan, &file));
    }
    let record = Record::from_events(&header, file.identity(), file.events(), &mut |seen| counter.observe(seen));
    let mut scope = Scope::from_rulings(&header.plan, &record.rulings(), &record.checkers.excuses());
    if let Some(misses) = serde_json::from_str::<Option<Vec<Miss>>>(misses)? {
        scope.add_script(&header.plan, &misses, &counter);
    }
    Ok(ScopeText::of(&scope))
}

/// In a browser, the checkers of a record leave programs out.
fn of_programs(plan: &Plan, file: &RunFile) -> ScopeText {
    let mut programs = plan.program_checks();
    for (index, (at, event)) in (0..).zip(file.events()) {
        programs.observe(&Observed { index, at, event: &event, note: None });
    }
    programs.finish();
    let mut scope =
        Scope::from_rulings(plan, &programs.rulings(programs.judge_history().as_ref()), &programs.excuses());
    scope.add_programs(plan, &programs);
    let mut text = ScopeText::of(&scope);
    text.lines.push("faults: only the command counts them; the story lists them".into());
    text
}

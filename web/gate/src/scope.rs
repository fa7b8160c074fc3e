//! The scope of the run that the page shows.

use raftbox_event::Event;
use raftbox_explain::recorded;
use raftbox_sim::scheduler::script::Miss;
use raftbox_sim::simulation::Record;
use raftbox_tools::run_file::RunFile;
use raftbox_tools::scope::{Hits, Scope};
use wasm_bindgen::JsError;
use wasm_bindgen::prelude::wasm_bindgen;

/// Returns the lines of the scope of a run. `misses` has its steps without an effect as JSON, or `null` for a recorded run.
///
/// # Errors
/// If the file is damaged.
#[wasm_bindgen]
pub fn scope(file: &[u8], misses: &str) -> Result<Vec<String>, JsError> {
    let (file, mut hits) = (RunFile::read(file)?, Hits::default());
    let header = file.header();
    // The tester of a lab makes its own faults, and its run has its result in it.
    if recorded::is_one(&header) {
        return Ok(Vec::new());
    }
    let record = Record::of_events(&header, file.identity(), file.events(), &mut |seen| {
        if let Event::Cause(cause) = seen.event {
            hits.observe(cause);
        }
    });
    let mut scope = Scope::of_run(&header.plan, &record.checkers, &record.rulings());
    let Some(misses) = serde_json::from_str::<Option<Vec<Miss>>>(misses)? else {
        return Ok(
            [scope.lines(), vec!["faults: a recording does not count them; the story lists them".into()]].concat()
        );
    };
    scope.add_script(&header.plan, &misses, &hits);
    Ok(scope.lines())
}

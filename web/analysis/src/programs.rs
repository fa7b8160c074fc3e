//! Runs of programs: the page shows what was recorded, and this judges and tells it.

use raftbox_check::Ruling;
use raftbox_explain::evidence::Evidence;
use raftbox_explain::failure::FailureAccount;
use raftbox_explain::judged_run::JudgedRun;
use raftbox_explain::watched_run;
use raftbox_tools::run_file::RunFile;
use wasm_bindgen::JsError;
use wasm_bindgen::prelude::wasm_bindgen;

/// The account of a run of programs and the narration of its film, as a text.
///
/// # Errors
/// If the file is none.
#[wasm_bindgen]
pub fn account(file: &[u8]) -> Result<String, JsError> {
    let file = RunFile::read(file)?;
    let plan = &file.header().plan;
    if watched_run::is_one(&file.header()) {
        return Ok(JudgedRun::from_watched_run(plan, file.events()).write());
    }
    let mut run = JudgedRun::from_program_run(plan, file.events());
    let breach = run.rulings.iter().filter_map(Ruling::breach).min_by_key(|breach| breach.event);
    let evidence = Evidence::collect(plan, file.events(), breach, &mut |_| None);
    run.suspect = breach.and_then(|breach| FailureAccount::new(&evidence, breach).blamed());
    Ok(run.with_servers(&evidence).write())
}

//! Judges a recorded run of ordinary programs, such as Go servers.
//!
//! The browser cannot run programs, so the page only shows the events in their run file. This module derives the rest.

use raftbox_check::Ruling;
use raftbox_explain::evidence::Evidence;
use raftbox_explain::failure::FailureAccount;
use raftbox_explain::judged_run::JudgedRun;
use raftbox_explain::watched_run;
use raftbox_tools::run_file::RunFile;
use wasm_bindgen::JsError;
use wasm_bindgen::prelude::wasm_bindgen;

/// Returns an encoded [`JudgedRun`]: the result of each property, and the captions for the page.
///
/// # Errors
/// If `file` is not a run file.
#[wasm_bindgen]
pub fn account(file: &[u8]) -> Result<String, JsError> {
    let file = RunFile::read(file)?;
    let plan = &file.header().plan;

    // The Raft lab of a course is "watched": its events already have the state of each node.
    if watched_run::is_one(&file.header()) {
        return Ok(JudgedRun::from_watched_run(plan, file.events()).write());
    }
    let mut run = JudgedRun::from_program_run(plan, file.events());

    // Find the server to blame for the first violation. That needs no descriptions of messages.
    let breach = run.rulings.iter().filter_map(Ruling::breach).min_by_key(|breach| breach.event);
    let evidence = Evidence::collect(plan, file.events(), breach, &mut |_| None);
    run.suspect = breach.and_then(|breach| FailureAccount::new(&evidence, breach).blamed());
    Ok(run.with_servers(&evidence).write())
}

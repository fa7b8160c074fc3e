//! Runs of programs: the page shows what was recorded, and this judges and tells it.

use raftbox_explain::evidence::Evidence;
use raftbox_explain::judged_run::JudgedRun;
use raftbox_explain::recorded;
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
    if recorded::is_one(&file.header()) {
        return Ok(JudgedRun::of_recorded(plan, file.events()).write());
    }
    Ok(JudgedRun::of(plan, file.events())
        .with_servers(&Evidence::collect(plan, file.events(), None, &mut |_| None))
        .write())
}

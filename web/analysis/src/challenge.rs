//! Judges the shown run as an attempt at a challenge, for `lesson-game.js`.

use raftbox_explain::view::Recording;
use raftbox_sim::simulation::Record;
use raftbox_teaching::challenge::Attempt;
use raftbox_teaching::challenge::clash::Clash;
use raftbox_tools::run_file::RunFile;
use serde_json::json;
use wasm_bindgen::JsError;
use wasm_bindgen::prelude::wasm_bindgen;

/// Returns the `verdict` on a run as JSON. If the run has reached the goal, `clash` has the evidence.
///
/// `task` is the JSON of a [`raftbox_teaching::challenge::Task`].
///
/// # Errors
/// If the file is damaged, or its run belongs to another task.
#[wasm_bindgen(js_name = judgeChallenge)]
pub fn judge_challenge(task: &str, file: &[u8]) -> Result<String, JsError> {
    let file = RunFile::read(file)?;
    let header = file.header();
    let attempt = Attempt::at(serde_json::from_str(task)?, &header.plan);
    let attempt = attempt.ok_or_else(|| JsError::new("this run does not belong to the challenge"))?;
    let rulings = Record::from_events(&header, file.identity(), file.events(), &mut |_| ()).rulings();

    // The clash needs no descriptions of messages.
    let mut recording = Recording::of(&header.plan.scenario);
    recording.extend(file.body(), |_| None)?;
    let clash = attempt.goal_breach(&rulings).and_then(|breach| Clash::of(&recording, breach));
    Ok(json!({ "verdict": attempt.verdict(&rulings), "clash": clash }).to_string())
}

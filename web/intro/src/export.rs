//! The classes through which JavaScript runs the introduction to Raft.
//!
//! The script creates [`Nodes`] once, and a [`Film`] for each chapter. It then calls [`Film::frame`] in each animation
//! frame, and draws the result. A *broken* node is a Raft node with a deliberate bug.

use crate::scene::{BROKEN, Chapter};
use crate::tale::Tale;
use raftbox_web_engine::built_in::{BYTES, like_built_in};
use raftbox_web_engine::engine::Browser;
use std::rc::Rc;
use wasm_bindgen::JsError;
use wasm_bindgen::prelude::wasm_bindgen;

/// The names of the broken nodes that the last chapters need.
#[wasm_bindgen]
#[must_use]
pub fn broken() -> Vec<String> {
    BROKEN.map(String::from).into()
}

/// The correct node, and the broken ones once they are loaded.
#[wasm_bindgen]
pub struct Nodes(Rc<Browser>);

#[wasm_bindgen]
impl Nodes {
    /// Compiles the nodes. The modules of the broken ones are in the order of [`broken`].
    ///
    /// # Errors
    /// If the browser does not compile one of them.
    #[wasm_bindgen(constructor)]
    pub fn new(first: Option<Vec<u8>>, second: Option<Vec<u8>>) -> Result<Nodes, JsError> {
        let admit = |module: &[u8]| like_built_in(module, crate::cluster::ARENA);
        let broken = first.into_iter().chain(second).map(|module| admit(&module));
        let guests = std::iter::once(admit(BYTES)).chain(broken).collect();
        Ok(Self(Rc::new(Browser::new(guests)?)))
    }
}

/// A running chapter.
#[wasm_bindgen]
pub struct Film(Tale<Browser>);

#[wasm_bindgen]
impl Film {
    /// Begins a chapter. `word` is the value that the reader writes, and `has_word` says whether the reader typed it.
    ///
    /// # Errors
    /// If there is no such chapter, or the browser is out of memory.
    #[wasm_bindgen(constructor)]
    pub fn new(nodes: &Nodes, chapter: &str, word: &str, has_word: bool) -> Result<Film, JsError> {
        let chapter = Chapter::named(chapter).ok_or_else(|| JsError::new("there is no such chapter"))?;
        Ok(Self(Tale::new(Rc::clone(&nodes.0), chapter, word, has_word)?))
    }

    /// Runs the film for `time` microseconds on the screen, and returns the picture as JSON.
    ///
    /// # Errors
    /// If the browser failed.
    pub fn frame(&mut self, time: u32) -> Result<String, JsError> {
        self.0.frame(time.into())?;
        Ok(serde_json::to_string(&self.0.picture())?)
    }

    /// Performs an action of the reader, such as `crash:1`. [`Tale::act`] lists them.
    ///
    /// # Errors
    /// If the browser failed.
    pub fn act(&mut self, act: &str) -> Result<(), JsError> {
        Ok(self.0.act(act)?)
    }
}

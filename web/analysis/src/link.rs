//! Links: read and written here, since a link says of a scenario only what is not in a profile, and profiles are TOML.
//!
//! The page hands over and takes plans as run files.

use raftbox_event::trace::{Digest, Keep, Trace};
use raftbox_scenario::compat::kept_releases;
use raftbox_scenario::plan::Header;
use raftbox_tools::run_file::RunFile;
use raftbox_tools::share_link::{Broken, ShareLink, Written};
use wasm_bindgen::JsError;
use wasm_bindgen::prelude::wasm_bindgen;

/// What a link leads to.
#[wasm_bindgen]
pub struct Linked {
    written: Written,
    guests: Vec<String>,
}

#[wasm_bindgen]
impl Linked {
    /// Reads a link, for a page whose guest has that hash.
    ///
    /// # Errors
    /// What is wrong with it, in words.
    #[wasm_bindgen(constructor)]
    pub fn new(text: &str, guest: String) -> Result<Linked, JsError> {
        let written = Written::decode(text)?;
        let link = &written.link;
        if let Some(release) = kept_releases::with_guest(link.guest)
            && !link.is_by(&guest)
        {
            let texts = release.texts();
            let hash = |name: &Option<&str>| {
                let name = name.unwrap_or(kept_releases::NODE);
                let found = texts.guests.iter().find(|(known, _)| known == name);
                found.map(|(_, hash)| hash.clone()).unwrap_or_default()
            };
            let guests = link.plan.scenario.guests().iter().map(hash).collect();
            return Ok(Self { written, guests });
        }
        // A guest that the scenario names comes with the page, and the digest tells whether it is the same one.
        let is_usual = link.plan.scenario.guests().first().is_none_or(Option::is_none);
        if is_usual && !link.is_by(&guest) {
            return Err(JsError::new(
                "this link is of a run of another guest than the one here, which would make another run of it; open that guest first",
            ));
        }
        Ok(Self { written, guests: vec![guest] })
    }

    /// Its plan, as a run file.
    #[must_use]
    pub fn file(&self) -> Vec<u8> {
        let header = Header::by(self.written.link.plan.load(), self.guests.clone());
        let trace = Trace::new(&header.identity(self.written.format), Keep::Nothing);
        RunFile::of(header.store(), &trace).write()
    }

    /// How many events had happened in what it shows.
    #[must_use]
    pub fn events(&self) -> u64 {
        self.written.link.cursor.map_or(0, |event| event.saturating_add(1))
    }

    /// The first digits of the digest that the run had; empty if it was not run to its end.
    #[must_use]
    pub fn digest(&self) -> String {
        let digest = self.written.link.digest.map(u64::from_be_bytes);
        digest.map_or_else(String::new, |digest| format!("{digest:016x}"))
    }
}

/// The link to a plan, given as a run file, when so many events had happened; with the digest, in hex, if that is known.
///
/// # Errors
/// If the file is none.
#[wasm_bindgen]
pub fn share(file: &[u8], events: u64, digest: &str) -> Result<String, JsError> {
    let run = RunFile::read(file)?;
    let header = run.header();
    if let Some(module) = header.plan.scenario.modules().next() {
        return Err(Broken::Module(module.to_owned()).into());
    }
    let format = header.format_of(run.identity());
    let guest = header.guests.first().cloned().unwrap_or_default();
    let link = ShareLink { cursor: events.checked_sub(1), ..ShareLink::new(header.plan.store(), &guest) };
    let link = match digest.parse::<Digest>() {
        Ok(digest) => link.with_digest(digest),
        Err(_) => link,
    };
    Ok(Written { link, format }.encode())
}

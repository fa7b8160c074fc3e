//! Knows which guests the page has loaded, and creates the engine that runs them for a session.
//!
//! A *guest* is a Raft node as a WebAssembly module, and its SHA-256 identifies it. A scenario can name the guest of
//! a node: a broken node, or the path of a module. All other nodes run the default guest, which is the user's or the
//! built-in one. JavaScript keeps the modules that the *gate* has checked and admitted; this file keeps only hashes.

use crate::built_in::built_in;
use crate::engine::Browser;
use crate::guest::Admitted;
use crate::last_engine;
use crate::page::browser;
use raftbox_guest_bytes::BYTES;
use raftbox_scenario::Declaration;
use raftbox_scenario::plan::{Plan, sha256};
use std::cell::RefCell;
use std::rc::Rc;

thread_local! {
    /// The default guest, unless that is the built-in one.
    static USER_GUEST: RefCell<Option<UserGuest>> = const { RefCell::new(None) };
    /// The name and the hash of each named guest that is loaded.
    static NAMED_GUESTS: RefCell<Vec<(String, String)>> = const { RefCell::new(Vec::new()) };
}

/// A user's own guest, which the gate has admitted.
#[derive(Clone, PartialEq)]
pub(crate) struct UserGuest {
    pub(crate) sha256: String,
    /// Its path, if it is served beside the page. The page's URL can then name it.
    pub(crate) path: Option<String>,
    /// The settings and features that it supports.
    pub(crate) declaration: Declaration,
}

impl UserGuest {
    /// Decodes the result of the gate.
    pub(crate) fn read(admitted: &[u8], path: Option<String>) -> Option<Self> {
        let Admitted { sha256, declaration, .. } = Admitted::read(admitted)?;
        Some(Self { sha256, path, declaration })
    }
}

pub(crate) fn user_guest() -> Option<UserGuest> {
    USER_GUEST.with_borrow(Clone::clone)
}

/// Sets the default guest of later runs. `None` selects the built-in one.
pub(crate) fn set_user_guest(guest: Option<UserGuest>) {
    USER_GUEST.set(guest);
}

pub(crate) fn built_in_hash() -> String {
    sha256(BYTES)
}

pub(crate) fn default_guest_hash() -> String {
    user_guest().map_or_else(built_in_hash, |guest| guest.sha256)
}

/// Returns the hash of a named guest, if it is loaded.
fn named_guest_hash(name: &str) -> Option<String> {
    NAMED_GUESTS.with_borrow(|guests| {
        let (_, hash) = guests.iter().find(|(known, _)| known == name)?;
        Some(hash.clone())
    })
}

/// Returns the first guest that a plan names and that is not loaded yet.
pub(crate) fn first_missing_guest(plan: &Plan) -> Option<String> {
    let mut names = plan.scenario.guests().into_iter().flatten();
    names.find(|name| named_guest_hash(name).is_none()).map(str::to_owned)
}

/// Records that the gate has admitted a named guest. It replaces an earlier one of that name.
pub(crate) fn register_named_guest(name: String, sha256: String) {
    NAMED_GUESTS.with_borrow_mut(|guests| {
        guests.retain(|(known, _)| *known != name);
        guests.push((name, sha256));
    });
}

/// Returns the hashes of the guests that run a plan. All its named guests must be loaded.
pub(crate) fn guest_hashes(plan: &Plan) -> Vec<String> {
    let hash = |name: Option<&str>| name.and_then(named_guest_hash).unwrap_or_else(default_guest_hash);
    plan.scenario.guests().into_iter().map(hash).collect()
}

/// Whether the guest with this hash can run: it is the built-in one, or the gate has admitted it.
pub(crate) fn is_guest_loaded(hash: &str) -> bool {
    hash == built_in_hash() || browser::is_admitted(hash)
}

/// Returns an engine for these guests, with `arena` bytes of memory for each node. It reuses the last one if it can.
pub(super) fn engine(hashes: &[String], arena: u64) -> Result<Rc<Browser>, String> {
    last_engine::get(hashes, arena, || {
        Ok(hashes.iter().map(|hash| admitted_module(hash, arena)).collect::<Result<_, _>>()?)
    })
}

fn admitted_module(hash: &str, arena: u64) -> Result<Admitted, &'static str> {
    if hash == built_in_hash() {
        return Ok(built_in(arena));
    }
    let admitted = browser::admitted(hash, arena).and_then(|bytes| Admitted::read(&bytes));
    admitted.ok_or("The guest in use cannot have as much memory as this run gives it.")
}

//! A program as the debugger knows it: its DWARF, its sources, and its *probes*, the inserted calls of the debugger.
//!
//! ```text
//! linked module with DWARF ──Placement──▶ the site of each probe ──insert_probes──▶ the module that runs
//! ```
//!
//! All addresses in DWARF refer to the linked module, so an [`Image`] keeps both modules.

use crate::code::{Code, Language};
use crate::dwarf::index::Index;
use crate::dwarf::types::Type;
use crate::dwarf::{Dwarf, EntryId};
use crate::error::{Error, Result};
use crate::placement::{Placement, Site, Sites, Statement};
use crate::sources::{SourceFile, Sources};
use crate::value::maps::KeyType;
use raftbox_programs::Workspace;
use raftbox_programs::probes::{self, FunctionProbes, Role};
use raftbox_programs::unwind::GoSymbols;
use raftbox_toolchain::debug::DebugBuild;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

/// The results of the slow work on a program. The cache keeps them.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Tables {
    pub(crate) index: Index,
    pub(crate) sources: Sources,
    pub(crate) sites: Sites,
}

pub(crate) struct Image {
    /// The module with DWARF, as its linker has written it.
    pub(crate) linked: &'static [u8],
    /// The module that runs.
    pub(crate) probed: Vec<u8>,
    pub(crate) tables: Tables,
    pub(crate) code: Code,
    pub(crate) dwarf: Dwarf,
    /// The offset of a goroutine's number in `runtime.g`.
    pub(crate) goid_offset: u64,
    /// That of the number of the goroutine that has started it.
    pub(crate) parent_goid_offset: Option<u64>,
    /// The address of the call behind each return address of Go so far.
    call_addresses: Mutex<BTreeMap<u64, Option<u64>>>,
    go_symbols: OnceLock<Option<GoSymbols>>,
    /// The types of maps that have had their [trial](crate::value::maps), each with its type of keys if it has passed.
    pub(crate) map_trials: Mutex<BTreeMap<EntryId, Option<KeyType>>>,
}

impl Image {
    /// Reads a build, and inserts its probes. `included` chooses further files for them.
    ///
    /// `role` says whether a program in Rust records the interruptions of its threads, or repeats recorded ones.
    pub(crate) fn prepare(build: DebugBuild, included: &[String], role: Option<Role>) -> Result<Self> {
        let linked = keep_forever(build.module);
        let code = Code::read(linked)?;
        let dwarf = Dwarf::new(&code)?;
        let index = Index::build(&dwarf)?;
        let sources = Sources::new(build.packages, included);
        let (sites, probes) = Placement::of(&code, &dwarf, &index, &sources)?;

        let probed = insert_probes(linked, &code, build.workspace.as_ref(), role, probes)?;
        Self::from_parts(linked, probed, Tables { index, sources, sites })
    }

    pub(crate) fn from_parts(linked: &'static [u8], probed: Vec<u8>, tables: Tables) -> Result<Self> {
        let code = Code::read(linked)?;
        let dwarf = Dwarf::new(&code)?;
        let mut image = Self {
            linked,
            probed,
            tables,
            code,
            dwarf,
            goid_offset: 0,
            parent_goid_offset: None,
            call_addresses: Mutex::default(),
            go_symbols: OnceLock::new(),
            map_trials: Mutex::default(),
        };
        if image.language() == Language::Go {
            let goroutine = image.goroutine_type();
            let [offset, parent_offset] =
                ["goid", "parentGoid"].map(|name| Some(goroutine.as_ref()?.field(name)?.offset));
            image.parent_goid_offset = parent_offset;
            image.goid_offset =
                offset.ok_or_else(|| Error::Unable("the debugger does not fit this Go's runtime".into()))?;
        }
        Ok(image)
    }

    pub(crate) fn language(&self) -> Language {
        self.code.language
    }

    /// Returns the type `runtime.g`.
    fn goroutine_type(&self) -> Option<Arc<Type>> {
        self.dwarf.type_of(self.tables.index.globals.get("runtime.g0")?.first()?.type_id)
    }

    /// Returns the statement at a *site*, which is the number of a probe. Panics if that probe is at no statement.
    pub(crate) fn statement(&self, site: u32) -> &Statement {
        let Site::Statement(statement) = &self.tables.sites.all[site as usize] else {
            unreachable!("only a statement is a moment")
        };
        statement
    }

    pub(crate) fn file_of(&self, statement: &Statement) -> &SourceFile {
        &self.tables.sites.files[statement.file]
    }

    /// Returns the shortest name of a file that no other file with probes ends with.
    pub(crate) fn short_name<'a>(&self, file: &'a SourceFile) -> &'a str {
        let others = || self.tables.sites.files.iter().filter(|other| other.name != file.name);
        let is_unique = |ending: &&str| others().all(|other| !other.is_meant_by(ending));
        // A file without probes is not in that list, so it keeps its folder.
        let parts_min = if self.tables.sources.has_probes(file) { 1 } else { 2 };
        let part_counts = parts_min..=file.name.split('/').count();
        part_counts.map(|count| file.name_ending(count)).find(is_unique).unwrap_or(&file.name)
    }

    /// Returns the tables of Go's runtime. `memory` is that of any process of this program.
    pub(crate) fn go_symbols(&self, memory: &[u8]) -> Option<&GoSymbols> {
        self.go_symbols.get_or_init(|| GoSymbols::find(memory)).as_ref()
    }

    /// Returns the function of Go that a pc of its runtime belongs to, if it has DWARF.
    pub(crate) fn go_function(&self, pc: u64) -> Option<EntryId> {
        // The low 16 bits are a position within the function.
        self.tables.index.functions.get(&(pc & !0xffff)).copied()
    }

    /// Does the same as [`Code::call_address`], and remembers the result.
    pub(crate) fn call_address(&self, return_address: u64) -> Option<u64> {
        let mut known = self.call_addresses.lock().unwrap_or_else(PoisonError::into_inner);
        *known.entry(return_address).or_insert_with(|| self.code.call_address(return_address))
    }
}

/// Never frees a module. The readers of DWARF borrow it, and the probes of a running program own those readers.
///
/// The debugger looks at one run, and then its process ends.
pub(crate) fn keep_forever(module: Vec<u8>) -> &'static [u8] {
    module.leak()
}

/// Returns the module that runs. The offsets of `probes` count from the start of `linked`.
pub(crate) fn insert_probes(
    linked: &[u8],
    code: &Code,
    workspace: Option<&Workspace>,
    role: Option<Role>,
    mut probes: BTreeMap<u32, FunctionProbes>,
) -> Result<Vec<u8>> {
    let mut offsets_in_bodies = BTreeMap::new();
    for (function, own_probes) in &probes {
        let start = code.body_start(*function);
        offsets_in_bodies.extend(own_probes.inside.keys().map(|position| (*position, position - start)));
    }

    // A program in Rust is rewritten before it runs, which moves its instructions.
    let lowered =
        workspace.map(|workspace| probes::lower_for_debugger(linked, workspace, role, &mut offsets_in_bodies));
    let lowered = lowered.transpose()?;

    for own_probes in probes.values_mut() {
        let by_position = std::mem::take(&mut own_probes.inside);
        for (position, probe) in by_position {
            own_probes.inside.insert(offsets_in_bodies[&position], probe);
        }
    }
    Ok(probes::insert(lowered.as_deref().unwrap_or(linked), &probes)?)
}

//! Finds the guests of a run, checks them, and compiles them for `Nodes`.
//!
//! A *guest* is a Raft node written for raftbox, as a WebAssembly module. It is one of these:
//!
//! - the built-in node, of this release or of an earlier one;
//! - a *broken node*: the built-in node with a planted bug, which a scenario names;
//! - a user's module, crate or script, from `--guest` or from a path in the scenario.
//!
//! A new run finds its guests by their names, and a recorded run by their hashes. The *gate* then *admits* each one:
//! it checks that the module can run as a guest, and rewrites it. The *arena* is the size of a node's memory.

use super::{crates, scripts};
use crate::Error;
use crate::admissions::{self, built_in};
use crate::assets;
use crate::environment::Environment;
use raftbox_abi::figure2::SCRIPT_DECLARATION;
use raftbox_gate as gate;
use raftbox_guest_bytes::BYTES;
use raftbox_scenario::builds::is_module;
use raftbox_scenario::compat::kept_releases::{self, Release};
use raftbox_scenario::plan::{Header, sha256};
use raftbox_scenario::{Declaration, Scenario};
use raftbox_sim::engine::wasmtime::{Compiled, Options, Unwinder, Wasmtime};
use raftbox_sim::world::turn::Turn;
use raftbox_tools::error::wrong;
use raftbox_tools::run_file::PackedGuest;
use raftbox_tools::share_link::ShareLink;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::OnceLock;

/// The guests of a run. Either one guest runs all nodes, or each of several guests runs some of them.
pub(crate) struct Guests {
    pub(super) all: Vec<Guest>,
    /// A second build, made when a failure first needs stack traces. The error says why there is none.
    pub(super) with_line_tables: OnceLock<Result<WithLineTables, String>>,
}

/// The guests, built so that their stack traces name lines of the source.
pub(super) struct WithLineTables {
    pub(super) compiled: Compiled,
    /// One for each guest. Only the user's own guests have one.
    pub(super) unwinders: Vec<Option<Unwinder>>,
}

pub(super) struct Guest {
    pub(super) bytes: Vec<u8>,
    /// The module or the crate from which it was read.
    pub(super) path: Option<PathBuf>,
    /// A file or a description, for messages. `None` means the built-in guest.
    origin: Option<String>,
    /// Its name in the scenario, which is that of a broken node or the path of a module. The default guest has none.
    name: Option<String>,
    pub(super) sha256: String,
}

impl Guest {
    fn built_in() -> Self {
        Self::new(BYTES.to_vec(), None)
    }

    fn new(bytes: Vec<u8>, origin: Option<String>) -> Self {
        Self { sha256: sha256(&bytes), origin, name: None, path: None, bytes }
    }

    /// Returns a user's guest. The path need not exist here, because the bytes can come from a run file.
    fn from_file(bytes: Vec<u8>, path: &Path) -> Self {
        let mut guest = Self::new(bytes, Some(path.display().to_string()));
        if path.exists() {
            guest.path = Some(path.to_owned());
        }
        guest
    }

    fn with_name(self, name: Option<&str>) -> Self {
        Self { name: name.map(str::to_owned), ..self }
    }

    fn is_built_in(&self) -> bool {
        self.origin.is_none()
    }

    /// Passes `module` through the gate. It is this guest's module, or another build of it.
    pub(super) fn admit(&self, module: &[u8], arena: u64, environment: &Environment) -> Result<gate::Admitted, Error> {
        let Some(origin) = &self.origin else { return Ok(built_in(arena)) };
        // The guests of releases never loop forever. So they are not metered: no budget limits the work in one call.
        let is_trusted = || self.script().is_none() && kept_releases::guest(&self.sha256).is_some();

        // A script is JavaScript text, appended to the module of an interpreter. Only that module passes the gate, so
        // all scripts share one entry in the cache.
        let (code, script) = gate::script::split(module);
        let owner = if script.is_some() { "script" } else { &self.sha256 };
        let key = format!("{owner} {} {arena}", sha256(code));
        let mut admitted = admissions::cached(environment.cache.as_deref(), &key, &|| {
            let admitted = admit(code, arena, origin)?;
            Ok(if is_trusted() { admitted } else { admitted.metered() })
        })?;

        admitted.bytes.extend_from_slice(&module[code.len()..]);
        Ok(admitted)
    }

    /// Returns its text, if it is a script.
    pub(super) fn script(&self) -> Option<&str> {
        let (_, text) = gate::script::split(&self.bytes);
        text
    }

    fn describe_origin(&self) -> &str {
        self.origin.as_deref().unwrap_or("the built-in guest")
    }
}

/// The sources in which the guests of a recorded run are looked up.
struct GuestSources<'a> {
    /// The path of `--guest`, and its module.
    supplied: Option<(&'a Path, Vec<u8>)>,
    in_run_file: &'a [PackedGuest],
    environment: &'a Environment,
}

impl GuestSources<'_> {
    /// Finds the guest with this hash. `name` is its name in the scenario.
    fn find(&self, hash: &str, name: Option<&str>) -> Option<Guest> {
        let if_hash_matches = |bytes: Vec<u8>, origin: String| {
            let guest = Guest::new(bytes, Some(origin));
            if guest.sha256 == hash { Some(guest.with_name(name)) } else { None }
        };

        if let Some((file, bytes)) = &self.supplied
            && let Some(guest) = if_hash_matches(bytes.clone(), file.display().to_string())
        {
            return Some(Guest { path: Some(file.to_path_buf()), ..guest });
        }
        if hash == Guest::built_in().sha256 {
            return Some(Guest::built_in());
        }
        if let Some(packed) = self.in_run_file.iter().find(|guest| guest.sha256 == hash)
            && let Some(bytes) = packed.unpack()
            && let Some(guest) = if_hash_matches(bytes, "the guest in the run file".into())
        {
            return Some(guest);
        }
        if let Some((release, bytes)) = kept_releases::guest(hash) {
            return if_hash_matches(bytes, format!("the guest of release {}", release.version));
        }

        // The last resort is a broken node of this name, which may have to be built.
        let name = name?;
        let bytes = assets::load_broken_nodes(&[name], self.environment).ok()?.remove(name)?;
        if_hash_matches(bytes, format!("the broken node {name}"))
    }

    /// Returns the error for a run that other guests have made.
    fn into_mismatch_error(self, header: &Header) -> Error {
        let remedy = if self.supplied.is_some() {
            "pass the guest that made the run with --guest FILE, or omit --guest for the built-in one\n  \
             if you have changed the guest, save its seed again with `raftbox run --out`"
        } else {
            "pass the guest that made the run with --guest FILE"
        };
        let available = match self.supplied {
            Some((file, bytes)) => Guest::new(bytes, Some(file.display().to_string())),
            None => Guest::built_in(),
        };

        wrong(format!(
            "another guest made this run, so raftbox cannot run it again\n  made by    sha256 {}\n  \
             available  sha256 {} ({})\n  {remedy}",
            header.guests.join(", "),
            available.sha256,
            available.describe_origin()
        ))
    }
}

impl Guests {
    fn new(all: Vec<Guest>) -> Self {
        Self { all, with_line_tables: OnceLock::new() }
    }

    /// Returns the guests that a scenario names, in its order. The default guest is the one in `file`, or the built-in
    /// one. Broken nodes are built.
    pub(crate) fn read(scenario: &Scenario, file: Option<&Path>, environment: &Environment) -> Result<Self, Error> {
        Self::read_with(scenario, file, environment, |module| read_guest(Path::new(module), environment))
    }

    /// Like [`Self::read`], but the caller's function reads the modules that the scenario names.
    pub(crate) fn read_with(
        scenario: &Scenario,
        file: Option<&Path>,
        environment: &Environment,
        read: impl Fn(&str) -> Result<Vec<u8>, Error>,
    ) -> Result<Self, Error> {
        // Broken nodes share one build, so ask for all of them at once.
        let names = scenario.guests();
        let broken_names: Vec<&str> = names.iter().copied().flatten().filter(|name| !is_module(name)).collect();
        let mut broken_modules = if broken_names.is_empty() {
            BTreeMap::new()
        } else {
            assets::load_broken_nodes(&broken_names, environment)?
        };

        let mut guests = Vec::new();
        for name in names {
            let guest = match (name, file) {
                (Some(name), _) if is_module(name) => Guest::from_file(read(name)?, Path::new(name)),
                (Some(name), _) => {
                    let bytes = broken_modules.remove(name).unwrap_or_default();
                    Guest::new(bytes, Some(format!("the broken node {name}")))
                }
                (None, Some(file)) => Guest::from_file(read_guest(file, environment)?, file),
                (None, None) => Guest::built_in(),
            };
            guests.push(guest.with_name(name));
        }
        Ok(Self::new(guests))
    }

    /// Like [`Self::read`], but the default guest is a module without a file. `origin` names it in messages.
    #[cfg(feature = "cli")]
    pub(crate) fn with_default(
        scenario: &Scenario,
        module: &[u8],
        origin: &str,
        environment: &Environment,
    ) -> Result<Self, Error> {
        let mut guests = Self::read(scenario, None, environment)?;
        if let Some(default) = guests.all.iter_mut().find(|guest| guest.name.is_none()) {
            *default = Guest::new(module.to_vec(), Some(origin.into()));
        }
        Ok(guests)
    }

    /// Returns the guests of `file`, a *pack*: a saved scenario with its built nodes. Each module comes with its name
    /// in the scenario.
    pub(crate) fn from_pack(modules: Vec<(Option<String>, Vec<u8>)>, file: &Path) -> Self {
        let mut guests = Vec::new();
        for (name, bytes) in modules {
            let origin = if bytes == BYTES { None } else { Some(file.display().to_string()) };
            guests.push(Guest { name, ..Guest::new(bytes, origin) });
        }
        Self::new(guests)
    }

    /// Names the guests for a sentence. A crate has the name of its folder, also if the user has called that `.`.
    #[cfg(feature = "cli")]
    pub(crate) fn describe(&self) -> String {
        let mut names = Vec::new();
        for guest in &self.all {
            let real_path = guest.path.as_ref().and_then(|path| path.canonicalize().ok());
            names.push(match real_path.as_deref().and_then(Path::file_name) {
                Some(name) => format!("the guest {}", name.display()),
                None => guest.origin.clone().unwrap_or_else(|| "the built-in node".into()),
            });
        }
        names.dedup();
        names.join(" and ")
    }

    /// Returns the text of the only script. Stack traces give all scripts the same file name, so with several different
    /// scripts this returns `None`.
    #[cfg(feature = "cli")]
    pub(crate) fn only_script(&self) -> Option<&str> {
        let mut scripts = self.all.iter().filter_map(Guest::script);
        scripts.next().filter(|first| scripts.all(|other| other == *first))
    }

    /// Returns the index and the folder of each guest that was built from a crate.
    #[cfg(feature = "cli")]
    pub(crate) fn crate_folders(&self) -> Vec<(usize, PathBuf)> {
        let paths = self.all.iter().enumerate().filter_map(|(index, guest)| Some((index, guest.path.clone()?)));
        paths.filter(|(_, path)| path.is_dir()).collect()
    }

    /// Returns the module of each guest.
    pub(crate) fn modules(&self) -> Vec<&[u8]> {
        self.all.iter().map(|guest| guest.bytes.as_slice()).collect()
    }

    /// Returns the guests that made a recorded run. Each comes from `file`, from this raftbox, from the run file, or
    /// from a release.
    ///
    /// # Errors
    /// If a guest is not available. The message names all of them.
    pub(crate) fn recorded(
        header: &Header,
        in_run_file: &[PackedGuest],
        file: Option<&Path>,
        environment: &Environment,
    ) -> Result<Self, Error> {
        let supplied = match file {
            Some(file) => Some((file, read_guest(file, environment)?)),
            None => None,
        };
        let sources = GuestSources { supplied, in_run_file, environment };

        let names = header.plan.scenario.guests();
        let mut guests = Vec::new();
        for (index, hash) in header.guests.iter().enumerate() {
            let name = names.get(index).copied().flatten();
            let Some(guest) = sources.find(hash, name) else { return Err(sources.into_mismatch_error(header)) };
            guests.push(guest);
        }

        // A `--guest` that has no part in the run must not be ignored silently.
        if let Some((_, bytes)) = &sources.supplied
            && !header.guests.contains(&sha256(bytes))
        {
            return Err(sources.into_mismatch_error(header));
        }
        Ok(Self::new(guests))
    }

    /// Returns the guests for a link: those of the release that made it, or the current ones.
    pub(crate) fn for_link(link: &ShareLink, environment: &Environment) -> Result<Self, Error> {
        let release = match kept_releases::with_guest(link.guest) {
            Some(release) if !link.is_by(&Guest::built_in().sha256) => release,
            _ => return Self::read(&link.plan.scenario, None, environment),
        };

        let mut guests = Vec::new();
        for name in link.plan.scenario.guests() {
            let Some(bytes) = release.guest(name) else {
                return Err(wrong(format!("release {} has no node {:?}", release.version, name.unwrap_or_default())));
            };
            let origin = format!("the guest of release {}", release.version);
            guests.push(Guest::new(bytes, Some(origin)).with_name(name));
        }
        Ok(Self::new(guests))
    }

    /// Whether a release has the same built-in node as this one. Its runs then need no older node.
    pub(crate) fn are_current(release: &Release) -> bool {
        release.guest == Guest::built_in().sha256
    }

    /// Compresses each guest for a run file.
    pub(crate) fn packed(&self) -> Vec<PackedGuest> {
        self.all.iter().map(|guest| PackedGuest::new(&guest.bytes)).collect()
    }

    /// Returns the SHA-256 of each guest.
    pub(crate) fn sha256(&self) -> Vec<String> {
        self.all.iter().map(|guest| guest.sha256.clone()).collect()
    }

    /// Creates an engine for the guests, with `arena` bytes of memory for each node.
    pub(crate) fn engine(&self, arena: u64, environment: &Environment) -> Result<Rc<Wasmtime<Turn>>, Error> {
        Ok(Rc::new(Wasmtime::new(&self.compiled(arena, environment)?)?))
    }

    /// Compiles the built-in guest for every node, for comparison. Returns `None` if all guests are built in already.
    pub(crate) fn reference(&self, arena: u64, environment: &Environment) -> Result<Option<Compiled>, Error> {
        if self.all.iter().all(Guest::is_built_in) {
            return Ok(None);
        }
        let built_in_guests = Self::new(self.all.iter().map(|_| Guest::built_in()).collect());
        built_in_guests.compiled(arena, environment).map(Some)
    }

    /// Whether the default guest is a user's own: neither built in, nor of a release.
    pub(crate) fn has_user_guest(&self) -> bool {
        self.all
            .iter()
            .any(|guest| !guest.is_built_in() && guest.name.is_none() && kept_releases::guest(&guest.sha256).is_none())
    }

    /// Returns the guests that are not built in. Each has its name in the scenario if it has one, and its module.
    pub(crate) fn except_built_in(&self) -> impl Iterator<Item = (Option<&str>, &[u8])> {
        let guests = self.all.iter().filter(|guest| !guest.is_built_in());
        guests.map(|guest| (guest.name.as_deref(), guest.bytes.as_slice()))
    }

    /// Compiles the guests, with `arena` bytes of memory for each node.
    pub(crate) fn compiled(&self, arena: u64, environment: &Environment) -> Result<Compiled, Error> {
        compile(self.admitted(arena, environment)?, environment)
    }

    /// Passes each guest through the gate.
    pub(crate) fn admitted(&self, arena: u64, environment: &Environment) -> Result<Vec<gate::Admitted>, Error> {
        self.all.iter().map(|guest| guest.admit(&guest.bytes, arena, environment)).collect()
    }
}

/// Returns the module of a user's guest, which is a script, a module or the folder of a crate.
pub(crate) fn read_guest(path: &Path, environment: &Environment) -> Result<Vec<u8>, Error> {
    if scripts::is_script(path) { scripts::read_guest(path, environment) } else { crates::read_guest(path) }
}

/// Compiles admitted modules to machine code, or loads that from the cache.
pub(crate) fn compile(admitted: Vec<gate::Admitted>, environment: &Environment) -> Result<Compiled, Error> {
    Ok(Compiled::new(admitted, &Options { cache: environment.cache.clone(), watchdog: None })?)
}

/// Checks whether a guest can run on nodes with `arena` bytes of memory.
pub(crate) fn admit(bytes: &[u8], arena: u64, origin: &str) -> Result<gate::Admitted, Error> {
    gate::admit(bytes, Some(arena)).map_err(|refusal| wrong(format!("{origin}: {refusal}")))
}

/// Reads the declaration in a user's guest, which lists the settings and features that it supports.
pub(crate) fn declaration(file: &Path) -> Result<Declaration, Error> {
    if scripts::is_script(file) {
        return Ok(Declaration::read(SCRIPT_DECLARATION).expect("the gate admits the interpreter, which has this text"));
    }
    Ok(gate::declaration(&crates::read_guest(file)?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn chaos_draws_what_the_built_in_guest_declares() {
        let mut chaos = Scenario::built_in("chaos", None).unwrap();
        let before = chaos.clone();
        chaos.fit_guest(&gate::declaration(BYTES));
        assert_eq!(chaos, before);
        assert!(!chaos.draw.is_empty() && chaos.check_node_settings().is_ok());
    }

    #[test]
    fn the_gate_says_of_the_built_in_guest_what_is_written_down() {
        for arena in [1 << 20, 4 << 20, 64 << 20] {
            let proved = gate::admit(BYTES, Some(arena)).expect("the built-in guest is admitted");
            // Only `raftbox lint` prints the other fields.
            let declaration = Declaration::default();
            let same = gate::Admitted { imports: Vec::new(), functions: 0, code_bytes: 0, declaration, ..proved };
            assert_eq!(built_in(arena), same);
        }
    }
}

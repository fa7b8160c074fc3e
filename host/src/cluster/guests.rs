//! Finds the guests of a run, checks them with the gate, and compiles them. A guest is the built-in node, a user's own
//! module, a broken node that a scenario names, or a guest from a recorded run.

use super::admissions::{Admission, StoredGlobal};
use super::stacks::Readable;
use super::{admissions, crates};
use crate::Error;
use crate::environment::Environment;
use crate::site;
use raftbox_abi::boundary::Type;
use raftbox_gate as gate;
use raftbox_guest_bytes::BYTES;
use raftbox_scenario::builds::is_module;
use raftbox_scenario::plan::{Header, sha256};
use raftbox_scenario::release::{self, Release};
use raftbox_scenario::{Declaration, Scenario};
use raftbox_sim::engine::wasmtime::{Compiled, Options, Wasmtime};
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
    /// The guests with line tables, for the stacks in an account. They are built at their first use.
    pub(super) readable: OnceLock<Readable>,
}

pub(super) struct Guest {
    pub(super) bytes: Vec<u8>,
    /// The module or the crate from which it was read.
    pub(super) path: Option<PathBuf>,
    /// Its origin, if it is not the built-in guest: a file, or a description.
    from: Option<String>,
    /// Its name in the scenario, if it is a broken node.
    name: Option<String>,
    pub(super) sha256: String,
}

impl Guest {
    fn built_in() -> Self {
        Self::new(BYTES.to_vec(), None)
    }

    fn new(bytes: Vec<u8>, from: Option<String>) -> Self {
        Self { sha256: sha256(&bytes), from, name: None, path: None, bytes }
    }

    fn read_from(bytes: Vec<u8>, path: &Path) -> Self {
        Self { path: path.exists().then(|| path.to_owned()), ..Self::new(bytes, Some(path.display().to_string())) }
    }

    /// Checks its module, or another build of it.
    pub(super) fn admit(&self, module: &[u8], arena: u64, environment: &Environment) -> Result<gate::Admitted, Error> {
        let Some(from) = &self.from else { return Ok(built_in(arena)) };
        let key = format!("{} {} {arena}", self.sha256, sha256(module));
        admissions::cached(environment.cache.as_deref(), &key, &|| {
            let admitted = admit(module, arena, from)?;
            // The guests of releases never loop forever, so they run without the budget that limits a turn.
            Ok(if release::guest(&self.sha256).is_some() { admitted } else { admitted.metered() })
        })
    }

    /// Describes its origin.
    fn origin(&self) -> &str {
        self.from.as_deref().unwrap_or("the built-in guest")
    }
}

impl Guests {
    fn new(all: Vec<Guest>) -> Self {
        Self { all, readable: OnceLock::new() }
    }

    /// Returns the guests that a scenario names, in its order. The default guest is the one in `file`, or the built-in
    /// one. Broken nodes are built.
    pub(crate) fn read(scenario: &Scenario, file: Option<&Path>, environment: &Environment) -> Result<Self, Error> {
        Self::read_by(scenario, file, environment, |module| crates::read_guest(Path::new(module)))
    }

    /// The same, but `read` returns the modules that the scenario names.
    pub(crate) fn read_by(
        scenario: &Scenario,
        file: Option<&Path>,
        environment: &Environment,
        read: impl Fn(&str) -> Result<Vec<u8>, Error>,
    ) -> Result<Self, Error> {
        let named = scenario.guests();
        let names: Vec<&str> = named.iter().copied().flatten().filter(|name| !is_module(name)).collect();
        let mut broken = if names.is_empty() { BTreeMap::new() } else { site::broken(&names, environment)? };
        let guest = |name: &Option<&str>| match (name, file) {
            (Some(name), _) if is_module(name) => {
                let guest = Guest::read_from(read(name)?, Path::new(name));
                Ok(Guest { name: Some((*name).to_owned()), ..guest })
            }
            (Some(name), _) => {
                let bytes = broken.remove(*name).unwrap_or_default();
                let guest = Guest::new(bytes, Some(format!("the broken node {name}")));
                Ok(Guest { name: Some((*name).to_owned()), ..guest })
            }
            (None, Some(file)) => Ok(Guest::read_from(crates::read_guest(file)?, file)),
            (None, None) => Ok(Guest::built_in()),
        };
        named.iter().map(guest).collect::<Result<_, Error>>().map(Self::new)
    }

    /// Returns the guests in a file, each with its name in the scenario.
    pub(crate) fn of(modules: Vec<(Option<String>, Vec<u8>)>, file: &Path) -> Self {
        let from = |bytes: &[u8]| (bytes != BYTES).then(|| file.display().to_string());
        Self::new(
            modules
                .into_iter()
                .map(|(name, bytes)| (from(&bytes), name, bytes))
                .map(|(from, name, bytes)| Guest { name, ..Guest::new(bytes, from) })
                .collect(),
        )
    }

    /// Names them. A crate has the name of its folder, also if the user has called that `.`.
    #[cfg(feature = "cli")]
    pub(crate) fn describe(&self) -> String {
        let mut names = Vec::new();
        for guest in &self.all {
            let real_path = guest.path.as_ref().and_then(|path| path.canonicalize().ok());
            names.push(match real_path.as_deref().and_then(Path::file_name) {
                Some(name) => format!("the guest {}", name.display()),
                None => guest.from.clone().unwrap_or_else(|| "the built-in node".into()),
            });
        }
        names.dedup();
        names.join(" and ")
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
        held: &[PackedGuest],
        file: Option<&Path>,
        environment: &Environment,
    ) -> Result<Self, Error> {
        let given = file.map(|file| crates::read_guest(file).map(|bytes| (file, bytes))).transpose()?;
        let names = header.plan.scenario.guests();
        let find = |(place, wanted): (usize, &String)| {
            let name = names.get(place).copied().flatten();
            let of = |bytes: Vec<u8>, from: String| {
                let guest = Guest::new(bytes, Some(from));
                (guest.sha256 == *wanted).then(|| Guest { name: name.map(str::to_owned), ..guest })
            };
            if let Some((file, bytes)) = &given
                && let Some(guest) = of(bytes.clone(), file.display().to_string())
            {
                return Some(Guest { path: Some(file.to_path_buf()), ..guest });
            }
            if *wanted == Guest::built_in().sha256 {
                return Some(Guest::built_in());
            }
            let held = held.iter().find(|guest| guest.sha256 == *wanted);
            if let Some(guest) = held.and_then(|held| of(held.unpack()?, "the guest in the run file".into())) {
                return Some(guest);
            }
            if let Some((release, bytes)) = release::guest(wanted) {
                return of(bytes, format!("the guest of release {}", release.version));
            }
            let bytes = site::broken(&[name?], environment).ok()?.remove(name?)?;
            of(bytes, format!("the broken node {}", name?))
        };
        let is_used = given.as_ref().is_none_or(|(_, bytes)| header.guests.contains(&sha256(bytes)));
        let found: Option<Vec<Guest>> = header.guests.iter().enumerate().map(find).collect();
        found.filter(|_| is_used).map(Self::new).ok_or_else(|| {
            let at_hand =
                given.map_or_else(Guest::built_in, |(file, bytes)| Guest::new(bytes, Some(file.display().to_string())));
            let remedy = match file {
                None => "pass the guest that made the run with --guest FILE",
                Some(_) => {
                    "pass the guest that made the run with --guest FILE, or omit --guest for the built-in one\n  \
                     if you have changed the guest, save its seed again with `raftbox run --out`"
                }
            };
            wrong(format!(
                "another guest made this run, so raftbox cannot run it again\n  made by    sha256 {}\n  \
                 available  sha256 {} ({})\n  {remedy}",
                header.guests.join(", "),
                at_hand.sha256,
                at_hand.origin()
            ))
        })
    }

    /// Returns the guests for a link: those of the release that made it, or the current ones.
    pub(crate) fn linked(link: &ShareLink, environment: &Environment) -> Result<Self, Error> {
        let Some(release) = release::with_guest(link.guest).filter(|_| !link.is_by(&Guest::built_in().sha256)) else {
            return Self::read(&link.plan.scenario.load(), None, environment);
        };
        let guest = |name: &Option<&str>| {
            let bytes = release.guest(*name).ok_or_else(|| {
                wrong(format!("release {} has no node {:?}", release.version, name.unwrap_or_default()))
            })?;
            let guest = Guest::new(bytes, Some(format!("the guest of release {}", release.version)));
            Ok(Guest { name: name.map(str::to_owned), ..guest })
        };
        link.plan.scenario.guests().iter().map(guest).collect::<Result<_, Error>>().map(Self::new)
    }

    /// Whether the node of a release is the current one, so that its runs need no other.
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
        if self.all.iter().all(|guest| guest.from.is_none()) {
            return Ok(None);
        }
        Self::new(self.all.iter().map(|_| Guest::built_in()).collect()).compiled(arena, environment).map(Some)
    }

    /// Whether a guest is a user's own: neither built in, nor a broken node, nor of a release.
    pub(crate) fn has_own(&self) -> bool {
        let is_own =
            |guest: &Guest| guest.from.is_some() && guest.name.is_none() && release::guest(&guest.sha256).is_none();
        self.all.iter().any(is_own)
    }

    /// Returns the guests that are not built in. Each has its bytes, and its name in the scenario if it has one.
    pub(crate) fn foreign(&self) -> impl Iterator<Item = (Option<&str>, &[u8])> {
        let foreign = self.all.iter().filter(|guest| guest.from.is_some());
        foreign.map(|guest| (guest.name.as_deref(), guest.bytes.as_slice()))
    }

    /// Compiles the guests, with `arena` bytes of memory for each node.
    pub(crate) fn compiled(&self, arena: u64, environment: &Environment) -> Result<Compiled, Error> {
        let admitted = self.all.iter().map(|guest| guest.admit(&guest.bytes, arena, environment));
        compile(admitted.collect::<Result<_, _>>()?, environment)
    }
}

pub(super) fn compile(admitted: Vec<gate::Admitted>, environment: &Environment) -> Result<Compiled, Error> {
    Ok(Compiled::new(admitted, &Options { cache: environment.cache.clone(), watchdog: None })?)
}

/// Checks whether a guest can run on nodes with `arena` bytes of memory.
pub(crate) fn admit(bytes: &[u8], arena: u64, from: &str) -> Result<gate::Admitted, Error> {
    gate::admit(bytes, Some(arena)).map_err(|refusal| wrong(format!("{from}: {refusal}")))
}

/// Reads the declaration in a user's guest.
pub(crate) fn declaration(file: &Path) -> Result<Declaration, Error> {
    Ok(gate::declaration(&crates::read_guest(file)?))
}

/// Returns the built-in guest without a check, which saves time at each start. A test does the check.
pub(crate) fn built_in(arena: u64) -> gate::Admitted {
    let admission = Admission {
        memory_bytes: arena.next_multiple_of(64 << 10),
        globals: vec![StoredGlobal { name: "__stack_pointer".into(), kind: Type::I32 }],
        has_inspect: true,
        has_describe: true,
        has_initialize: false,
    };
    admission.with_module(gate::resize(BYTES, arena))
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

//! Gives each call site of a lock or a channel a *key*, from which a seed draws whether it preempts a goroutine there.
//!
//! A failing seed should still fail after the user renames a function or adds a comment. So the keys depend on no
//! address, line number or name, but only on the order in which the run first reaches the sites. The sites form
//! *scopes*: a function in Go, and a file in Rust. A key stands for the rank of the scope, and the rank of the site in
//! it. A new site then changes only later keys of its own scope:
//!
//! ```text
//! first visits    put:12   apply:40   put:15   get:31   apply:44
//! key             (0, 0)   (1, 0)     (0, 1)   (2, 0)   (1, 1)
//! ```

use super::table::Table;
use std::collections::BTreeMap;
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// The packages of Go whose own locks and channels are no *points*: no goroutine is preempted there, because that would
/// only distract from the user's races.
const QUIET: [&str; 16] = [
    "crypto", "encoding", "fmt", "internal", "log", "math", "os", "reflect", "regexp", "runtime", "strings", "sync",
    "syscall", "testing", "time", "unique",
];

/// Returns the first name of the package of a function.
pub(super) fn package(function: &str) -> &str {
    function.split(['.', '/']).next().unwrap_or_default()
}

/// Whether the points in a function are ignored.
pub(super) fn is_quiet(function: &str) -> bool {
    QUIET.contains(&package(function))
}

/// The place of a site in the source. Its numbers are only compared with those of other places.
#[derive(Clone, Copy, Debug)]
struct SourcePlace {
    scope: u64,
    /// Distinguishes it from the other sites of its scope. The inlined copies of a call have the same one.
    position: u64,
}

#[derive(Clone, Copy, Debug)]
struct Site {
    place: SourcePlace,
    /// It gets a key at its first point. Some sites only read the clock.
    key: Option<u64>,
    is_logger: bool,
    is_quiet: bool,
}

/// A function or a file in which the run has reached a point.
#[derive(Debug)]
struct Scope {
    rank: u64,
    /// The positions of its sites, in the order of their first visits.
    positions: Vec<u64>,
}

/// The call sites that a program has named.
#[derive(Debug)]
pub(crate) struct Sites {
    by_address: Table<Site>,
    scopes: BTreeMap<u64, Scope>,
    /// Whether keys depend on the names of functions. Only programs of old releases need that.
    keys_depend_on_names: bool,
}

impl Sites {
    pub(crate) fn new(keys_depend_on_names: bool) -> Self {
        Self { by_address: Table::default(), scopes: BTreeMap::new(), keys_depend_on_names }
    }

    /// Takes the function and the line of a call site of Go.
    pub(crate) fn name(&mut self, address: u64, function: &str, line: u32) {
        self.by_address.or_insert(address, || {
            let place = SourcePlace { scope: xxh3_64_with_seed(function.as_bytes(), 0), position: line.into() };

            // A logger's locks are no points, and its reads of the clock do not move it. So added logging does not
            // change a run.
            let is_logger = raftbox_check::reasons::is_logger(function);
            Site { place, key: None, is_logger, is_quiet: is_logger || is_quiet(function) }
        });
    }

    /// Takes the file of a call site of Rust. Its `id` stands for its place in the source already.
    pub(crate) fn locate(&mut self, id: u64, file: u64) {
        // In a module of an earlier release, the ID is the key.
        if !self.keys_depend_on_names {
            let place = SourcePlace { scope: file, position: id };
            self.by_address.or_insert(id, || Site { place, key: None, is_logger: false, is_quiet: false });
        }
    }

    /// Whether a call site is in a logger, if it has a name.
    pub(crate) fn is_logger(&self, address: u64) -> Option<bool> {
        self.by_address.get(address).map(|site| site.is_logger)
    }

    /// Whether its name says that the points at a call site are ignored.
    pub(super) fn is_quiet(&self, address: u64) -> bool {
        self.by_address.get(address).is_some_and(|site| site.is_quiet)
    }

    /// Returns the key of a point's call site. Without a name, that is its address.
    pub(super) fn key(&mut self, address: u64) -> u64 {
        let Some(site) = self.by_address.get_mut(address) else { return address };
        if let Some(key) = site.key {
            return key;
        }

        let SourcePlace { scope, position } = site.place;
        let next_rank = if self.keys_depend_on_names { scope } else { self.scopes.len() as u64 };
        let Scope { rank, positions } =
            self.scopes.entry(scope).or_insert(Scope { rank: next_rank, positions: Vec::new() });
        let rank_in_scope = positions.iter().position(|known| *known == position).unwrap_or(positions.len());
        if rank_in_scope == positions.len() {
            positions.push(position);
        }
        *site.key.insert(xxh3_64_with_seed(&rank.to_le_bytes(), rank_in_scope as u64) | 1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the keys of sites, each with its address, function and line, in the order of their visits.
    fn keys<const N: usize>(mut sites: Sites, visits: [(u64, &str, u32); N]) -> [u64; N] {
        // This site only reads the clock.
        sites.name(9, "main.now", 1);
        visits.map(|(address, function, line)| {
            sites.name(address, function, line);
            sites.key(address)
        })
    }

    const VISITS: [(u64, &str, u32); 4] = [(10, "main.f", 5), (20, "main.g", 7), (30, "main.f", 5), (40, "main.f", 6)];
    const RENAMED: [(u64, &str, u32); 4] =
        [(11, "main.z", 8), (25, "main.a", 2), (44, "main.z", 8), (45, "main.z", 12)];

    #[test]
    fn a_site_keeps_its_key_when_addresses_lines_and_names_change() {
        let [first, second, inlined, last] = keys(Sites::new(false), VISITS);
        assert!(first == inlined && first != second && first != last && second != last);
        assert_eq!(keys(Sites::new(false), RENAMED), [first, second, inlined, last]);
        assert_ne!(keys(Sites::new(true), RENAMED), keys(Sites::new(true), VISITS));
    }

    #[test]
    fn a_new_site_changes_no_key_of_another_known_function() {
        let [first, other] = keys(Sites::new(false), [(10, "main.f", 5), (20, "main.g", 7)]);
        let with_new_site = keys(Sites::new(false), [(10, "main.f", 5), (15, "main.f", 6), (20, "main.g", 8)]);
        assert_eq!([with_new_site[0], with_new_site[2]], [first, other]);
    }

    #[test]
    fn only_loggers_are_loggers() {
        let mut sites = Sites::new(false);
        for (address, function) in (1..).zip(["log.(*Logger).output", "go.uber.org/zap/zapcore.Now", "logic.Run"]) {
            sites.name(address, function, 1);
        }
        assert_eq!([1, 2, 3, 4].map(|address| sites.is_logger(address)), [Some(true), Some(true), Some(false), None]);
    }
}

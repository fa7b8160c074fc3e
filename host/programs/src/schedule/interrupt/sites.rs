//! Identifies call sites by function and source order, not by address. An added line must not change which points a seed interrupts.

use super::table::Table;
use std::collections::BTreeMap;
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// The packages of Go whose own locks and channels are no points: they would only dilute the search.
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

#[derive(Clone, Copy, Debug)]
struct Site {
    key: u64,
    is_logger: bool,
    is_quiet: bool,
}

/// The call sites that a program has named.
#[derive(Debug, Default)]
pub(crate) struct Sites {
    by_address: Table<Site>,
    /// The lines with points in each function, in the order of their first visits.
    lines: BTreeMap<u64, Vec<u32>>,
    /// The function and the line of each site that has no key yet.
    places: BTreeMap<u64, (u64, u32)>,
}

impl Sites {
    /// Takes the function and the line of a call site.
    pub(crate) fn name(&mut self, address: u64, function: &str, line: u32) {
        self.by_address.or_insert(address, || {
            self.places.insert(address, (xxh3_64_with_seed(function.as_bytes(), 0), line));
            // A logger's locks are no points, and its reads of the clock do not move it. So added logging does not change a run.
            let is_logger = raftbox_check::reasons::is_logger(function);
            Site { key: 0, is_logger, is_quiet: is_logger || is_quiet(function) }
        });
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
        if site.key == 0
            && let Some((function, line)) = self.places.remove(&address)
        {
            let lines = self.lines.entry(function).or_default();
            let number = lines.iter().position(|known| *known == line).unwrap_or(lines.len());
            lines.extend((number == lines.len()).then_some(line));
            site.key = xxh3_64_with_seed(&function.to_le_bytes(), number as u64) | 1;
        }
        site.key
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_site_keeps_its_key_when_addresses_and_lines_move() {
        let keys = |places: [(u64, u32); 3]| {
            let mut sites = Sites::default();
            sites.name(9, "main.f", 1);
            places.map(|(address, line)| {
                sites.name(address, "main.f", line);
                sites.key(address)
            })
        };
        let [first, second, inlined] = keys([(10, 5), (20, 7), (30, 5)]);
        assert!(first != second && first == inlined);
        assert_eq!(keys([(11, 6), (25, 9), (40, 6)]), [first, second, inlined]);
    }

    #[test]
    fn only_loggers_are_loggers() {
        let mut sites = Sites::default();
        for (address, function) in (1..).zip(["log.(*Logger).output", "go.uber.org/zap/zapcore.Now", "logic.Run"]) {
            sites.name(address, function, 1);
        }
        assert_eq!([1, 2, 3, 4].map(|address| sites.is_logger(address)), [Some(true), Some(true), Some(false), None]);
    }
}

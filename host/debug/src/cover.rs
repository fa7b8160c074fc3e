//! Finds the lines of the user's code that run in a search over many seeds, for `--cover`.
//!
//! It inserts a *probe*, a call of the host, before each line. That is too slow for a busy loop. But a line needs no
//! probe once it has run. So a caller runs one seed with all probes, and the others with those that are left. Those
//! rarely fire.
//!
//! | file | contents |
//! |---|---|
//! | `go_functions`, `rust_functions` | find the functions in a source file, also those without code in the program |
//! | `points` | chooses the places of the probes |
//! | `report` | the result, and its formats |

mod go_functions;
mod points;
mod report;
mod rust_functions;

pub use report::{Coverage, UnreachedFunction};

use crate::code::{Code, Language};
use crate::error::Result;
use crate::image::{insert_probes, keep_forever};
use crate::sources::{SourceFile, Sources};
use points::{OwnLine, Point};
use raftbox_programs::Workspace;
use raftbox_programs::probes::{FunctionProbes, Inspector, Probe, ProbeCall, Reply};
use raftbox_sim::stacks::SocketWrite;
use raftbox_toolchain::debug::DebugBuild;
use raftbox_tools::hunt::ledger::short_hash;
use raftbox_tools::search::{FiredProbes, Probes};
use report::CoveredFile;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// Records which probes of a program have fired, on any thread.
pub struct Hits(Vec<AtomicBool>);

impl Hits {
    /// Notes that the probe with this number has fired.
    pub fn note(&self, number: u32) {
        // Only the first hit writes, so that the threads do not fight for the cache line.
        if let Some(has_fired) = self.0.get(number as usize).filter(|has_fired| !has_fired.load(Ordering::Relaxed)) {
            has_fired.store(true, Ordering::Relaxed);
        }
    }

    fn has_fired(&self, number: usize) -> bool {
        self.0[number].load(Ordering::Relaxed)
    }
}

impl Inspector for Hits {
    fn start_process(&self) -> u32 {
        0
    }

    fn probe(&self, call: &ProbeCall<'_>) -> Reply {
        self.note(call.number);
        Reply::Continue
    }

    fn note_send(&self, _process: u32, _thread: u32, _write: SocketWrite) {}
}

/// The hits of some programs, each by the hash of its build, for the ledger of their search.
pub struct HitsByBuild(Vec<(String, Arc<Hits>)>);

impl HitsByBuild {
    /// Follows the probes of these counters.
    #[must_use]
    pub fn of(counters: &[LineCounter]) -> Self {
        // Another release can give the probes of the same module other numbers.
        let release = env!("CARGO_PKG_VERSION");
        let entry = |counter: &LineCounter| (format!("{release}-{}", short_hash(counter.linked)), counter.hits());
        Self(counters.iter().map(entry).collect())
    }
}

impl Probes for HitsByBuild {
    fn fired(&self) -> FiredProbes {
        let mut fired = FiredProbes::new();
        for (build, hits) in &self.0 {
            let numbers = (0..).zip(&hits.0).filter(|(_, has_fired)| has_fired.load(Ordering::Relaxed));
            fired.entry(build.clone()).or_default().extend(numbers.map(|(number, _)| number));
        }
        fired
    }

    fn restore(&self, earlier: &FiredProbes) {
        for (build, hits) in &self.0 {
            earlier.get(build).into_iter().flatten().for_each(|number| hits.note(*number));
        }
    }
}

/// Counts the lines of one program.
pub struct LineCounter {
    linked: &'static [u8],
    code: Code,
    workspace: Option<Workspace>,
    sources: Sources,
    /// The index of each is the number of its probe.
    points: Vec<Point>,
    hits: Arc<Hits>,
}

impl LineCounter {
    /// Finds the lines of the user's own packages. `build` must have the same code as the build without debug
    /// information.
    ///
    /// # Errors
    /// If the module or its DWARF cannot be read.
    pub fn new(build: DebugBuild) -> Result<Self> {
        let linked = keep_forever(build.module);
        let code = Code::read(linked)?;
        let sources = Sources::of_own_files(build.packages);
        let points = points::find(&code, &sources)?;

        let hits = Arc::new(Hits(points.iter().map(|_| AtomicBool::new(false)).collect()));
        Ok(Self { linked, code, workspace: build.workspace, sources, points, hits })
    }

    /// Returns the receiver for the calls of its probes.
    #[must_use]
    pub fn hits(&self) -> Arc<Hits> {
        Arc::clone(&self.hits)
    }

    /// Returns the program, with probes for the lines that have not run yet.
    ///
    /// # Errors
    /// If the module cannot be rewritten.
    pub fn probed_module(&self) -> Result<Vec<u8>> {
        let key = |line: &OwnLine| (line.file.name.clone(), line.number);
        let fired_points = self.points.iter().enumerate().filter(|(number, _)| self.hits.has_fired(*number));
        let lines_that_ran: BTreeSet<_> = fired_points.flat_map(|(_, point)| &point.lines).map(key).collect();

        let mut probes = BTreeMap::<u32, FunctionProbes>::new();
        for (number, point) in (0..).zip(&self.points) {
            if point.lines.iter().any(|line| !lines_that_ran.contains(&key(line))) {
                let probe = Probe { number, ..Probe::default() };
                probes.entry(point.function).or_default().inside.insert(point.position, probe);
            }
        }
        insert_probes(self.linked, &self.code, self.workspace.as_ref(), None, probes)
    }

    /// Adds the lines of this program to `coverage`, each with whether it has run so far.
    pub fn add_to(&self, coverage: &mut Coverage) {
        for (number, point) in self.points.iter().enumerate() {
            for line in &point.lines {
                if let Some(file) = self.file_in(coverage, &line.file) {
                    file.add_line(line.number, self.hits.has_fired(number));
                }
            }
        }

        // Go's linker drops the functions that nothing calls, and with them whole files.
        for source in self.sources.listed_own_files().filter(|source| points::is_counted(source, &self.sources)) {
            self.file_in(coverage, &source);
        }
    }

    /// Returns the entry of a file, and adds it first if the sum lacks it.
    fn file_in<'a>(&self, coverage: &'a mut Coverage, source: &SourceFile) -> Option<&'a mut CoveredFile> {
        let read = || {
            let text = self.sources.lines(source);
            let functions = match self.code.language {
                Language::Go => go_functions::find(&text),
                Language::Rust => rust_functions::find(&text),
            };
            CoveredFile::new(&source.name, text, functions)
        };
        Some(coverage.0.entry(source.path.clone()?).or_insert_with(read))
    }
}

//! [`Cluster`], with which users of the library run Raft nodes or servers under many seeds.
//!
//! It collects the user's changes of a scenario. At the first run, a `Recipe` applies them and builds the nodes. The
//! result is a `Built`, which does the work. A *header* identifies one run: its scenario, its seed and its modules.

use crate::cluster::{Built, Changes, Nodes, Recipe, SavedResults, with_engine};
use crate::environment::{ENDS_SEEDS, Environment};
use crate::site::html::HtmlWriter;
use crate::tool::Tool;
use crate::{Error, Outcome, Search, pack};
use raftbox_event::trace::Keep;
use raftbox_explain::failure::FailureAccount;
use raftbox_scenario::judgement::{Failure, first_breach};
use raftbox_sim::bug;
use raftbox_sim::simulation::Record;
use raftbox_tools::error::wrong;
use raftbox_tools::files::{self, Sealed};
use raftbox_tools::hunt::{DETERMINISM, cores, judge};
use raftbox_tools::shrink::{Progress, told};
use std::ops::Range;
use std::path::Path;
use std::sync::OnceLock;
use std::sync::atomic::AtomicBool;

/// A cluster: Raft nodes or servers, with their network, disks, clients and faults.
///
/// This test runs three servers in Go under 200 seeds. It fails with each cause that it finds:
///
/// ```no_run
/// #[test]
/// fn the_servers_survive_crashes() -> Result<(), raftbox::Error> {
///     raftbox::Cluster::open("cluster.toml")?.search(0..200).check();
///     Ok(())
/// }
/// ```
///
/// `cluster.toml` says what the machines run, and what happens to them. Paths in it are relative to the file:
///
/// ```toml
/// nodes = 3
/// for = "10s"                     # virtual time with faults
///
/// [program]
/// go = "./server"                 # the folder of a main package; or rust = "./server"
/// args = ["-id", "{node}"]        # {node} is 1, 2 or 3. The machines have the names s1, s2 and s3
///
/// [client]
/// protocol = "http"               # the built-in client; or go = "./client", or go_test = "./e2e"
/// port = 7000                     # the servers listen on ":7000"
/// read = "GET /kv/{key}"          # the body of the answer is the value; 404 means no value
/// write = "PUT /kv/{key} {value}" # the method, the path and the body
///
/// [faults]
/// partition = { every = "5s", lasts = ["1s", "3s"] }
/// crash = { every = "3s", lasts = ["0s", "2s"] }
/// ```
///
/// A run fails if a program panics or exits with an error, if the answers that the client gets are not linearizable, or
/// if the servers do not answer after the faults. Each server has its own files, also in its working folder and `/tmp`,
/// and a crash loses what it has not synced. The built-in client sends requests to all servers, so they must share
/// their data. `docs/reference/cluster-file.md` in the repository has all keys, and `raftbox scenarios --guide`
/// prints all steps.
///
/// The first run or search builds the nodes, and the later ones reuse them.
///
/// # When a seed fails
///
/// `RAFTBOX_SEED=17 cargo test` runs only that seed, and prints what happens in it. To look closer:
///
/// ```no_run
/// let cluster = raftbox::Cluster::open("cluster.toml")?;
/// println!("{}", cluster.story(17)?);
/// println!("{}", cluster.account(17)?.expect("seed 17 fails")); // the server, the faults, and the events between them
/// cluster.shrink(17, "small.toml")?; // the few faults that the failure needs
/// cluster.save(17, "17.run")?; // for `raftbox serve 17.run`; `docs/start/install.md` installs that command
/// # Ok::<(), raftbox::Error>(())
/// ```
#[must_use]
#[allow(clippy::test_attr_in_doctest, reason = "users copy the whole test")]
pub struct Cluster {
    /// The path of a file, or the name of a built-in scenario.
    name: String,
    is_file: bool,
    changes: Changes,
    /// The error of a builder method. Those return no `Result`, so the first run reports it.
    deferred_error: Option<String>,
    environment: Environment,
    /// The compiled nodes, from the first run until the next change.
    built: OnceLock<Built>,
}

impl Cluster {
    fn new(name: String, is_file: bool) -> Result<Self, Error> {
        let environment = Environment::of_library();

        // Report mistakes in the file early, except in its settings. They depend on the guest, which can still change.
        Recipe::check(&name, is_file)?;
        Ok(Self {
            name,
            is_file,
            changes: Changes::default(),
            deferred_error: None,
            environment,
            built: OnceLock::new(),
        })
    }

    /// Opens a cluster file, a scenario for Raft nodes, or a [pack](Self::pack).
    ///
    /// # Errors
    /// If the file cannot be read, or has a mistake.
    pub fn open(file: impl AsRef<Path>) -> Result<Self, Error> {
        Self::new(file.as_ref().to_string_lossy().into_owned(), true)
    }

    /// Returns a built-in scenario, such as `calm`, `lossy`, `chaos` or `figure-8`. It runs the built-in Raft node, or
    /// a [`guest`](Self::guest).
    ///
    /// # Errors
    /// If there is no such scenario.
    pub fn built_in(name: &str) -> Result<Self, Error> {
        Self::new(name.to_owned(), false)
    }

    /// Records a change, and discards the nodes that were built without it.
    fn change(mut self, change: impl FnOnce(&mut Changes)) -> Self {
        change(&mut self.changes);
        Self { built: OnceLock::new(), ..self }
    }

    /// Runs your own Raft node: a WebAssembly module, or the folder of a crate like that of `raftbox new`.
    pub fn guest(self, path: impl AsRef<Path>) -> Self {
        self.change(|changes| changes.guest = Some(path.as_ref().to_owned()))
    }

    /// Sets the number of nodes, 1 to 9.
    pub fn nodes(self, nodes: u32) -> Self {
        self.change(|changes| changes.nodes = Some(nodes))
    }

    /// Sets the virtual time in which faults happen, for example `"20s"`.
    pub fn run_for(mut self, duration: &str) -> Self {
        let duration = duration.parse();
        if let Err(error) = &duration {
            self.deferred_error = Some(format!("run_for: the time {error}"));
        }
        self.change(|changes| changes.duration = duration.ok())
    }

    /// Sets a setting of every Raft node, for example `set("election_min", "300ms")`.
    pub fn set(self, name: &str, value: &str) -> Self {
        self.change(|changes| changes.set.push((name.to_owned(), value.to_owned())))
    }

    /// Switches a kind of random fault off, for example `"crash"`.
    pub fn without(self, fault: &str) -> Self {
        self.change(|changes| changes.without.push(fault.to_owned()))
    }

    /// Returns the compiled cluster, and builds it if necessary. After a failed build, the next call tries again.
    fn built(&self) -> Result<&Built, Error> {
        if let Some(built) = self.built.get() {
            return Ok(built);
        }
        if let Some(error) = &self.deferred_error {
            return Err(wrong(error.clone()));
        }

        let recipe = Recipe::read(&self.name, self.is_file, &self.changes)?;
        let built = bug::catch_in(None, || recipe.build(&self.environment, &mut std::io::stderr()))?;
        bug::catch_in(Some(0), || built.check_settings(0))?;
        Ok(self.built.get_or_init(|| built))
    }

    /// Builds the nodes, and calls `work`. A bug in raftbox during that seed becomes an error.
    fn with_seed<T>(&self, seed: u64, work: impl FnOnce(&Built) -> Result<T, Error>) -> Result<T, Error> {
        let built = self.built()?;
        bug::catch_in(Some(seed), || work(built))
    }

    /// Returns a search over these seeds.
    pub fn search(&self, seeds: Range<u64>) -> Search<'_> {
        // The library prints its results in the style of `raftbox hunt`.
        Search::new(self.built().map(|built| built.searchable(Tool::Hunt)), seeds)
    }

    /// Runs one seed.
    ///
    /// # Errors
    /// If a node does not build, or cannot run. The same holds for all methods below.
    pub fn run(&self, seed: u64) -> Result<Outcome, Error> {
        self.with_seed(seed, |built| {
            Ok(with_engine!(built.nodes.engine()?, |engine| judge(engine, &built.header(seed)))?)
        })
    }

    /// Returns what happens in a seed, as `raftbox run` prints it: faults, elections and the output of programs.
    pub fn story(&self, seed: u64) -> Result<String, Error> {
        self.with_seed(seed, |built| Ok(built.story(seed)?))
    }

    /// Returns the *account* of the first violation in a seed: the few events that led to it. Returns `None` if there
    /// is no violation. This runs the seed up to three times.
    pub fn account(&self, seed: u64) -> Result<Option<FailureAccount>, Error> {
        self.with_seed(seed, |built| {
            let outcome = self.run(seed)?;
            let Some(breach) = first_breach(&outcome.broken) else { return Ok(None) };
            Ok(built.nodes.account(
                &built.header(seed),
                breach,
                &outcome.broken,
                false,
                &self.environment,
                &ENDS_SEEDS,
            )?)
        })
    }

    /// Reduces a failing seed to the few faults and nodes that it needs, and writes these as a file for
    /// [`open`](Self::open). Returns its text, or `None` if the seed violates no property.
    pub fn shrink(&self, seed: u64, file: impl AsRef<Path>) -> Result<Option<String>, Error> {
        self.with_seed(seed, |built| {
            let file = file.as_ref();
            Sealed::SCENARIO.check("shrink", file)?;

            let header = built.header(seed);
            let never_interrupted = AtomicBool::new(false);
            let ignore_progress: Progress<'_> = &mut |_, _| ();
            let shrunk =
                built.nodes.shrink(&header, None, &self.environment, cores(), ignore_progress, &never_interrupted)?;
            let Some(mut shrunk) = shrunk else { return Ok(None) };

            // The paths of programs must be relative to the new file.
            shrunk.plan.scenario.place_programs(file.parent().unwrap_or(Path::new("")))?;
            // `told` formats the shrunk run as a scenario file with this title.
            let text = told(&shrunk, &format!("Shrunk from {}, seed {seed}.", self.name));
            Sealed::SCENARIO.write("shrink", file, &text).map(Some)
        })
    }

    /// Saves a seed with its nodes, for [`replay`](Self::replay) and `raftbox serve FILE` on any machine. The file has
    /// the values of `env` and `pass_env`, and the files that the programs have read.
    pub fn save(&self, seed: u64, file: impl AsRef<Path>) -> Result<(), Error> {
        files::check_out(file.as_ref())?;
        let run =
            self.with_seed(seed, |built| built.nodes.run_and_save(&built.header(seed), &[], &self.environment))?;
        files::write_run(file.as_ref(), &run).map(drop)
    }

    /// Writes a seed as one HTML file, to watch it in a browser. This needs the feature `full`, or a checkout of
    /// raftbox.
    pub fn page(&self, seed: u64, file: impl AsRef<Path>) -> Result<(), Error> {
        self.with_seed(seed, |built| {
            let header = built.header(seed);
            let page = HtmlWriter::prepare(file.as_ref(), &self.environment)?;
            page.write_run(&built.nodes, &header, &header.bytes(), None)
        })
    }

    /// Writes the built nodes and their files into one file. Other machines [`open`](Self::open) it, and need neither
    /// Go nor Rust.
    pub fn pack(&self, file: impl AsRef<Path>) -> Result<(), Error> {
        pack::check(file.as_ref())?;
        self.built()?.write_pack(file.as_ref()).map(drop)
    }

    /// Runs a saved run again. If it differs from the file, it fails with the property `determinism`.
    ///
    /// If programs have run on the simulated machine of another release, this judges their recorded events instead.
    pub fn replay(file: impl AsRef<Path>) -> Result<Outcome, Error> {
        bug::catch_in(None, || {
            let run = files::read_run(file.as_ref())?;
            let saved = SavedResults::read(file.as_ref(), &run)?;
            let record = if saved.is_some_and(|saved| saved.is_of_other_machine()) {
                Record::from_events(&run.header(), run.identity(), run.events(), &mut |_| ())
            } else {
                let nodes = Nodes::from_run_file(file.as_ref(), &run, None, &Environment::of_library())?;
                nodes.replay(&run, Keep::Nothing)?
            };
            let mut outcome = Outcome::of(&run.header(), &record, None);

            // The digest is a hash of all events, so it shows any difference between the two runs.
            if let Some(recorded) = run.head.digest
                && recorded != outcome.digest
            {
                let what = format!("the file has the digest {recorded}; `raftbox replay` shows the first difference");
                outcome.broken.insert(0, Failure::new(DETERMINISM, Some(0), what));
            }
            Ok(outcome)
        })
    }
}

//! Interrupts goroutines, and threads of Rust, at *points*: before they use a lock, a channel, an atomic value or the like.
//!
//! An interrupted goroutine continues when all others wait, or after a delay if it is *late*. Points suffice: a program without data
//! races has no behaviour that needs an interruption at another place.
//!
//! | file | contents |
//! |---|---|
//! | `late` | interruptions during which time passes |
//! | `sites` | call sites by their place in the source |
//! | `story` | the steps around each interruption |
//! | `table` | a hash table whose order cannot affect a run |

mod late;
mod sites;
mod story;
mod table;

pub use raftbox_scenario::schedule::{Choice, PointId, Strategy};
pub use story::{Step, StepKind};

use crate::nanos::Nanos;
use crate::random::{Purpose, RandomStream};
use late::Late;
use raftbox_event::covered::Covered;
use sites::Sites;
use std::collections::BTreeSet;
use story::Story;
use table::Table;

/// The number of groups of call sites in [`Strategy::Sites`].
const GROUPS: u64 = 4;
/// The number of points, of all goroutines, for which one keeps a low priority. Longer starvation makes correct tests time out.
const DEMOTION: u64 = 500;
/// The packages whose points have the line of their caller in a story.
const HELPERS: [&str; 2] = ["context", "io"];

/// The action of a thread that returns to a library. A story has it only with an interruption.
pub(crate) const RETURN: &str = "return";

/// The start of the actions of Go on files.
pub const FILE_CALL: &str = "os.";

/// The options of a caller for one run.
#[derive(Clone, Debug, Default)]
pub struct Plan {
    /// The interruptions, if the seed does not choose them.
    pub choice: Option<Choice>,
    /// Whether the report lists the interruptions.
    pub lists: bool,
    /// Whether the report has a *story*: the steps of the goroutines around each interruption.
    pub tells: bool,
    /// Whether the calls of Rust on files and sockets are points.
    pub at_calls: bool,
}

/// The interruptions of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Report {
    /// The coverage.
    pub covered: BTreeSet<Covered>,
    /// The points with an interruption.
    pub points: Vec<PointId>,
    /// The story.
    pub story: Vec<Step>,
    /// Whether a thread has made a call on a file or a socket while another one could run.
    pub has_contended_calls: bool,
}

/// A point that a goroutine has reached.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Point<'a> {
    pub(crate) task: u64,
    pub(crate) site: u64,
    /// The address of the lock or channel, or 0.
    pub(crate) object: u64,
    /// Its use, such as `Mutex.Lock`.
    pub(crate) action: &'a [u8],
    /// Whether another goroutine is ready that was not interrupted.
    pub(crate) others_are_ready: bool,
    /// Whether an interruption would let anything else run.
    pub(crate) is_contended: bool,
    /// The current time, or `None` if the goroutine must not be delayed here while time passes.
    pub(crate) now: Option<Nanos>,
}

/// The answer to a goroutine at a point. `host/toolchain/go/points.go` has the same numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Decision {
    Continue = 0,
    Interrupt = 1,
    /// It must describe its stack, and ask again.
    Describe = 2,
    /// It need not ask again at this call site.
    Ignore = 3,
    /// As `Describe`, but without files and lines, which are slow to find.
    Name = 4,
}

#[derive(Clone, Copy, Debug, Default)]
struct Task {
    points: u64,
    /// The number of its points at which another goroutine could run.
    contended: u64,
    /// The number of points of the run up to which it has a low priority.
    demoted_until: u64,
}

/// A use of a lock or a channel.
#[derive(Clone, Copy, Debug)]
struct Access {
    task: u64,
    site: u64,
    /// The key of the call site.
    key: u64,
}

/// A call site whose stack the program is describing.
#[derive(Debug)]
struct Description {
    site: u64,
    /// Whether its object is a context.
    is_context: bool,
    /// Whether it is a call on a file. That is a point in basic packages too, so `os.WriteFile` has several steps.
    is_file: bool,
    /// The line for the story.
    place: String,
}

/// Decides at each point of a run.
#[derive(Debug)]
pub(crate) struct Interrupter {
    strategy: Strategy,
    seed: u64,
    rng: RandomStream,
    wanted: BTreeSet<PointId>,
    lists: bool,
    at_calls: bool,
    /// Whether a tap (raftbox's code in a Raft library) is running. Its points are skipped, so that it does not change the schedule.
    pub(crate) is_muted: bool,
    /// The number of points so far.
    points: u64,
    tasks: Table<Task>,
    /// The interrupted goroutines.
    held: BTreeSet<u64>,
    /// Whether each known call site is ignored.
    ignored: Table<bool>,
    pub(crate) sites: Sites,
    /// The last use of each object.
    objects: Table<Option<Access>>,
    /// The objects at the start of the last garbage collection, in order.
    collected: Vec<u64>,
    /// Whether the report has the coverage.
    pub(crate) covers: bool,
    /// The number of visits of each call site, or pair of them.
    visits: Table<u64>,
    described: Option<Description>,
    late: Late,
    /// The time for which the last interrupted goroutine stands still.
    pub(crate) delay: Nanos,
    story: Option<Story>,
    report: Report,
}

impl Interrupter {
    pub(crate) fn new(plan: &Plan, drawn: Strategy, late: Nanos, seed: u64) -> Self {
        let (strategy, wanted) = match &plan.choice {
            None => (drawn, BTreeSet::new()),
            Some(Choice::Drawn(strategy)) => (*strategy, BTreeSet::new()),
            Some(Choice::At(points)) => (Strategy::None, points.iter().copied().collect()),
        };
        Self {
            strategy,
            seed,
            rng: RandomStream::new(seed, Purpose::Interrupt),
            wanted,
            lists: plan.lists,
            at_calls: plan.at_calls,
            is_muted: false,
            points: 0,
            tasks: Table::default(),
            held: BTreeSet::new(),
            ignored: Table::default(),
            sites: Sites::default(),
            objects: Table::default(),
            collected: Vec::new(),
            covers: true,
            visits: Table::default(),
            described: None,
            late: Late::new(late, seed),
            delay: Nanos::ZERO,
            story: plan.tells.then(Story::default),
            report: Report::default(),
        }
    }

    /// Whether the program must report its points.
    pub(crate) fn is_active(&self) -> bool {
        self.strategy != Strategy::None || !self.wanted.is_empty()
    }

    /// A thread makes a call on a file or a socket. Returns whether that is a point.
    pub(crate) fn reach_call(&mut self, is_contended: bool) -> bool {
        self.report.has_contended_calls |= is_contended && self.is_active();
        self.at_calls && self.is_active()
    }

    /// Whether the run records a story, whose steps need their file and line.
    pub(crate) fn records_story(&self) -> bool {
        self.story.is_some()
    }

    /// Takes the name of a thread, for the story.
    pub(crate) fn name(&mut self, task: u64, name: String) {
        self.story.as_mut().map(|story| story.names.insert(task, name));
    }

    /// A goroutine has reached a point.
    pub(crate) fn reach(&mut self, point: Point<'_>) -> Decision {
        if self.is_muted {
            return Decision::Continue;
        }
        let place = match (self.ignored.get(point.site), self.described.take()) {
            (Some(true), _) => return Decision::Ignore,
            (_, Some(Description { place, .. })) => place,
            (Some(false), None) if !self.records_story() => String::new(),
            (_, None) => {
                let is_context = point.action.starts_with(b"Context.");
                let is_file = point.action.starts_with(FILE_CALL.as_bytes());
                self.described = Some(Description { site: point.site, is_context, is_file, place: String::new() });
                return if self.records_story() { Decision::Describe } else { Decision::Name };
            }
        };
        self.decide(Point { is_contended: point.is_contended || !self.held.is_empty(), ..point }, place)
    }

    /// Takes a call on the stack of a goroutine, the innermost first. Returns whether its caller is wanted too.
    pub(crate) fn frame(&mut self, function: &str, file: &str, line: u32) -> bool {
        let Some(Description { site, is_context, is_file, place }) = &mut self.described else { return false };
        let (package, is_quiet) = (sites::package(function), sites::is_quiet(function));
        let is_ignored = *self.ignored.or_insert(*site, || {
            if *is_file {
                self.sites.is_logger(*site) == Some(true)
            } else {
                self.sites.is_quiet(*site) || is_quiet || package == "context" && !*is_context
            }
        });
        if !is_quiet && self.story.is_some() {
            *place = format!("{}:{line}", file.rsplit('/').next().unwrap_or(file));
        }
        !is_ignored && self.records_story() && (is_quiet || HELPERS.contains(&package) || file == "<autogenerated>")
    }

    /// Decides at a point that is not ignored.
    pub(crate) fn decide(&mut self, point: Point<'_>, place: String) -> Decision {
        let Point { task, site, object, .. } = point;
        self.held.remove(&task);
        let state = self.tasks.or_insert(task, Task::default);
        (state.points, self.points) = (state.points + 1, self.points + 1);
        let id = (task, state.points);
        let keyed = Point { site: self.sites.key(site), ..point };
        let before = (object != 0)
            .then(|| self.objects.or_insert(object, || None).replace(Access { task, site, key: keyed.site }))
            .flatten();
        let last = before.map(|before| before.key);
        let is_wanted = self.wanted.contains(&id);
        let now = point.now.filter(|_| is_wanted || self.wanted.is_empty());
        let late = now.and_then(|now| Some((now, self.late.draw(id, keyed.site, now)?)));
        late.into_iter().for_each(|(now, delay)| self.late.spend(keyed.site, now, delay));
        self.delay = late.map_or(Nanos::ZERO, |(_, delay)| delay);
        let interrupts = late.is_some() || point.is_contended && (is_wanted || self.draw(&keyed, last));
        if self.covers {
            let covered = &mut self.report.covered;
            covered.extend(before.filter(|first| first.task != task).map(|first| Covered::Order(first.site, site)));
            covered.extend((point.is_contended || interrupts).then_some(Covered::Reached(site)));
            covered.extend(interrupts.then_some(Covered::Interrupted(site)));
        }
        if let Some(story) = self.story.as_mut().filter(|_| interrupts || point.action != RETURN.as_bytes()) {
            story.add(&point, place, interrupts.then_some(self.delay));
        }
        if !interrupts {
            return Decision::Continue;
        }
        assert!(is_wanted || self.wanted.is_empty(), "a run with a list of interruptions has no others");
        self.held.extend(late.is_none().then_some(task));
        self.report.points.extend(self.lists.then_some(id));
        Decision::Interrupt
    }

    /// Draws whether to interrupt. `before` is the call site of the last use of the object.
    ///
    /// The chances fall with each visit. So the first rounds of a loop get most interruptions, and the length of the run need
    /// not be known.
    fn draw(&mut self, point: &Point<'_>, before: Option<u64>) -> bool {
        let mut visit = |(before, site): (u64, u64)| {
            let count = self.visits.or_insert(u128::from(before) << 64 | u128::from(site), || 0);
            *count += 1;
            *count
        };
        match self.strategy {
            Strategy::None => false,
            Strategy::OneIn(count) => self.rng.below(count.into()) == 0,
            Strategy::Priorities => {
                let task = self.tasks.or_insert(point.task, Task::default);
                task.contended += 1;
                let changes = self.rng.below(2 * task.contended + 2) == 0;
                if changes {
                    task.demoted_until = self.points + DEMOTION;
                }
                changes || self.points < task.demoted_until && point.others_are_ready
            }
            Strategy::Sites => {
                let turn = self.seed / raftbox_scenario::schedule::SITES_EVERY;
                let group = RandomStream::keyed(turn / GROUPS, Purpose::Interrupt, [point.site, 0, 0]).below(GROUPS);
                group == turn % GROUPS && self.rng.below(visit((0, point.site)) + 2) < 3
            }
            Strategy::Pairs => before.is_some_and(|before| self.rng.below(visit((before, point.site)) + 3) < 2),
        }
    }

    /// Lets Go list the objects with points at a garbage collection: returns the address after `object`, or 0 at the end.
    /// Forgets `object` unless it `is_alive`, because a new object can get its address.
    pub(crate) fn next_object(&mut self, object: u64, is_first: bool, is_alive: bool) -> u64 {
        if is_first {
            self.collected = self.objects.keys();
        } else if !is_alive {
            self.objects.remove(object);
        }
        self.collected.get(self.collected.partition_point(|other| *other <= object)).copied().unwrap_or(0)
    }

    /// Makes the remaining choices with another seed.
    pub(crate) fn reseed(&mut self, seed: u64) {
        self.rng = RandomStream::new(seed, Purpose::Interrupt);
        self.late.reseed(seed);
    }

    /// An interrupted goroutine continues.
    pub(crate) fn resumed(&mut self, task: u64) {
        self.held.remove(&task);
        self.story.iter_mut().for_each(|story| story.resume(task));
    }

    pub(crate) fn finish(self) -> Report {
        Report { story: self.story.map(Story::finish).unwrap_or_default(), ..self.report }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The interruptions of one goroutine that passes 40 call sites, each with the object that `object` gives it.
    fn interrupted(choice: &str, seed: u64, is_contended: bool, object: fn(u64) -> u64) -> Vec<u64> {
        let plan = Plan { choice: choice.parse().ok(), lists: true, ..Plan::default() };
        let mut interrupter = Interrupter::new(&plan, Strategy::of(seed), Nanos::ZERO, seed);
        for site in 1..=40 {
            let point = Point {
                task: 7,
                site,
                object: object(site),
                action: b"",
                others_are_ready: true,
                is_contended,
                now: None,
            };
            interrupter.decide(point, String::new());
        }
        interrupter.finish().points.into_iter().map(|(_, number)| number).collect()
    }

    #[test]
    fn sixteen_seeds_interrupt_each_call_site_once() {
        let seeds = (16..32).filter(|seed| Strategy::of(*seed) == Strategy::Sites);
        let mut all: Vec<u64> = seeds.flat_map(|seed| interrupted("", seed, true, |_| 0)).collect();
        all.sort_unstable();
        assert_eq!(all, Vec::from_iter(1..=40));
    }

    #[test]
    fn each_strategy_interrupts_only_its_points() {
        assert_eq!(interrupted("7:3,8:4,7:9", 1, true, |_| 0), [3, 9]);
        assert_eq!([true, false].map(|is_contended| interrupted("1/1", 1, is_contended, |_| 0).len()), [40, 0]);
        assert_eq!(interrupted("pairs", 1, true, |site| site).len(), 0);
        assert!(interrupted("pairs", 1, true, |_| 1).len() > 10);
        let demoted: Vec<_> =
            (0..20).map(|seed| interrupted("priorities", seed, true, |_| 0)).filter(|all| !all.is_empty()).collect();
        assert!(demoted.len() > 10 && demoted.iter().all(|all| *all == Vec::from_iter(all[0]..=40)), "{demoted:?}");
    }
}

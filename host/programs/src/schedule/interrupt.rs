//! Decides where *tasks* are preempted: goroutines, and the threads of Rust.
//!
//! A task calls the host at each *point*: before it uses a lock, a channel, an atomic value or the like, its *object*.
//! Points suffice: a program without data races has no behaviour that needs an interruption anywhere else. A point is
//! one visit of a call site in the code. Its [`PointId`] is the task, and the count of that task's points.
//!
//! The seed's [`Strategy`] draws the interruptions, or the caller lists them. An interrupted task is *held* until the
//! others wait. Or it is *late*: it continues after a delay, during which time passes.
//!
//! A thread of Rust goes straight to `Interrupter::decide`. Go has its points inside the standard library, so the host
//! must first learn whether a new call site matters:
//!
//! ```text
//! goroutine 7                                   host
//! reach_go_point(site 0x4a, "Mutex.Lock")   ──▶ Name: the site is new
//! add_frame("main.(*Store).Put")            ──▶ the site counts; one in "fmt.Fprintf" would be ignored
//! reach_go_point(site 0x4a, "Mutex.Lock")   ──▶ Continue or Interrupt, for the point (7, 1)
//! ```
//!
//! | file | contents |
//! |---|---|
//! | `late` | interruptions during which time passes |
//! | `sites` | gives each call site a *key*, which stays the same when an edit moves or renames the code |
//! | `story` | records the *story* for the user: the uses of locks and channels around each interruption |
//! | `table` | a hash table whose order cannot affect a run |

mod late;
mod sites;
mod story;
mod table;

pub use raftbox_scenario::schedule::{Choice, PointId, Strategy};
pub(crate) use sites::Sites;
pub use story::{StepKind, StoryStep};

use crate::nanos::Nanos;
use crate::random::{Purpose, RandomStream};
use crate::unwind::go::is_own_go_code;
use late::Late;
use raftbox_event::covered::Covered;
use raftbox_scenario::schedule::SITES_EVERY;
use std::collections::BTreeSet;
use story::Story;
use table::Table;

/// The number of groups of call sites in [`Strategy::Sites`].
const SITE_GROUPS: u64 = 4;
/// The number of points, of all tasks, for which one keeps a low priority. Longer starvation makes correct tests time
/// out.
const DEMOTION_POINTS: u64 = 500;
/// The object of a point that has none.
const NO_OBJECT: u64 = 0;

/// The action of a thread that returns from the user's code to a library. The story shows it only if it is interrupted.
pub(crate) const RETURN: &str = "return";

/// The prefix of each action of Go on a file.
pub const FILE_CALL: &str = "os.";

/// The options of a caller for one run.
#[derive(Clone, Debug, Default)]
pub struct InterruptOptions {
    /// The interruptions, if the seed does not choose them.
    pub choice: Option<Choice>,
    /// Whether the report lists the interruptions.
    pub lists_points: bool,
    /// Whether the report has a *story*: the steps of the goroutines around each interruption.
    pub records_story: bool,
    /// Whether the calls of Rust on files and sockets are points.
    pub has_io_points: bool,
}

/// The interruptions of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Report {
    /// The call sites that were reached and interrupted, and the orders in which two tasks have used an object.
    pub covered: BTreeSet<Covered>,
    /// The points with an interruption, if `lists_points` asks for them.
    pub points: Vec<PointId>,
    /// The steps around each interruption, if `records_story` asks for them.
    pub story: Vec<StoryStep>,
    /// Whether a thread has made a call on a file or a socket while another one could run.
    pub has_contended_calls: bool,
}

/// A point that a task has reached.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Point<'a> {
    pub(crate) task: u64,
    pub(crate) site: u64,
    /// The address of the lock or channel, or [`NO_OBJECT`].
    pub(crate) object: u64,
    /// Its use, such as `Mutex.Lock`.
    pub(crate) action: &'a [u8],
    /// Whether another task is ready that was not interrupted.
    pub(crate) others_are_ready: bool,
    /// Whether an interruption would let anything else run.
    pub(crate) is_contended: bool,
    /// The current time, or `None` if the task must not be late here.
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
    point_count: u64,
    /// The number of draws that [`Strategy::Priorities`] has made for it.
    draw_count: u64,
    /// It has a low priority until `Interrupter::point_count` reaches this number.
    demoted_until: u64,
}

/// A use of a lock or a channel.
#[derive(Clone, Copy, Debug)]
struct Access {
    task: u64,
    site: u64,
    site_key: u64,
}

/// A call site whose stack the program is describing.
#[derive(Debug)]
struct PendingSite {
    site: u64,
    /// Whether its object is a `context.Context`.
    is_context: bool,
    /// Whether it is a call on a file. That is a point in basic packages too, so `os.WriteFile` has several steps.
    is_file: bool,
    /// The file and the line for the story.
    location: String,
}

/// Decides at each point of a run.
#[derive(Debug)]
pub(crate) struct Interrupter {
    strategy: Strategy,
    seed: u64,
    rng: RandomStream,
    /// The interruptions that the caller has listed. If there are any, the run has no others.
    listed_points: BTreeSet<PointId>,
    /// Whether the calls of Rust on files and sockets are points.
    has_io_points: bool,
    /// Whether a tap (raftbox's code in a Raft library) is running. Its points are skipped, so that it does not change
    /// the schedule.
    pub(crate) is_muted: bool,

    /// The number of points of all tasks so far.
    point_count: u64,
    tasks: Table<Task>,
    held_tasks: BTreeSet<u64>,
    late: Late,
    /// The delay that was decided at the last point, or zero if that task is not late.
    pub(crate) delay: Nanos,

    pub(crate) sites: Sites,
    is_site_ignored: Table<bool>,
    pending_site: Option<PendingSite>,
    /// The number of visits of each call site, or pair of them.
    visits: Table<u64>,

    /// The last use of each object.
    last_accesses: Table<Option<Access>>,
    /// The objects at the start of the last garbage collection, in order.
    objects_at_gc: Vec<u64>,

    pub(crate) records_coverage: bool,
    records_points: bool,
    story: Option<Story>,
    report: Report,
}

impl Interrupter {
    pub(crate) fn new(plan: &InterruptOptions, drawn: Strategy, max_delay: Nanos, seed: u64, sites: Sites) -> Self {
        let (strategy, listed_points) = match &plan.choice {
            None => (drawn, BTreeSet::new()),
            Some(Choice::Drawn(strategy)) => (*strategy, BTreeSet::new()),
            Some(Choice::At(points)) => (Strategy::None, points.iter().copied().collect()),
        };
        Self {
            strategy,
            seed,
            rng: RandomStream::new(seed, Purpose::Interrupt),
            listed_points,
            has_io_points: plan.has_io_points,
            is_muted: false,
            point_count: 0,
            tasks: Table::default(),
            held_tasks: BTreeSet::new(),
            late: Late::new(max_delay, seed),
            delay: Nanos::ZERO,
            sites,
            is_site_ignored: Table::default(),
            pending_site: None,
            visits: Table::default(),
            last_accesses: Table::default(),
            objects_at_gc: Vec::new(),
            records_coverage: true,
            records_points: plan.lists_points,
            story: if plan.records_story { Some(Story::default()) } else { None },
            report: Report::default(),
        }
    }

    /// Whether the program must report its points.
    pub(crate) fn is_active(&self) -> bool {
        self.strategy != Strategy::None || !self.listed_points.is_empty()
    }

    /// Notes that a thread makes a call on a file or a socket. Returns whether that is a point.
    pub(crate) fn reach_io_call(&mut self, is_contended: bool) -> bool {
        if !self.is_active() {
            return false;
        }
        self.report.has_contended_calls |= is_contended;
        self.has_io_points
    }

    /// Whether the run records a story, whose steps need their file and line.
    pub(crate) fn records_story(&self) -> bool {
        self.story.is_some()
    }

    /// Takes the name of a thread, for the story.
    pub(crate) fn set_task_name(&mut self, task: u64, name: String) {
        if let Some(story) = &mut self.story {
            story.names.insert(task, name);
        }
    }

    /// Answers a goroutine at a point. It may have to describe its stack first, and then call again.
    pub(crate) fn reach_go_point(&mut self, mut point: Point<'_>) -> Decision {
        if self.is_muted {
            return Decision::Continue;
        }

        let described_site = self.pending_site.take();
        let is_known_site = match self.is_site_ignored.get(point.site) {
            Some(true) => return Decision::Ignore,
            Some(false) => true,
            None => false,
        };

        // A story needs the stack at each visit, because the same site can have different callers.
        let location = match described_site {
            Some(site) => site.location,
            None if is_known_site && !self.records_story() => String::new(),
            None => return self.request_stack(&point),
        };

        // A held goroutine could run too, although Go does not count it as ready.
        point.is_contended |= !self.held_tasks.is_empty();
        self.decide(point, location)
    }

    fn request_stack(&mut self, point: &Point<'_>) -> Decision {
        let is_context = point.action.starts_with(b"Context.");
        let is_file = point.action.starts_with(FILE_CALL.as_bytes());
        self.pending_site = Some(PendingSite { site: point.site, is_context, is_file, location: String::new() });
        if self.records_story() { Decision::Describe } else { Decision::Name }
    }

    /// Takes a frame of the requested stack, the innermost first. Returns whether its caller is wanted too.
    pub(crate) fn add_frame(&mut self, function: &str, file: &str, line: u32) -> bool {
        let Some(pending) = &mut self.pending_site else { return false };
        let package = sites::package(function);
        let is_basic_package = sites::is_quiet(function);

        // The innermost frame decides once whether the site is ignored. The internal locks of loggers and of basic
        // packages, such as `fmt`, are *quiet*: they would only dilute the search.
        let is_ignored = *self.is_site_ignored.or_insert(pending.site, || {
            if pending.is_file {
                self.sites.is_logger(pending.site) == Some(true)
            } else {
                let is_internal_to_context = package == "context" && !pending.is_context;
                self.sites.is_quiet(pending.site) || is_basic_package || is_internal_to_context
            }
        });
        if self.story.is_none() {
            return false;
        }

        // A story shows the first frame in the user's own code. A goroutine of a library has none, and gets its first
        // frame outside of basic packages.
        let is_own_code = is_own_go_code(function, file);
        if is_own_code || (!is_basic_package && pending.location.is_empty()) {
            let file_name = file.rsplit('/').next().unwrap_or(file);
            pending.location = format!("{file_name}:{line}");
        }
        !is_ignored && !is_own_code
    }

    /// Decides whether to interrupt a task at a point that is not ignored. `location` is its line in the story.
    pub(crate) fn decide(&mut self, point: Point<'_>, location: String) -> Decision {
        let Point { task, site, object, .. } = point;
        self.held_tasks.remove(&task);
        let id = self.count_point(task);
        let site_key = self.sites.key(site);
        let previous_access = if object == NO_OBJECT {
            None
        } else {
            self.last_accesses.or_insert(object, || None).replace(Access { task, site, site_key })
        };

        // A task can be late even if nothing else is ready, because timers and messages can arrive meanwhile.
        let is_listed = self.listed_points.contains(&id);
        let is_allowed = is_listed || self.listed_points.is_empty();
        let delay = match point.now {
            Some(now) if is_allowed => self.draw_delay(id, site_key, now),
            _ => None,
        };
        self.delay = delay.unwrap_or(Nanos::ZERO);
        let is_held =
            delay.is_none() && point.is_contended && (is_listed || self.draw_hold(&point, site_key, previous_access));
        let interrupts = delay.is_some() || is_held;

        if self.records_coverage {
            self.record_coverage(&point, previous_access, interrupts);
        }
        if let Some(story) = &mut self.story {
            if interrupts {
                story.add(&point, location, Some(self.delay));
            } else if point.action != RETURN.as_bytes() {
                story.add(&point, location, None);
            }
        }
        if !interrupts {
            return Decision::Continue;
        }

        assert!(is_allowed, "a run with a list of interruptions has no others");
        if is_held {
            self.held_tasks.insert(task);
        }
        if self.records_points {
            self.report.points.push(id);
        }
        Decision::Interrupt
    }

    fn count_point(&mut self, task: u64) -> PointId {
        self.point_count += 1;
        let state = self.tasks.or_insert(task, Task::default);
        state.point_count += 1;
        (task, state.point_count)
    }

    /// Draws whether a task is late, and for how long. The delay counts against the budget for delays.
    fn draw_delay(&mut self, id: PointId, site_key: u64, now: Nanos) -> Option<Nanos> {
        let delay = self.late.draw(id, site_key, now)?;
        self.late.spend(site_key, now, delay);
        Some(delay)
    }

    /// Draws whether to hold a task, by the strategy of the run.
    ///
    /// Most chances fall with each draw. So the first rounds of a loop get most interruptions, and the length of the
    /// run need not be known.
    ///
    /// ```text
    /// strategy     counts the draws of            1st   2nd   3rd   10th
    /// Priorities   a task                         1/4   1/6   1/8   1/22
    /// Sites        a site in the seed's group     3/3   3/4   3/5   3/12
    /// Pairs        two sites that use an object   2/4   2/5   2/6   2/13
    /// ```
    fn draw_hold(&mut self, point: &Point<'_>, site_key: u64, previous_access: Option<Access>) -> bool {
        match self.strategy {
            Strategy::None => false,
            Strategy::OneIn(count) => self.rng.below(count.into()) == 0,
            Strategy::Priorities => {
                let task = self.tasks.or_insert(point.task, Task::default);
                task.draw_count += 1;
                if self.rng.below(2 * task.draw_count + 2) == 0 {
                    task.demoted_until = self.point_count + DEMOTION_POINTS;
                    return true;
                }
                // A demoted task gives way at each of its points.
                self.point_count < task.demoted_until && point.others_are_ready
            }
            Strategy::Sites => {
                if !self.is_in_chosen_group(site_key) {
                    return false;
                }
                let visits = self.count_visit(None, site_key);
                self.rng.below(visits + 2) < 3
            }
            Strategy::Pairs => {
                let Some(previous) = previous_access else { return false };
                let visits = self.count_visit(Some(previous.site_key), site_key);
                self.rng.below(visits + 3) < 2
            }
        }
    }

    /// Whether [`Strategy::Sites`] interrupts a call site with this seed.
    ///
    /// Every 4th seed has this strategy. Four such seeds share one random partition of the sites, and each takes
    /// another group of it. So the seeds 16 to 31, for example, choose each key exactly once. A site has
    /// the same key in all of them if they first reach the sites in the same order.
    fn is_in_chosen_group(&self, site_key: u64) -> bool {
        let run_index = self.seed / SITES_EVERY;
        let partition = run_index / SITE_GROUPS;
        let group = RandomStream::keyed(partition, Purpose::Interrupt, [site_key, 0, 0]).below(SITE_GROUPS);
        group == run_index % SITE_GROUPS
    }

    /// Counts a visit of a call site, or of a pair of them. Returns the number of visits, from 1.
    fn count_visit(&mut self, previous_key: Option<u64>, site_key: u64) -> u64 {
        let pair = u128::from(previous_key.unwrap_or(0)) << 64 | u128::from(site_key);
        let count = self.visits.or_insert(pair, || 0);
        *count += 1;
        *count
    }

    fn record_coverage(&mut self, point: &Point<'_>, previous_access: Option<Access>, interrupts: bool) {
        let covered = &mut self.report.covered;
        if let Some(previous) = previous_access
            && previous.task != point.task
        {
            covered.insert(Covered::Order(previous.site, point.site));
        }
        if point.is_contended || interrupts {
            covered.insert(Covered::Reached(point.site));
        }
        if interrupts {
            covered.insert(Covered::Interrupted(point.site));
        }
    }

    /// Lets Go walk the known objects at a garbage collection. Returns the address after `object`, or [`NO_OBJECT`].
    ///
    /// Each call after the first says whether `object` is alive. A dead one is forgotten, because a new object can get
    /// its address.
    pub(crate) fn next_object(&mut self, object: u64, is_first: bool, is_alive: bool) -> u64 {
        if is_first {
            self.objects_at_gc = self.last_accesses.keys();
        } else if !is_alive {
            self.last_accesses.remove(object);
        }
        let next_index = self.objects_at_gc.partition_point(|address| *address <= object);
        self.objects_at_gc.get(next_index).copied().unwrap_or(NO_OBJECT)
    }

    /// Makes the remaining choices with another seed.
    pub(crate) fn reseed(&mut self, seed: u64) {
        self.rng = RandomStream::new(seed, Purpose::Interrupt);
        self.late.reseed(seed);
    }

    /// Notes that an interrupted task continues.
    pub(crate) fn note_resumed(&mut self, task: u64) {
        self.held_tasks.remove(&task);
        if let Some(story) = &mut self.story {
            story.resume(task);
        }
    }

    pub(crate) fn finish(self) -> Report {
        Report { story: self.story.map(Story::finish).unwrap_or_default(), ..self.report }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Lets goroutine 7 pass the call sites 1 to 40, and returns those at which it is interrupted. `object` maps a site
    /// to its object. `choice` names a strategy (`1/1` is each point), or lists points as `TASK:NUMBER`. If it is
    /// empty, the seed chooses.
    fn interrupted(choice: &str, seed: u64, is_contended: bool, object: fn(u64) -> u64) -> Vec<u64> {
        let plan = InterruptOptions { choice: choice.parse().ok(), lists_points: true, ..InterruptOptions::default() };
        let mut interrupter = Interrupter::new(&plan, Strategy::of(seed), Nanos::ZERO, seed, Sites::new(false));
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

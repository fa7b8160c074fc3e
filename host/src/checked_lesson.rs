//! Reads a lesson, runs its scenarios, and checks each claim of the lesson against those runs.
//!
//! A *lesson* is a TOML file that explains a part of Raft. `raftbox lesson` prints it, and the web page plays it.
//!
//! | term | meaning |
//! |---|---|
//! | beat | one step of a lesson: a text about one moment of a run, with claims about the cluster at that moment |
//! | task | an optional exercise: the student adds steps, such as a crash, to a scenario until a *goal* is reached |
//! | broken node | the built-in Raft node with a planted bug. Some installations lack these modules |
//! | header | a scenario, a seed, and the hashes of the modules that run it |

use crate::Error;
use crate::cluster::guests::Guests;
use crate::cluster::{Changes, Recipe};
use crate::environment::Environment;
use crate::paths::is_scenario_file;
use raftbox_event::trace::Keep;
use raftbox_explain::view::Recording;
use raftbox_scenario::judgement::Failure;
use raftbox_scenario::plan::{Header, Plan};
use raftbox_scenario::step::Step;
use raftbox_scenario::teaching::Lesson;
use raftbox_scenario::{Mistake, Scenario, parted};
use raftbox_sim::engine::{Engine as _, Node as _};
use raftbox_sim::simulation::Simulation;
use raftbox_teaching::figure::objections;
use raftbox_teaching::lesson::{self, Beats};
use raftbox_tools::error::wrong;
use raftbox_tools::files;
use raftbox_tools::hunt::judge;
use std::path::Path;

/// A lesson whose claims are true.
pub(crate) struct Checked {
    /// Its name in the page: that of a built-in lesson, or one that is made from its title.
    pub(crate) name: String,
    pub(crate) lesson: Lesson,
    /// Its scenarios. The first is the one that it begins with.
    pub(crate) runs: Vec<Run>,
    pub(crate) beats: Beats,
    /// The reason why a scenario has no run, if this installation lacks its broken nodes.
    pub(crate) missing: Option<Error>,
}

/// A scenario of a lesson.
pub(crate) struct Run {
    /// Its name in the lesson.
    name: String,
    pub(crate) guests: Guests,
    /// Its header, with seed 1.
    pub(crate) header: Header,
}

impl Run {
    fn new(name: &str, mut scenario: Scenario, guests: Guests) -> Self {
        // A simulation keeps its final state, the `quantities`, only if its scenario has a table `[expect]`.
        scenario.expect.get_or_insert_default();
        let header = Header::by(Plan { scenario, seed: 1, interventions: Vec::new() }, guests.sha256());
        Self { name: name.into(), guests, header }
    }

    /// Returns the header with the steps that a student adds to the scenario.
    pub(crate) fn header_with_steps(&self, interventions: &[Step]) -> Header {
        let plan = Plan { interventions: interventions.to_vec(), ..self.header.plan.clone() };
        Header { plan, ..self.header.clone() }
    }

    /// Runs the scenario, and returns all that the beats can show or claim.
    fn record(&self, environment: &Environment) -> Result<lesson::Run, Error> {
        let scenario = self.header.plan.scenario.clone();
        let engine = self.guests.engine(scenario.arena.0, environment)?;
        // Only a node can decode its own messages. This spare instance never boots.
        let mut decoder = engine.node(0)?;
        let mut simulation = Simulation::start(engine, &self.header, Keep::All)?;
        simulation.run()?;

        let mut recording = Recording::of(&scenario);
        recording.follow(&simulation.record().trace, |message| decoder.describe(message));
        let breaches = objections(&recording, recording.events());
        let end = simulation.quantities().expect("it expects something").clone();
        Ok(lesson::Run { scenario, recording, breaches, end })
    }

    /// Returns the failures that its scenario does not expect.
    pub(crate) fn failures(&self, environment: &Environment) -> Result<Vec<Failure>, Error> {
        Ok(judge(self.guests.engine(self.header.plan.scenario.arena.0, environment)?, &self.header)?.broken)
    }
}

impl Checked {
    /// Reads a built-in lesson or a file, runs its scenarios, and checks its claims.
    pub(crate) fn read(name: &str, environment: &Environment) -> Result<Self, Error> {
        let mut checked = Self::read_partly(name, environment)?;
        match checked.missing.take() {
            Some(error) => Err(error),
            None => Ok(checked),
        }
    }

    /// Like `read`, but leaves out the scenarios of a built-in lesson whose broken nodes are not installed.
    pub(crate) fn read_partly(name: &str, environment: &Environment) -> Result<Self, Error> {
        Self::read_as(name, None, environment)
    }

    /// Like `read_partly`. `name_in_page` replaces the name that the lesson would have in the page.
    pub(crate) fn read_as(source: &str, name_in_page: Option<&str>, environment: &Environment) -> Result<Self, Error> {
        let is_built_in = !is_scenario_file(source);
        let (default_name, lesson) = read_lesson(source, is_built_in)?;
        let name = name_in_page.map_or(default_name, str::to_owned);

        let mut runs = Vec::new();
        let mut missing = None;
        let mut scenario_files = Vec::new();
        for (run_name, key) in lesson.runs() {
            let mut scenario = read_scenario(run_name, Path::new(source))
                .map_err(|error| to_error(lesson.source.mistake(&key, error.to_string())))?;
            if is_scenario_file(run_name) {
                scenario.name = scenario_name_in_page(&name, run_name, &mut scenario_files);
            }
            lesson.check_against(run_name, &scenario).map_err(to_error)?;

            match Guests::read(&scenario, None, environment) {
                Ok(guests) => runs.push(Run::new(run_name, scenario, guests)),
                Err(error) if is_built_in => missing = Some(error),
                Err(error) => return Err(error),
            }
        }

        let beats = check_beats(&lesson, &runs, environment)?;
        let checked = Self { name, lesson, runs, beats, missing };
        checked.check_task(environment)?;
        Ok(checked)
    }

    /// Returns the scenario that has this name in the lesson.
    pub(crate) fn run_of(&self, name: &str) -> Option<&Run> {
        self.runs.iter().find(|run| run.name == name)
    }

    /// Checks that the task's own solution reaches its goal, and that the scenario alone does not.
    fn check_task(&self, environment: &Environment) -> Result<(), Error> {
        let Some(task) = &self.lesson.task else { return Ok(()) };
        let Some(run) = self.run_of(&task.run) else { return Ok(()) };
        let error_at = |key: &str, what: String| to_error(self.lesson.source.mistake(key, what));

        let scenario = &run.header.plan.scenario;
        let end = scenario.duration;
        if task.from > end.0 {
            return Err(error_at(
                "goal.from",
                format!("this is after the end of the scenario's `for`, which is {end}"),
            ));
        }

        let engine = run.guests.engine(scenario.arena.0, environment)?;
        let attempt = |steps: &[Step]| -> Result<Attempt, Error> {
            let mut simulation = Simulation::start(engine.clone(), &run.header_with_steps(steps), Keep::Nothing)?;
            simulation.run()?;

            let quantities = simulation.quantities().expect("it expects something");
            let value_hint = match &task.condition {
                Some(condition) => format!("; at the end of `for`, the value is {}", condition.actual(quantities)),
                None => String::new(),
            };
            let is_violated = |property: &str| {
                let rulings = simulation.record().checkers.rulings();
                rulings.iter().any(|ruling| ruling.property == property && ruling.is_violated())
            };
            let has_condition = task.condition.as_ref().is_none_or(|condition| condition.ask(quantities).1);
            let reaches_goal = has_condition && task.violates.as_deref().is_none_or(is_violated);
            Ok(Attempt { reaches_goal, value_hint })
        };

        let without_steps = attempt(&[])?;
        let with_solution = attempt(&task.by)?;
        if without_steps.reaches_goal {
            return Err(error_at("goal", "the run reaches this goal by itself".into()));
        }
        if !with_solution.reaches_goal {
            return Err(error_at("goal.by", format!("these steps do not reach the goal{}", with_solution.value_hint)));
        }
        Ok(())
    }
}

/// The result of one run of a task.
struct Attempt {
    reaches_goal: bool,
    /// If the goal is about a value, such as the number of elections, the end of an error message, which gives the
    /// final value. Otherwise it is empty.
    value_hint: String,
}

#[allow(clippy::needless_pass_by_value, reason = "it is passed to `map_err`")]
fn to_error(mistake: Mistake) -> Error {
    wrong(mistake.to_string())
}

/// Returns the default name of a lesson in the page, and the lesson.
fn read_lesson(source: &str, is_built_in: bool) -> Result<(String, Lesson), Error> {
    if is_built_in {
        let (name, lesson) = Lesson::built_in(source).map_err(to_error)?;
        return Ok((name.to_owned(), lesson));
    }

    let path = Path::new(source);
    if !path.exists() {
        return Err(wrong(format!("{source}: there is no such lesson file")));
    }
    let lesson = Lesson::read(source, &files::read_scenario(path)?, None).map_err(to_error)?;
    Ok((slug(&lesson.about.title), lesson))
}

/// Reads a scenario that a lesson names. A path is relative to the lesson's file.
fn read_scenario(name: &str, lesson_file: &Path) -> Result<Scenario, Error> {
    let is_file = is_scenario_file(name);
    let source = match lesson_file.parent() {
        Some(folder) if is_file => folder.join(name).to_string_lossy().into_owned(),
        _ => name.to_owned(),
    };
    Ok(Recipe::read(&source, is_file, &Changes::default())?.scenario)
}

/// Runs the scenarios that the beats show, and checks the claims of each beat.
fn check_beats(lesson: &Lesson, runs: &[Run], environment: &Environment) -> Result<Beats, Error> {
    let mut recordings = Vec::new();
    for run in runs {
        if lesson.beats().any(|beat| beat.run == run.name) {
            recordings.push((&run.name, run.record(environment)?));
        }
    }
    let find_recording = |name: &str| recordings.iter().find(|(known, _)| *known == name).map(|(_, run)| run);
    Beats::new(lesson, &find_recording).map_err(to_error)
}

/// Turns a title into a name for URLs: "My lesson" becomes `My-lesson`. The page derives the title from that name.
fn slug(title: &str) -> String {
    let words = title.split(|letter: char| !letter.is_alphanumeric()).filter(|word| !word.is_empty());
    let slug = Vec::from_iter(words).join("-");
    if slug.is_ascii() && !slug.is_empty() { slug } else { "lesson".into() }
}

/// Returns the page's name for a scenario file of a lesson. `known_files` collects the files in their order.
///
/// In the lesson `Votes`, `a.toml` becomes `Votes`, `b.toml` then `Votes-2`, and `a.toml:slow` becomes `Votes:slow`.
fn scenario_name_in_page<'a>(lesson_name: &str, run_name: &'a str, known_files: &mut Vec<&'a str>) -> String {
    let (file, variant) = if run_name.contains(".toml:") { parted(run_name) } else { (run_name, None) };
    if !known_files.contains(&file) {
        known_files.push(file);
    }

    let mut name = lesson_name.to_owned();
    if let Some(index @ 1..) = known_files.iter().position(|known| *known == file) {
        name += &format!("-{}", index + 1);
    }
    if let Some(variant) = variant {
        name += &format!(":{variant}");
    }
    name
}

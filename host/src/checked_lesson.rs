//! Reads a lesson, runs its scenarios, and checks each claim of the lesson against those runs.

use crate::Error;
use crate::cluster::guests::Guests;
use crate::cluster::{Changes, Recipe};
use crate::environment::Environment;
use raftbox_event::trace::Keep;
use raftbox_explain::figure::objections;
use raftbox_explain::lesson::{self, Beats};
use raftbox_explain::view::Recording;
use raftbox_scenario::compat::lesson::is_reached;
use raftbox_scenario::judgement::Failure;
use raftbox_scenario::plan::{Header, Plan};
use raftbox_scenario::step::Step;
use raftbox_scenario::teaching::Lesson;
use raftbox_scenario::{Scenario, parted};
use raftbox_sim::engine::{Engine as _, Node as _};
use raftbox_sim::simulation::Simulation;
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
    /// The reason why a scenario has no run, if this command lacks its broken nodes.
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
    /// Returns the header with the steps that a student adds to the scenario.
    pub(crate) fn with(&self, interventions: &[Step]) -> Header {
        let plan = Plan { interventions: interventions.to_vec(), ..self.header.plan.clone() };
        Header { plan, ..self.header.clone() }
    }

    fn record(&self, environment: &Environment) -> Result<lesson::Run, Error> {
        let scenario = self.header.plan.scenario.clone();
        let engine = self.guests.engine(scenario.arena.0, environment)?;
        let (mut describer, mut simulation) = (engine.node(0)?, Simulation::start(engine, &self.header, Keep::All)?);
        simulation.run()?;
        let mut recording = Recording::of(&scenario);
        recording.follow(&simulation.record().trace, |datagram| describer.describe(datagram));
        let breaches = objections(&recording, recording.events());
        Ok(lesson::Run {
            scenario,
            recording,
            breaches,
            end: simulation.facts().expect("it expects something").clone(),
        })
    }

    /// Returns the failures that its scenario does not expect.
    pub(crate) fn failures(&self, environment: &Environment) -> Result<Vec<Failure>, Error> {
        Ok(judge(self.guests.engine(self.header.plan.scenario.arena.0, environment)?, &self.header)?.failures)
    }
}

impl Checked {
    /// Reads a built-in lesson or a file, runs its scenarios, and checks its claims.
    pub(crate) fn read(name: &str, environment: &Environment) -> Result<Self, Error> {
        let mut checked = Self::read_partly(name, environment)?;
        checked.missing.take().map_or(Ok(checked), Err)
    }

    /// Like `read`, but leaves out the scenarios of a built-in lesson whose broken nodes are not installed.
    pub(crate) fn read_partly(name: &str, environment: &Environment) -> Result<Self, Error> {
        Self::read_as(name, None, environment)
    }

    /// Like `read_partly`. `in_page` replaces the name of the lesson in the page.
    pub(crate) fn read_as(name: &str, in_page: Option<&str>, environment: &Environment) -> Result<Self, Error> {
        let (path, is_file) = (Path::new(name), Recipe::is_file(name));
        if is_file && !path.exists() {
            return Err(wrong(format!("{name}: there is no such lesson file")));
        }
        let read = match is_file {
            true => Lesson::read(name, &files::read_scenario(path)?, None).map(|one| (slug(&one.about.title), one)),
            false => Lesson::built_in(name).map(|(name, one)| (name.to_owned(), one)),
        };
        let (name, lesson) = read.map_err(|mistake| wrong(mistake.to_string()))?;
        let name = in_page.map_or(name, str::to_owned);
        let (mut runs, mut missing, mut files) = (Vec::new(), None, Vec::new());
        for (run, key) in lesson.runs() {
            let has_file = Recipe::is_file(run);
            let folder = path.parent().filter(|_| has_file);
            let source = folder.map_or_else(|| run.to_owned(), |folder| folder.join(run).to_string_lossy().into());
            let mistake = |error: Error| wrong(lesson.source.mistake(&key, error.to_string()).to_string());
            let mut scenario = Recipe::read(&source, has_file, &Changes::default()).map_err(mistake)?.scenario;
            if has_file {
                scenario.name = own_name(&name, run, &mut files);
            }
            lesson.check_against(run, &scenario).map_err(|mistake| wrong(mistake.to_string()))?;
            match Guests::read(&scenario, None, environment) {
                Err(error) if !is_file => missing = Some(error),
                guests => runs.push(Self::run(run, scenario, guests?)),
            }
        }
        let shown = runs.iter().filter(|run| lesson.beats().any(|beat| beat.run == run.name));
        let recorded = shown.map(|run| Ok((&run.name, run.record(environment)?))).collect::<Result<Vec<_>, Error>>()?;
        let beats = Beats::new(&lesson, &|name| recorded.iter().find(|(known, _)| *known == name).map(|(_, run)| run));
        let checked = Self { beats: beats.map_err(|mistake| wrong(mistake.to_string()))?, name, lesson, runs, missing };
        checked.check_task(environment)?;
        Ok(checked)
    }

    fn run(name: &str, mut scenario: Scenario, guests: Guests) -> Run {
        // A run keeps its facts only if its scenario expects something.
        scenario.expect.get_or_insert_default();
        let header = Header::by(Plan { scenario, seed: 1, interventions: Vec::new() }, guests.sha256());
        Run { name: name.into(), guests, header }
    }

    pub(crate) fn run_of(&self, name: &str) -> Option<&Run> {
        self.runs.iter().find(|run| run.name == name)
    }

    /// Checks that the solution reaches the goal, and that the run alone does not.
    fn check_task(&self, environment: &Environment) -> Result<(), Error> {
        let Some((task, run)) = self.lesson.task.as_ref().and_then(|task| Some((task, self.run_of(&task.run)?))) else {
            return Ok(());
        };
        let end = run.header.plan.scenario.duration;
        if task.from > end.0 {
            let what = format!("this is after the end of the scenario's `for`, which is {end}");
            return Err(wrong(self.lesson.source.mistake("goal.from", what).to_string()));
        }
        let engine = run.guests.engine(run.header.plan.scenario.arena.0, environment)?;
        let reaches = |by: &[Step]| {
            let mut simulation = Simulation::start(engine.clone(), &run.with(by), Keep::Nothing)?;
            simulation.run()?;
            let (facts, fact) = (simulation.facts().expect("it expects something"), task.fact.as_ref());
            let value = fact.map(|fact| format!("; at the end of `for`, the value is {}", fact.actual(facts)));
            let verdicts = || simulation.record().checkers.verdicts();
            Ok::<_, Error>((is_reached(task.violates.as_deref(), fact, facts, verdicts), value.unwrap_or_default()))
        };
        let (key, what) = match (reaches(&[])?, reaches(&task.by)?) {
            ((true, _), _) => ("goal", "the run reaches this goal by itself".into()),
            (_, (false, value)) => ("goal.by", format!("these steps do not reach the goal{value}")),
            _ => return Ok(()),
        };
        Err(wrong(self.lesson.source.mistake(key, what).to_string()))
    }
}

/// Turns a title into a name for URLs: "My lesson" becomes `My-lesson`. The page derives the title from that name.
fn slug(title: &str) -> String {
    let words: Vec<&str> =
        title.split(|letter: char| !letter.is_alphanumeric()).filter(|word| !word.is_empty()).collect();
    Some(words.join("-")).filter(|slug| slug.is_ascii() && !slug.is_empty()).unwrap_or_else(|| "lesson".into())
}

/// Returns the name in the page for the scenario in a file: that of the lesson, with a number from the second file on.
fn own_name<'a>(lesson: &str, run: &'a str, files: &mut Vec<&'a str>) -> String {
    let (file, variant) = if run.contains(".toml:") { parted(run) } else { (run, None) };
    if !files.contains(&file) {
        files.push(file);
    }
    let number = files.iter().position(|known| *known == file).filter(|place| *place > 0);
    let number = number.map(|place| format!("-{}", place + 1)).unwrap_or_default();
    format!("{lesson}{number}{}", variant.map(|variant| format!(":{variant}")).unwrap_or_default())
}

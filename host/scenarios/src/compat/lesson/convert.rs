//! Makes beats of the steps of a released lesson. A step is a beat, and its question is one more beat before it.

use super::{Focus, Goal, LessonFile};
use crate::teaching::{About, Beat, Detail, FigureParts, Lesson, Level, Question, Task};

impl From<LessonFile> for Lesson {
    fn from(file: LessonFile) -> Self {
        let beats = beats(&file);
        let LessonFile { lesson, scenario, source, .. } = file;
        let task = |goal: Goal| Task {
            run: goal.scenario(&scenario),
            from: 0,
            by: goal.steps(),
            what: goal.what,
            violates: goal.violates,
            fact: goal.fact,
        };
        // By default, `watch` repeats the steps.
        let is_own = |text: &&String| !lesson.step.iter().any(|step| text.ends_with(&step.text));
        let why = lesson.watch.iter().filter(is_own).fold(lesson.why, |why, text| format!("{why} {text}"));
        let about = About {
            title: lesson.title,
            topic: lesson.topic,
            level: Level::Beginner,
            minutes: None,
            keywords: lesson.about,
            why,
            learnt: lesson.learnt,
            read: lesson.read,
            word: None,
            rule: None,
        };
        let task = lesson.goal.map(task);
        Self { about, scenario, sides: vec![beats], exercise: Vec::new(), task, source }
    }
}

impl From<&Focus> for FigureParts {
    fn from(focus: &Focus) -> Self {
        let details =
            [(focus.data, Detail::Data), (focus.members, Detail::Members), (focus.conflict, Detail::Conflict)];
        Self {
            details: details.into_iter().filter_map(|(is_shown, detail)| is_shown.then_some(detail)).collect(),
            entry: focus.entry,
            clients: focus.clients.clone(),
            all_clients: focus.all_clients,
            ..Self::default()
        }
    }
}

fn beats(LessonFile { lesson, scenario, scenes, .. }: &LessonFile) -> Vec<Beat> {
    let mut beats: Vec<Beat> = Vec::new();
    for (place, (step, scene)) in lesson.step.iter().zip(scenes).enumerate() {
        let run = lesson.scenario(step, scenario);
        let first = step.asks.map_or(step.until.0, |_| step.asked.map_or(scene.from, |asked| asked.0));
        let mut beat = Beat {
            key: format!("step.{place}"),
            more: format!("{}. {}", step.title, step.text),
            restarts: beats.last().is_none_or(|last| last.run != run || last.at > Some(first)),
            run,
            shows: FigureParts::from(&scene.focus),
            ..Beat::default()
        };
        if let Some(number) = step.asks {
            let asked = &lesson.question[number - 1];
            let question = Question {
                key: format!("question.{}.options", number - 1),
                options: asked.options.clone(),
                answered_by: beats.len() + 1,
                is_about_end: true,
            };
            let shows = FigureParts { entry: None, ..beat.shows.clone() };
            beats.push(Beat {
                say: asked.ask.clone(),
                at: Some(first),
                question: Some(question),
                shows,
                ..beat.clone()
            });
            (beat.more, beat.restarts) = (asked.told.clone(), false);
        }
        let say = scene.says.as_ref().map_or_else(|| std::mem::take(&mut beat.more), |(sentence, _)| sentence.clone());
        let holds = scene.says.iter().map(|(_, fact)| fact.clone()).collect();
        beats.push(Beat { say, at: Some(step.until.0), holds, ..beat });
    }
    beats
}

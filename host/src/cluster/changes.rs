//! The user's changes of a scenario, such as `--nodes 5`. They come from flags, from the methods of `Cluster`, or from
//! a *kept file*, a regression test that `raftbox keep` has written.
//!
//! `Recipe` applies them. This file collects them, and formats them as flags for the command that repeats a seed.

use crate::environment::quoted;
use crate::kept::KeptFile;
use crate::scheduling::Scheduling;
use crate::subject::Subject;
use crate::tool::Tool;
use raftbox_event::units::{Size, Span};
use raftbox_scenario::Pace;
use raftbox_tools::scope::KeptGoal;
use raftbox_tools::search::About;
use serde::{Deserialize, Serialize};
use std::path::PathBuf;

/// The changes of a scenario. Each has a flag of the command.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Changes {
    pub(crate) nodes: Option<u32>,
    pub(crate) profile: Option<String>,
    pub(crate) duration: Option<Span>,
    /// Settings of the nodes, as names and values.
    pub(crate) set: Vec<(String, String)>,
    /// The kinds of faults to switch off.
    pub(crate) without: Vec<String>,
    pub(crate) guest: Option<PathBuf>,
    /// An earlier build of the guest, for upgrades.
    pub(crate) old: Option<PathBuf>,
    /// The size of each guest's memory.
    pub(crate) arena: Option<Size>,
    pub(crate) scheduling: Scheduling,
    /// The further changes of a kept file. If this is set, the fields above combine that file's keys with the user's
    /// flags.
    #[serde(skip)]
    pub(crate) kept: Option<Box<KeptChanges>>,
}

/// The changes of a kept file that have no flag.
#[derive(Clone, Debug)]
pub(crate) struct KeptChanges {
    pub(crate) goal: KeptGoal,
    /// The user's own flags. A command that names the kept file needs no others.
    pub(crate) flags: Changes,
}

impl Changes {
    /// Describes a search of a scenario with these changes, as far as the command line shows it.
    pub(crate) fn about(&self, tool: Tool, name: &str) -> About {
        About {
            tool: tool.name().to_owned(),
            name: name.to_owned(),
            // The number of nodes is unknown until the scenario is read.
            scenario: (name.to_owned(), 0),
            command: Some(self.subject_to_repeat(tool, name).command_around_seed(&self.flags())),
            flags: self.flags(),
            ..About::default()
        }
    }

    /// Returns the subject of the command that repeats a seed of a search.
    pub(crate) fn subject_to_repeat(&self, tool: Tool, name: &str) -> Subject {
        // `run` repeats a seed of a scenario, but has no flags for a schedule.
        if tool == Tool::Cluster || !self.scheduling.words().is_empty() {
            Subject::Cluster(name.to_owned())
        } else {
            Subject::Scenario(name.to_owned())
        }
    }

    /// Returns the changes that the user's flags make, without those of a kept file.
    pub(crate) fn of_flags(self) -> Self {
        match self.kept {
            Some(kept) => kept.flags,
            None => self,
        }
    }

    /// Combines these changes with later ones, which take precedence.
    pub(crate) fn overridden_by(self, later: Self) -> Self {
        Self {
            nodes: later.nodes.or(self.nodes),
            profile: later.profile.or(self.profile),
            duration: later.duration.or(self.duration),
            set: [self.set, later.set].concat(),
            without: [self.without, later.without].concat(),
            guest: later.guest.or(self.guest),
            old: later.old.or(self.old),
            arena: later.arena.or(self.arena),
            scheduling: self.scheduling.overridden_by(later.scheduling),
            kept: later.kept.or(self.kept),
        }
    }

    /// Returns the flags, each with a leading space.
    pub(crate) fn flags(&self) -> String {
        if let Some(kept) = &self.kept {
            return kept.flags.flags();
        }

        let mut words = Vec::new();
        words.extend(self.nodes.map(|nodes| format!("--nodes {nodes}")));
        words.extend(self.profile.as_ref().map(|profile| format!("--profile {}", quoted(profile))));
        words.extend(self.duration.map(|duration| format!("--for {duration}")));
        words.extend(self.set.iter().map(|(name, value)| format!("--set {}", quoted(&format!("{name}={value}")))));
        if !self.without.is_empty() {
            words.push(format!("--without {}", quoted(&self.without.join(","))));
        }
        let path = |flag: &str, path: &PathBuf| format!("--{flag} {}", quoted(&path.to_string_lossy()));
        words.extend(self.guest.as_ref().map(|guest| path("guest", guest)));
        words.extend(self.old.as_ref().map(|old| path("old", old)));
        words.extend(self.arena.map(|arena| format!("--arena {arena}")));

        words.iter().map(|word| format!(" {word}")).collect::<String>() + &self.scheduling.flags()
    }
}

impl KeptFile {
    /// Returns its changes of the scenario, together with the user's flags, which take precedence.
    pub(crate) fn changes(&self, flags: &Changes) -> Changes {
        let kept = &self.kept;
        let mut situation = kept.situation.clone().unwrap_or_default();
        situation.settings.retain(|key, _| flags.set.iter().all(|(other, _)| other != key));
        if flags.duration.is_some() {
            situation.duration = None;
        }

        let goal = KeptGoal { situation, property: kept.property.clone() };

        let mut set = Vec::from_iter(kept.set.clone());
        set.extend(kept.pace.map(|pace| (Pace::KEY.to_owned(), pace.to_string())));

        let module = |path: &Option<String>| path.as_deref().map(|path| self.resolve(path));
        let of_file = Changes {
            nodes: kept.nodes,
            profile: kept.profile.clone(),
            duration: kept.duration,
            set,
            without: kept.without.clone(),
            guest: module(&kept.guest),
            old: module(&kept.old),
            arena: kept.arena,
            scheduling: Scheduling::default(),
            kept: Some(Box::new(KeptChanges { goal, flags: flags.clone() })),
        };
        of_file.overridden_by(flags.clone())
    }
}

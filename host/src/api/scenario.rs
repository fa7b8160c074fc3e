//! *For compatibility.* The inputs of a run: scenarios as TOML files, their steps, and the faults that a seed draws.
//!
//! Earlier releases exported these names. They keep compiling, and none is added. New code starts with `Cluster` or
//! `Test` in the [crate] root.
//!
//! A *plan* is a scenario with a seed, and with *interventions*, the steps that a user adds. A *guest* is a Raft node
//! written for raftbox, and a *broken node* is one with a planted bug. A *program* is an ordinary server or client.
//!
//! Details: [`raftbox_scenario`].

pub use raftbox_scenario::compat::stored::{
    AddedClient, AddedClock, AddedDisk, AddedFaults, AddedKeys, Clocks, Disk, Faults, Program, Scenario,
};
pub use raftbox_scenario::{
    Admin, AfterLines, CLIENTS_MAX, Clients, ClockFaults, Crashes, Declaration, Flaps, GUIDE, LIBRARY, LinkLatency,
    Mistake, NODES_MAX, Network, NodeDisk, PROFILES, Partitions, Rare, Recurring, Setting, Sites, Slows, Variant,
    Version, parted, text_of, variants,
};
#[doc(hidden)]
pub use raftbox_scenario::{Library, OwnFile};

/// Builds: the modules that the nodes of one cluster run, for example an old and a new one during a rolling upgrade.
///
/// Details: [`raftbox_scenario::builds`].
pub mod builds {
    pub use raftbox_scenario::builds::is_module;
}

/// The expectations of a scenario for its run: the violated properties, and facts at the end of the fault window.
///
/// Details: [`raftbox_scenario::expectation`].
pub mod expectation {
    pub use raftbox_scenario::expectation::{Expect, Expectation};
}

/// Facts: statements about a run, in one line that people can read and raftbox can check.
///
/// Details: [`raftbox_scenario::fact`].
pub mod fact {
    pub use raftbox_scenario::fact::{Fact, Facts, OfNode, Quantity, Value};
}

/// Decides whether a run succeeded. Every command and search uses this rule, for guests and for programs.
pub mod judgement {
    pub use raftbox_scenario::compat::released::failures::{Broken, broken};
    pub use raftbox_scenario::judgement::EXPECTATION;
}

/// Lessons: explanations of a scenario, step by step with its run.
///
/// Details: [`raftbox_scenario::compat::lesson`].
pub mod lesson {
    pub use raftbox_scenario::compat::lesson::{
        Focus, Goal, LESSONS, Lesson, LessonFile, Question, Scene, Shown, is_reached,
    };

    /// Challenges: use a broken node to violate a property in few moves. The checkers judge, and the link to the run
    /// proves it.
    pub mod challenge {
        pub use raftbox_scenario::teaching::challenge::{CHALLENGES, Challenge, PRACTICE};
    }
}

#[doc(hidden)]
pub mod mistake {
    pub use raftbox_scenario::mistake::{Mistake, find, nearest};
}

#[doc(hidden)]
pub mod node_settings {
    pub use raftbox_scenario::node_settings::check;
}

/// The inputs of a run: a scenario, a seed, and interventions.
pub mod plan {
    pub use raftbox_scenario::compat::stored::{Header, Plan};
    pub use raftbox_scenario::plan::sha256;
}

/// Scenarios and guests of earlier releases, so that their links and run files always work.
pub mod release {
    #[cfg(feature = "archive")]
    pub use raftbox_scenario::compat::kept_releases::guest;
    pub use raftbox_scenario::compat::kept_releases::{NODE, RELEASES, Release, Texts, with_guest};
    pub use raftbox_scenario::compat::released::plans::release_of as of;
    #[doc(hidden)]
    pub use raftbox_scenario::strip;

    /// Archives: many files, compressed together. Guests are similar, so forty of them need little more space than one.
    #[cfg(feature = "archive")]
    pub mod archive {
        pub use raftbox_scenario::archive::unpack;
    }

    /// Gzip compression for guests and old scenarios. Every browser can read it.
    pub mod gzip {
        pub use raftbox_scenario::gzip::{pack, unpack};
    }
}

#[doc(hidden)]
pub mod seed {
    #[cfg(not(target_family = "wasm"))]
    pub use raftbox_scenario::seed::put;
}

/// The parts of a simulated cluster: its nodes with their guests, and its clients.
pub mod setup {
    pub use raftbox_scenario::setup::{Boots, Setup};
}

/// Steps: scripted events in `[[step]]` tables, and manual interventions, which have the same form.
///
/// Details: [`raftbox_scenario::step`].
pub mod step {
    pub use raftbox_scenario::compat::stored::{Act, AddedAct, Step};
    pub use raftbox_scenario::step::{
        Ask, CrashPoint, Damage, Jump, Later, Mail, Message, Moment, Name, Place, Question, ReadMode, Survive, Sync,
        Syncs, Target, When,
    };
    #[doc(hidden)]
    pub use raftbox_scenario::step::{READ_MODES, isolated, separated};

    #[doc(hidden)]
    pub mod encode {
        pub use raftbox_scenario::step::encode::{Pack, Reader};
    }
}

/// The mix of faults of a seed, where each seed is to have its own (swarm testing: Groce et al., 2012), and the
/// settings of its nodes.
pub mod swarm {
    pub use raftbox_scenario::compat::released::plans::{mix, told};
    pub use raftbox_scenario::swarm::FAULTS_OF_GUESTS;
}

//! Imports every public item up to release 0.1.2 by the path that it had, so that programs with those paths still
//! compile.
//!
//! The imports at the top level are the paths of 0.1.0. This file checks only the names; [`api`](super::api) checks the
//! types.

#![allow(unused_imports, reason = "they are named, and that is the test")]

use raftbox::agenda::core::{Fate as _, core as _, damaged as _, fate as _, members_change as _};
use raftbox::agenda::disk::Unsynced as _;
use raftbox::agenda::faults::{count as _, draw as _};
use raftbox::agenda::network::Network as _;
use raftbox::agenda::queue::{Due as _, Item as _, Queue as _};
use raftbox::agenda::script::{Origin as _, Remark as _};
use raftbox::agenda::swarm::{mix as _, told as _};
use raftbox::agenda::workload::Workload as _;
use raftbox::agenda::{
    Action as _, Agenda as _, core as _, disk as _, faults as _, network as _, queue as _, script as _, swarm as _,
    workload as _,
};
use raftbox::branch::{Branch as _, BranchId as _, Fork as _, Tree as _, Wrong as _};
use raftbox::campaign::{Campaign as _, Report as _};
use raftbox::check::{
    Checkers as _, Contradiction as _, Expected as _, LINEARIZABILITY as _, Observed as _, Verdict as _, Violation as _,
};
use raftbox::cli::serve::{Server as _, Site as _};
use raftbox::cli::{Surroundings as _, main_with as _, serve as _};
use raftbox::clock::Clock as _;
use raftbox::cuts::{Cuts as _, Link as _};
use raftbox::draw::{Concern as _, Draw as _, Range as _, Ratio as _, key as _};
use raftbox::engine::native::{Native as _, NativeNode as _};
use raftbox::engine::wasmtime::{Compiled as _, Image as _, Options as _, Wasmtime as _, WasmtimeNode as _};
use raftbox::engine::{
    Abort as _, Call as _, Ended as _, Engine as _, Host as _, Node as _, Stop as _, native as _, wasmtime as _,
};
use raftbox::event::codec::{Decoder as _, Encoder as _, Malformed as _};
use raftbox::event::text::{
    Line as _, Text as _, Tone as _, clock as _, milliseconds as _, names as _, operation as _, printable as _,
    read_mode as _, refusal as _, reply as _, role as _, seconds as _,
};
use raftbox::event::{
    Alteration as _, Cause as _, ClientId as _, Decision as _, Decoder as _, DiskFault as _, Effect as _, Encoder as _,
    Endpoint as _, Event as _, MessageName as _, Micros as _, Moot as _, NodeId as _, Survivor as _, codec as _,
    text as _,
};
use raftbox::expectation::{Expect as _, Expectation as _};
use raftbox::fact::{Fact as _, Facts as _, OfNode as _, Quantity as _, Value as _};
use raftbox::history::edn::{MARK as _, Mistake as _, Recorded as _, parse as _, write as _};
use raftbox::history::recorder::Recorder as _;
use raftbox::history::{
    Answer as _, Call as _, History as _, Operation as _, by_key as _, edn as _, recorder as _, shown as _,
};
use raftbox::hunt::ledger::{Entry as _, MARK as _, name as _, read as _};
use raftbox::hunt::tally::{Counts as _, Tally as _};
use raftbox::hunt::{
    Broken as _, DETERMINISM as _, Difference as _, Hunt as _, Outcome as _, cores as _, judge as _, judge_twice as _,
    ledger as _, tally as _, twice as _,
};
use raftbox::lesson::{Goal as _, LESSONS as _, Lesson as _, Question as _, is_reached as _};
use raftbox::link::{Broken as _, FORMAT as _, LETTERS_MAX as _, Link as _};
use raftbox::nodes::{Log as _, Node as _, Nodes as _, State as _};
use raftbox::plan::{Header as _, Plan as _, sha256 as _};
use raftbox::runfile::{Body as _, Broken as _, FORMAT as _, Head as _, MARK as _, RunFile as _};
use raftbox::scenario::step::{
    Act as _, Ask as _, Damage as _, Jump as _, Later as _, Mail as _, Message as _, Moment as _, Name as _,
    Place as _, Question as _, ReadMode as _, Step as _, Survive as _, Sync as _, Syncs as _, Target as _, When as _,
};
use raftbox::scenario::{
    CLIENTS_MAX as _, Clients as _, ClockFaults as _, Clocks as _, Crashes as _, Disk as _, Faults as _, Flaps as _,
    GUIDE as _, LIBRARY as _, LinkLatency as _, Mistake as _, NODES_MAX as _, Network as _, PROFILES as _,
    Partitions as _, Rare as _, Recurring as _, Scenario as _, Setting as _, Sites as _, Slows as _, Variant as _,
    Version as _, parted as _, step as _, text_of as _, variants as _,
};
use raftbox::shrink::{Failure as _, Shrunk as _, materialized as _, shrink as _, told as _};
use raftbox::simulation::{Moment as _, Record as _, Simulation as _, replay as _};
use raftbox::timeline::{Entry as _, Tally as _, Timeline as _, dropped as _, seconds as _};
use raftbox::trace::{
    CHECKPOINT_EVENTS as _, Checkpoint as _, Difference as _, Digest as _, Keep as _, Trace as _, causes as _,
    difference as _,
};
use raftbox::units::{Size as _, Span as _, Spans as _};
use raftbox::unsynced::Unsynced as _;
use raftbox::view::band::{Band as _, Bands as _, Fault as _};
use raftbox::view::causality::{Arrivals as _, Cone as _};
use raftbox::view::client::{Answer as _, Attempt as _, Operation as _, Operations as _, Outcome as _, Read as _};
use raftbox::view::diagram::{Diagram as _, Line as _, Mark as _, Marks as _, Window as _};
use raftbox::view::diff::{Row as _, Subject as _, diff as _, node_fields as _};
use raftbox::view::entry::{Cell as _, Commit as _, Entries as _, Entry as _, Request as _};
use raftbox::view::frame::View as _;
use raftbox::view::machine::Machine as _;
use raftbox::view::message::{Fate as _, Message as _, Messages as _, Shape as _, What as _};
use raftbox::view::node::{Alarm as _, Members as _, Node as _, PendingSync as _, Vote as _};
use raftbox::view::recording::Recording as _;
use raftbox::view::replication::{Mode as _, Progress as _, Replications as _};
use raftbox::view::sentence::Scene as _;
use raftbox::view::tables::Tables as _;
use raftbox::view::tick::{Kind as _, Tick as _, Ticks as _};
use raftbox::view::why::commit::of as _;
use raftbox::view::why::rule::Rule as _;
use raftbox::view::why::{Why as _, commit as _, of as _, rule as _};
use raftbox::view::{
    Moment as _, Recording as _, Seen as _, Tables as _, View as _, band as _, causality as _, client as _,
    diagram as _, diff as _, entry as _, frame as _, in_order as _, lane as _, machine as _, message as _, node as _,
    recording as _, replication as _, sentence as _, tables as _, tick as _, why as _,
};
use raftbox::world::decider::{Decider as _, Moment as _, Order as _, Site as _, Sites as _};
use raftbox::world::disk::{Disk as _, sectors_of as _};
use raftbox::world::mail::{Letter as _, Mail as _};
use raftbox::world::turn::{Body as _, LogLine as _, Turn as _};
use raftbox::world::{
    Boots as _, Image as _, Setup as _, State as _, World as _, decider as _, disk as _, mail as _, turn as _,
};
use raftbox::{
    agenda as _, branch as _, campaign as _, check as _, cli as _, clock as _, cuts as _, draw as _, engine as _,
    event as _, expectation as _, fact as _, gate as _, history as _, hunt as _, lesson as _, linearizability as _,
    link as _, nodes as _, plan as _, runfile as _, scenario as _, shrink as _, simulation as _, timeline as _,
    trace as _, units as _, unsynced as _, view as _, world as _,
};
use raftbox_abi::boot::Boot as _;
use raftbox_abi::boundary::{
    EXPORTS as _, FILE_BYTES_MAX as _, FILE_MAX as _, Function as _, IMPORTS as _, MEMORY as _, MODULE as _,
    NOTE_BYTES_MAX as _, OPTIONAL_EXPORTS as _, SECTOR as _, TRANSFER_BYTES_MAX as _, TURN_BYTES_MAX as _,
    TURN_EFFECTS_MAX as _, Type as _,
};
use raftbox_abi::client::{
    ATTEMPTS_MAX as _, Attempt as _, Operation as _, Outcome as _, Reason as _, Reply as _, Request as _,
};
use raftbox_abi::codec::{Reader as _, Write as _};
use raftbox_abi::guest::{Guest as _, Imports as _};
use raftbox_abi::note::{Body as _, Note as _, OWN_KINDS as _, Refusal as _};
use raftbox_abi::property::{always as _, declare as _, reachable as _, sometimes as _, unreachable as _};
use raftbox_abi::{
    Boot as _, Guest as _, Imports as _, Note as _, VERSION as _, boot as _, boundary as _, chain as _, client as _,
    codec as _, export_node as _, guest as _, hash as _, note as _, property as _,
};

/// The paths that release 0.1.1 added.
mod since_0_1_1 {
    use raftbox::check::history::edn::{
        MARK as _, Mistake as _, Recorded as _, is_written_by_raftbox as _, parse as _, value as _, write as _,
    };
    use raftbox::check::history::linearizability::{
        Counterexample as _, Initial as _, Options as _, Report as _, Verdict as _, check as _, check_from as _,
        explain as _,
    };
    use raftbox::check::history::recorder::Recorder as _;
    use raftbox::check::history::{
        Answer as _, Call as _, History as _, Operation as _, by_key as _, edn as _, linearizability as _,
        recorder as _, shown as _,
    };
    use raftbox::check::{claim as _, history as _};
    use raftbox::cli::{Environment as _, interrupt as _};
    use raftbox::event::clock::Clock as _;
    use raftbox::event::crash_point::CrashPoint as _;
    use raftbox::event::trace::{
        CHECKPOINT_EVENTS as _, Checkpoint as _, Difference as _, Digest as _, Keep as _, Trace as _, causes as _,
        difference as _,
    };
    use raftbox::event::units::{Range as _, Ratio as _, Size as _, Span as _, Spans as _, seconds as _};
    use raftbox::event::{clock as _, crash_point as _, names as _, sectors_of as _, trace as _, units as _};
    use raftbox::explain::event_lines::{
        Line as _, Text as _, Tone as _, clock as _, milliseconds as _, names as _, operation as _, printable as _,
        read_mode as _, refusal as _, reply as _, role as _, seconds as _,
    };
    use raftbox::explain::timeline::{
        Entry as _, Tally as _, Timeline as _, dropped as _, seconds as _, with_violations as _,
    };
    use raftbox::explain::view::band::{Band as _, Bands as _, Fault as _};
    use raftbox::explain::view::causality::{Arrivals as _, Cone as _};
    use raftbox::explain::view::client::{
        Answer as _, Attempt as _, Operation as _, Operations as _, Outcome as _, Read as _,
    };
    use raftbox::explain::view::diagram::{Diagram as _, Line as _, Mark as _, Marks as _, Window as _};
    use raftbox::explain::view::diff::{Row as _, Subject as _, diff as _, node_fields as _};
    use raftbox::explain::view::entry::{Cell as _, Commit as _, Entries as _, Entry as _, NOOP as _, Request as _};
    use raftbox::explain::view::film::beat::{Beat as _, Beats as _, Reason as _, What as _};
    use raftbox::explain::view::film::pace::{Claim as _, Pace as _};
    use raftbox::explain::view::film::reel::{Reel as _, TRAIL as _};
    use raftbox::explain::view::film::script::{Script as _, Told as _, Weight as _, upper as _};
    use raftbox::explain::view::film::{
        Caption as _, Film as _, Speed as _, beat as _, pace as _, reel as _, script as _,
    };
    use raftbox::explain::view::frame::View as _;
    use raftbox::explain::view::label::label as _;
    use raftbox::explain::view::machine::Machine as _;
    use raftbox::explain::view::marker::{Kind as _, Tick as _, Ticks as _};
    use raftbox::explain::view::message::{Fate as _, Message as _, Messages as _, Shape as _, What as _};
    use raftbox::explain::view::node::{
        Alarm as _, Changed as _, Members as _, Node as _, PendingSync as _, Vote as _,
    };
    use raftbox::explain::view::picture::{
        Client as _, Entry as _, Flight as _, Loss as _, Member as _, Node as _, Picture as _, outcome_words as _,
    };
    use raftbox::explain::view::recording::Recording as _;
    use raftbox::explain::view::replication::{Mode as _, Progress as _, Replications as _};
    use raftbox::explain::view::sentence::Scene as _;
    use raftbox::explain::view::tables::Tables as _;
    use raftbox::explain::view::why::commit::of as _;
    use raftbox::explain::view::why::rule::{
        ALARM as _, ALL as _, ANSWER as _, APPEND_CONFLICT as _, APPEND_NEW as _, APPEND_PREVIOUS as _,
        APPEND_TERM as _, APPLY as _, BOOT as _, CATCH_UP as _, CHECK_QUORUM as _, COMMIT_FOLLOWER as _,
        CONFIGURATION as _, CRASH as _, CUT as _, DISK as _, DISK_STALL as _, ELECTION_TIMEOUT as _, FOLLOW as _,
        HALT as _, HIGHER_TERM as _, JOINT as _, LEADER_APPEND as _, LEADER_COMMIT as _, LEADER_NOOP as _,
        LEADER_OLD_TERM as _, LEASE as _, LOG_FULL as _, LOSS as _, MAJORITY as _, MALFORMED as _, MOOT as _,
        NO_LEADER as _, ONE_CHANGE as _, ONE_VOTER as _, OTHER_LEADER as _, OWN_COMMIT as _, PERSISTENT as _,
        PRE_VOTE as _, PROPERTY as _, READ as _, REDIRECT as _, REMOVED as _, RETRY as _, Rule as _, SESSION as _,
        SNAPSHOT as _, STALE as _, SYNC_FAILED as _, TRANSFER as _, TRAP as _, UNCOMMITTED as _, UNKNOWN as _,
        VOTE_ALIVE as _, VOTE_LOG as _, VOTE_ONCE as _, VOTE_TERM as _, VOTERS as _,
    };
    use raftbox::explain::view::why::{Why as _, commit as _, of as _, rule as _};
    use raftbox::explain::view::{
        EventRef as _, Moment as _, Recording as _, Seen as _, Tables as _, View as _, band as _, causality as _,
        client as _, diagram as _, diff as _, entry as _, film as _, frame as _, in_order as _, label as _, lane as _,
        machine as _, marker as _, message as _, node as _, picture as _, recording as _, replication as _,
        sentence as _, tables as _, tick as _, why as _,
    };
    use raftbox::explain::{event_lines as _, timeline as _, view as _};
    use raftbox::observe::links::{Cuts as _, Link as _};
    use raftbox::observe::nodes::{Log as _, Node as _, Nodes as _, State as _};
    use raftbox::observe::unsynced::Unsynced as _;
    use raftbox::observe::{Observed as _, links as _, nodes as _, unsynced as _};
    use raftbox::scenario::expectation::{Expect as _, Expectation as _};
    use raftbox::scenario::fact::{Fact as _, Facts as _, OfNode as _, Quantity as _, Value as _};
    use raftbox::scenario::judgement::{Broken as _, EXPECTATION as _, broken as _};
    use raftbox::scenario::lesson::challenge::{CHALLENGES as _, Challenge as _, PRACTICE as _};
    use raftbox::scenario::lesson::{
        Goal as _, LESSONS as _, Lesson as _, Question as _, Shown as _, challenge as _, is_reached as _,
    };
    use raftbox::scenario::plan::{Header as _, Plan as _, sha256 as _};
    use raftbox::scenario::release::archive::unpack as _;
    use raftbox::scenario::release::gzip::{pack as _, unpack as _};
    use raftbox::scenario::release::{
        NODE as _, RELEASES as _, Release as _, Texts as _, archive as _, guest as _, gzip as _, of as _,
        with_guest as _,
    };
    use raftbox::scenario::step::CrashPoint as _;
    use raftbox::scenario::{expectation as _, fact as _, judgement as _, lesson as _, plan as _, release as _};
    use raftbox::sim::draw::{Concern as _, Draw as _, Range as _, Ratio as _, key as _};
    use raftbox::sim::engine::native::{Native as _, NativeNode as _};
    use raftbox::sim::engine::wasmtime::{Compiled as _, Image as _, Options as _, Wasmtime as _, WasmtimeNode as _};
    use raftbox::sim::engine::{
        Abort as _, Call as _, Ended as _, Engine as _, Host as _, Node as _, Stop as _, native as _, wasmtime as _,
    };
    use raftbox::sim::gate::portable::Admitted as _;
    use raftbox::sim::gate::{
        Admitted as _, FINDINGS_MAX as _, Finding as _, Global as _, MEMORY_BYTES_MAX as _, MODULE_BYTES_MAX as _,
        Refusal as _, TABLE_ELEMENTS_MAX as _, admit as _, portable as _, resize as _,
    };
    use raftbox::sim::scheduler::disk::Unsynced as _;
    use raftbox::sim::scheduler::fault_schedule::{count as _, draw as _};
    use raftbox::sim::scheduler::healed_majority::{
        Fate as _, core as _, damaged as _, fate as _, members_change as _,
    };
    use raftbox::sim::scheduler::network::Network as _;
    use raftbox::sim::scheduler::queue::{Due as _, Item as _, Queue as _};
    use raftbox::sim::scheduler::script::{Origin as _, Remark as _};
    use raftbox::sim::scheduler::swarm::{mix as _, told as _};
    use raftbox::sim::scheduler::workload::Workload as _;
    use raftbox::sim::scheduler::{
        Action as _, Agenda as _, Scheduler as _, core as _, disk as _, fault_schedule as _, faults as _,
        healed_majority as _, network as _, queue as _, script as _, swarm as _, workload as _,
    };
    use raftbox::sim::simulation::{
        Moment as _, Record as _, SavedState as _, Simulation as _, replay as _, replay_with_identity as _,
    };
    use raftbox::sim::world::disk::{Disk as _, sectors_of as _};
    use raftbox::sim::world::in_flight::{InFlight as _, Letter as _, Mail as _, Message as _};
    use raftbox::sim::world::injector::{
        Decider as _, Injection as _, Injector as _, Moment as _, Order as _, Site as _, Sites as _,
    };
    use raftbox::sim::world::turn::{Body as _, LogLine as _, NodeContext as _, Turn as _};
    use raftbox::sim::world::{
        Boots as _, Image as _, Setup as _, State as _, World as _, decider as _, disk as _, in_flight as _,
        injector as _, mail as _, turn as _,
    };
    use raftbox::sim::{draw as _, engine as _, gate as _, scheduler as _, simulation as _, world as _};
    use raftbox::tools::branch::{Branch as _, BranchId as _, Fork as _, Tree as _, Wrong as _};
    use raftbox::tools::campaign::{Campaign as _, Report as _};
    use raftbox::tools::hunt::ledger::{Before as _, Entry as _, MARK as _, name as _, read as _};
    use raftbox::tools::hunt::settings::refused as _;
    use raftbox::tools::hunt::tally::{Counts as _, Tally as _};
    use raftbox::tools::hunt::{
        Broken as _, DETERMINISM as _, Difference as _, Hunt as _, Outcome as _, cores as _, judge as _,
        judge_twice as _, ledger as _, settings as _, tally as _, twice as _,
    };
    use raftbox::tools::run_file::{
        Body as _, Broken as _, FORMAT as _, Head as _, MARK as _, PackedGuest as _, RunFile as _,
    };
    use raftbox::tools::share_link::{
        Broken as _, FORMAT as _, LETTERS_MAX as _, Link as _, ShareLink as _, Written as _,
    };
    use raftbox::tools::shrink::{Failure as _, Shrunk as _, materialized as _, shrink as _, told as _};
    use raftbox::tools::{branch as _, campaign as _, hunt as _, run_file as _, share_link as _, shrink as _};
    use raftbox::{explain as _, observe as _, release as _, sim as _, tools as _};
    use raftbox_abi::boundary::status as _;
    use raftbox_abi::boundary::status::{FULL as _, IO as _, OK as _};
    use raftbox_abi::note::kind::{
        APPEND as _, APPLY as _, COMMIT as _, CONFIG as _, DURABLE as _, HARD_STATE as _, INSTALL as _, LEASE as _,
        PROPERTY as _, READ as _, RECOVERED as _, REFUSED as _, ROLE as _, SNAPSHOT as _, TRUNCATE as _,
    };
    use raftbox_abi::note::{EntryKind as _, PropertyKind as _, ReadMode as _, Role as _, kind as _};
}

/// The paths that release 0.1.2 added.
mod since_0_1_2 {
    use raftbox::check::assumptions::{ASSUMPTIONS as _, Assumption as _};
    use raftbox::check::needs::{NEEDS as _, Need as _, NoteKinds as _};
    use raftbox::check::programs::{
        ELECTION_SAFETY as _, Failure as _, HISTORY as _, Judged as _, LIVENESS as _, PROGRAMS as _, Programs as _,
        is_entry as _,
    };
    use raftbox::check::{TRAP as _, assumptions as _, needs as _, programs as _};
    use raftbox::cli::{Signal as _, signal as _};
    use raftbox::event::datagram::describe as _;
    use raftbox::event::draw::{Concern as _, Draw as _, Range as _, Ratio as _, key as _};
    use raftbox::event::{
        Connection as _, DATAGRAM as _, NAMES_FILE as _, SERVERS_MAX as _, datagram as _, draw as _, one_line as _,
        printable as _,
    };
    use raftbox::explain::account as _;
    use raftbox::explain::account::{Account as _, Printed as _};
    use raftbox::explain::event_lines::{level as _, log_line as _};
    use raftbox::explain::view::film::subject as _;
    use raftbox::explain::view::film::subject::{Evidence as _, Subject as _};
    use raftbox::explain::view::program as _;
    use raftbox::explain::view::program::{Program as _, Programs as _, line as _};
    use raftbox::observe::builds::{BUILT_IN as _, Builds as _};
    use raftbox::observe::logs::{KEYS as _, Logs as _, Meaning as _, Reported as _, Server as _};
    use raftbox::observe::nodes::{Saved as _, follow_disks as _};
    use raftbox::observe::unsynced::{Fate as _, follow as _};
    use raftbox::observe::{builds as _, logs as _};
    use raftbox::scenario::builds::is_module as _;
    use raftbox::scenario::setup::{Boots as _, Setup as _};
    use raftbox::scenario::swarm::{FAULTS_OF_GUESTS as _, mix as _, told as _};
    use raftbox::scenario::{Declaration as _, NodeDisk as _, Program as _, builds as _, setup as _, swarm as _};
    use raftbox::sim::engine::programs::{Kind as _, ProgramNode as _, Programs as _, address as _};
    use raftbox::sim::engine::{PANIC as _, programs as _};
    use raftbox::sim::gate::budget::{
        LOOPS as _, LOOPS_MAX as _, STACK as _, STACK_MAX as _, TEXT_LOOPS_MAX as _, exceeded as _,
    };
    use raftbox::sim::gate::{BROWSER_MODULE_BYTES_MAX as _, budget as _, declaration as _, fits_browser as _};
    use raftbox::sim::simulation::{replay_with_log as _, world_after as _};
    use raftbox::sim::world::turn::EVENTS_MAX as _;
    use raftbox::tools::conformance as _;
    use raftbox::tools::conformance::{
        Case as _, GROUPS as _, REPORTS as _, Verdict as _, cases as _, scenario as _, text_of as _,
    };
    use raftbox::tools::hunt::causes::{Cause as _, Causes as _};
    use raftbox::tools::hunt::{causes as _, judge_and_observe as _, judge_twice_until as _, judge_until as _};
    use raftbox::tools::share_link::{RECORDED as _, recorded as _};
    use raftbox::tools::shrink::{shrink_until as _, shrunk_header as _};
    use raftbox_abi::boundary::{BUFFER_STAYS as _, DECLARATION as _};
    use raftbox_abi::note::note as _;
    use raftbox_abi::store as _;
    use raftbox_abi::store::Store as _;
}

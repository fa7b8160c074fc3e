//! Rebuilds the `Debug` text that a scenario had in release 0.1.2. The ledgers of that release name a run of programs
//! by a hash of it.
//!
//! The text of a table lists the fields of that release. It ends with `..` if any newer field has a value, so that the
//! scenario matches no old ledger.

use crate::{Clocks, Disk, Faults, Program, Scenario};
use std::fmt::{self, Debug};

/// Returns a `Debug` for these fields of a table. A field with `=` prints that value instead of its own.
macro_rules! old_fields {
    ($table:expr => $name:ident: $($field:ident $(= ($text:expr))?)*) => {
        fmt::from_fn(move |f| {
            let mut out = f.debug_struct(stringify!($name));
            let mut only_old_fields = $name::default();
            $(
                out.field(stringify!($field), old_fields!(@first $(&$text,)? &$table.$field));
                only_old_fields.$field.clone_from(&$table.$field);
            )*
            if only_old_fields == *$table { out.finish() } else { out.finish_non_exhaustive() }
        })
    };
    (@first $first:expr $(, $rest:expr)?) => {
        $first
    };
}

/// Returns the `Debug` text of a scenario in release 0.1.2.
#[must_use]
pub fn debug_text_of_0_1_2(scenario: &Scenario) -> String {
    let Scenario { disk, clock, faults, .. } = scenario;
    let disk = &old_fields!(disk => Disk: sync survive node);
    let clock = &old_fields!(clock => Clocks: ahead drift);
    let faults = &old_fields! {
        faults => Faults: from until once swarm core budget without crash pause partition one_way clock deaf mute flap
        jam clog swizzle slow stall sync_fails write_fails full rot misdirect lie wipe swap sites transfer members
        replace compact burst
    };

    let fields = old_fields! {
        scenario => Scenario: name about profile nodes voters duration settle arena node draw guest version
        program = (scenario.program.as_ref().map(old_program))
        client = (scenario.client.as_ref().map(old_program))
        network disk = (disk) clock = (clock) clients faults = (faults) step expect variant
    };
    format!("{fields:?}")
}

fn old_program(program: &Program) -> Box<dyn Debug + '_> {
    Box::new(old_fields! {
        program => Program: go go_test wasm rust flags args env files log without count
        protocol = (program.protocol.as_ref().map(ToString::to_string))
        port servers read write cas workers keys timeout
        other = (Vec::from_iter(program.other.iter().map(old_program)))
        nodes boot
    })
}

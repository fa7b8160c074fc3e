//! Schedule 4 (raftbox 0.1.4) pauses long loops, which can make a correct test time out. This file runs such a failed test again.

use crate::test::judge::Judge;
use raftbox_programs::{Ending, Outcome as Run, Program, ProgramError, Schedule, Settings};

/// The instructions in loops that take no virtual time in the second run. They take some seconds of real time.
const FREE_WORK: u64 = 20_000_000_000;

/// Runs one instance. The pauses of a loop can make a finite piece of work miss its timeout. Then a run without them counts instead.
pub(crate) fn run_fairly<J: Judge>(
    judge: &J,
    program: &Program,
    settings: &Settings,
    seed: u64,
    schedule: Schedule,
) -> Result<(Run, J::Notes), ProgramError> {
    const NOTE: &[u8] = b"note: that failure needs the pauses of a loop; the next run counts\n";
    let first = judge.run(program, settings, seed, schedule)?;
    if first.0.loops.is_empty() || matches!(first.0.ending, Ending::Exit(0) | Ending::WrongStep) {
        return Ok(first);
    }
    let quiet = Settings { output_listener: None, ..settings.clone() };
    let Some((second, notes)) = excuse(seed, schedule, |seed, schedule| judge.run(program, &quiet, seed, schedule))?
    else {
        return Ok(first);
    };
    settings.output_listener.iter().for_each(|listener| drop(listener.send([NOTE, &second.output].concat())));
    Ok((Run { excused: 1, ..second }, notes))
}

/// Returns a passing run with much later pauses, if the pauses have caused the failure of a seed.
///
/// Any change of a run makes a rare race disappear, while a missed timeout stays. So another seed must fail with the pauses too.
fn excuse<N>(
    seed: u64,
    schedule: Schedule,
    run: impl Fn(u64, Schedule) -> Result<(Run, N), ProgramError>,
) -> Result<Option<(Run, N)>, ProgramError> {
    if run(!seed, schedule)?.0.ending == Ending::Exit(0) {
        return Ok(None);
    }
    let second = run(seed, Schedule { free_work: FREE_WORK, ..schedule })?;
    Ok(Some(second).filter(|(second, _)| second.ending == Ending::Exit(0)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_failure_that_follows_the_pauses_is_excused() {
        let is_excused = |fails: fn(u64, bool) -> bool| {
            let run = |seed, Schedule { free_work, .. }| {
                Ok((Run::new(Ending::Exit(fails(seed, free_work == 0).into()), Vec::new()), ()))
            };
            excuse(7, Schedule::USUAL, run).unwrap().is_some()
        };
        assert!(is_excused(|_, has_pauses| has_pauses), "a timeout");
        assert!(!is_excused(|seed, has_pauses| seed == 7 && has_pauses), "a race");
        assert!(!is_excused(|_, _| true), "a plain bug");
    }
}

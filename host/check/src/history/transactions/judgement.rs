//! Judges a history with transactions: joins the search for anomalies with the check of each key's linearizability, and
//! says whether a pass means anything.
//!
//! If the first values of the registers are unknown, the search first assumes that the history writes none of them. An
//! anomaly counts only if one remains without that assumption. Otherwise the result is inconclusive.

use super::Transactions;
use super::check::{Finding, FirstValues};
use crate::history::edn::Recorded;
use crate::history::judgement::{InconclusiveReason, Judgement};
use crate::history::linearizability::{Checked, Initial, Options, Report, Verdict};
use raftbox_event::sorted::SharedSort as _;

impl Recorded {
    /// Judges the transactions of this history. `initial` is the first value of its registers.
    pub(in crate::history) fn judge_transactions<'a>(
        &'a self,
        transactions: &'a Transactions,
        initial: &Initial,
        options: Options,
        should_stop: &dyn Fn() -> bool,
    ) -> Judgement<'a> {
        let finding = match initial {
            Initial::Absent => transactions.check(FirstValues::Given(None), should_stop),
            Initial::Value(value) => transactions.check(FirstValues::Given(Some(value)), should_stop),
            Initial::Unknown => transactions.check(FirstValues::NotWrittenToKey, should_stop),
        };
        let mut doubt = None;
        let finding = match finding {
            Finding::Anomaly(anomaly) if *initial == Initial::Unknown => {
                doubt = Some(InconclusiveReason::AnomalyOrOldData(anomaly.kind));
                transactions.check(FirstValues::Any, should_stop)
            }
            finding => finding,
        };

        // The projections of a transaction share its times, so their keys cannot be searched together.
        let options = Options { by_key: true, ..options };
        let given = Some(initial).filter(|initial| **initial != Initial::Unknown);
        let of_keys = (transactions.isolation.has_real_time() && !matches!(finding, Finding::Anomaly(_)))
            .then(|| self.judge_each_key(given, options, should_stop));
        conclude(transactions, finding, doubt, of_keys)
    }

    /// Judges the transactions of clients that invent their values, on servers that start without data.
    pub(in crate::history) fn judge_transactions_without_old_data<'a>(
        &'a self,
        transactions: &'a Transactions,
    ) -> Judgement<'a> {
        let finding = transactions.check(FirstValues::NotInHistory, &|| false);
        let of_keys = (transactions.isolation.has_real_time() && !matches!(finding, Finding::Anomaly(_)))
            .then(|| self.judge_each_key_without_old_data());
        conclude(transactions, finding, None, of_keys)
    }
}

/// Joins the results. `of_keys` is that of the check of linearizability, if it has run.
fn conclude<'a>(
    transactions: &'a Transactions,
    finding: Finding<'a>,
    doubt: Option<InconclusiveReason>,
    of_keys: Option<Judgement<'a>>,
) -> Judgement<'a> {
    let mut objects = transactions.objects();
    objects.shared_sort_by(|one, other| one.key.cmp(&other.key));
    let report = Report { verdict: Verdict::Linearizable, parts: objects.len() as u64, configurations: 0, bytes: 0 };
    let mut judgement = Judgement::of(Checked { report, reached: 0, decided: 0 });

    let mut doubt_about_keys = None;
    if let Some(of_keys) = of_keys {
        // That check also judges failed compare-and-sets, and knows when a first value hides all effects.
        for register in of_keys.objects.iter().filter(|register| register.is_observed) {
            let index = objects.partition_point(|object| object.key < register.key);
            objects[index].is_observed = true;
        }
        doubt_about_keys = of_keys.inconclusive_reason.filter(|reason| !reason.shows_nothing());
        judgement.checked = of_keys.checked;
        judgement.checked.report.parts = objects.len() as u64;
    }

    let missing_evidence = match transactions.counts().acknowledged {
        0 => Some(InconclusiveReason::NoAnswer),
        _ if objects.iter().any(|object| object.is_observed) => None,
        _ => Some(InconclusiveReason::NoEffect),
    };
    judgement.objects = objects;

    match finding {
        Finding::Anomaly(anomaly) => judgement.anomaly = Some(anomaly),
        _ if judgement.checked.report.verdict != Verdict::Linearizable => {}
        Finding::Stopped => judgement.inconclusive_reason = Some(InconclusiveReason::TimeLimit),
        Finding::Clean { mut first_values, repeated } => {
            first_values.shared_sort();
            judgement.first_values = first_values;
            let repeated =
                repeated.map(|(key, value)| InconclusiveReason::RepeatedValue { key: key.into(), value: value.into() });
            judgement.inconclusive_reason = doubt.or(doubt_about_keys).or(repeated).or(missing_evidence);
        }
    }
    judgement
}

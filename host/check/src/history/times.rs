//! Puts the entries of a history in the order of their times, for example after the logs of several clients were
//! joined. An *entry* is the request of a process, or its answer.

use super::entry::{Entry, EntryType};
use raftbox_event::sorted::SharedSort as _;
use std::collections::BTreeMap;

/// The order in which the entries of a text were read.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Order {
    /// That of the text. No time contradicts it, or the entries have an `index` that rises.
    #[default]
    AsWritten,
    /// That of their times, which differs from the text from this line on.
    ByTime(u64),
    /// That of the text, although a time goes back in this line. Some entries have no time, or the times of one process
    /// go back.
    Doubtful(u64),
}

/// Sorts entries by their times if they are not in that order, and if their times can be trusted.
pub(super) fn sort_if_needed(entries: &mut Vec<Entry<'_>>) -> Order {
    let timed: Vec<&Entry<'_>> = entries.iter().filter(|entry| entry.time.is_some()).collect();
    let Some(&[_, out_of_order]) = timed.windows(2).find(|pair| pair[1].time < pair[0].time) else {
        return Order::AsWritten;
    };
    let line = out_of_order.line;
    if entries.is_sorted_by(|entry, next| entry.index.is_some() && entry.index < next.index) {
        return Order::AsWritten;
    }

    // Sorting must not change the order within a process.
    let mut last_times = BTreeMap::new();
    for entry in entries.iter() {
        let Some(time) = entry.time else { return Order::Doubtful(line) };
        if last_times.insert(&entry.process, time).is_some_and(|previous| previous > time) {
            return Order::Doubtful(line);
        }
    }

    sort_by_time(entries);
    Order::ByTime(line)
}

/// Sorts entries by their times. Operations that touch in time overlap, unless they belong to one process.
///
/// So entries with equal times are sorted by a rank, which is even for a request and odd for an answer:
///
/// ```text
/// all at one time              rank
/// process 1 invokes            0
/// process 0 gets an answer     1       it must precede the next request of its process
/// process 0 invokes            2
/// process 2 gets an answer     last    no request of its process follows
/// ```
pub(super) fn sort_by_time(entries: &mut Vec<Entry<'_>>) {
    // The rank of the last entry of each process at each time.
    let mut last_ranks = BTreeMap::new();
    let mut sort_keys = Vec::with_capacity(entries.len());
    for (index, entry) in entries.iter().enumerate() {
        let rank: &mut u64 = last_ranks.entry((entry.process.to_string(), entry.time)).or_default();
        let needs_even_rank = entry.kind == EntryType::Invoke;
        if rank.is_multiple_of(2) != needs_even_rank {
            *rank += 1;
        }
        sort_keys.push((entry.time, *rank, index));
    }

    for ((time, rank, _), entry) in sort_keys.iter_mut().zip(&*entries) {
        if entry.kind != EntryType::Invoke && last_ranks[&(entry.process.to_string(), *time)] == *rank {
            *rank = u64::MAX;
        }
    }
    sort_keys.shared_sort();

    let mut unsorted: Vec<_> = entries.drain(..).map(Some).collect();
    entries.extend(sort_keys.into_iter().filter_map(|(.., index)| unsorted[index].take()));
}

#[cfg(test)]
mod tests {
    use super::Order;
    use crate::history::edn::{parse, parse_by_time};
    use crate::history::linearizability::{Options, Verdict, check};
    use crate::history::transactions::Isolation;

    /// One client writes 1 and reads it at 50. Another one writes 2 from `start` to `end`, in the lines 5 and 6. `time`
    /// formats the field of a time. Returns whether that is linearizable, and the order that was used.
    fn joined(start: &str, end: &str, time: impl Fn(&str) -> String) -> (bool, Order) {
        let entries = [(1, "invoke", "write", 1, "10"), (1, "ok", "write", 1, "20"), (1, "invoke", "read", 1, "50")];
        let later = [(1, "ok", "read", 1, "55"), (0, "invoke", "write", 2, start), (0, "ok", "write", 2, end)];
        let line = |(process, kind, f, value, at)| {
            format!("{{\"process\":{process},\"type\":\"{kind}\",\"f\":\"{f}\",\"value\":{value},{}}}\n", time(at))
        };
        let recorded =
            parse_by_time(&entries.into_iter().chain(later).map(line).collect::<String>(), Isolation::default())
                .unwrap();
        (check(&recorded.history, Options::default()).verdict == Verdict::Linearizable, recorded.order())
    }

    #[test]
    fn joined_logs_are_judged_by_their_times() {
        let number = |at: &str| format!("\"time\":{at}");
        let date = |at: &str| format!("\"time\":\"2026-01-01T10:00:{at}Z\"");
        assert_eq!(joined("30", "49.5", number), (false, Order::ByTime(5)));
        assert_eq!(joined("30", "49.5", date), (false, Order::ByTime(5)));
        assert_eq!(joined("30", "50", number), (true, Order::ByTime(5)), "they touch, so they overlap");
        assert_eq!(joined("56", "57", number), (true, Order::AsWritten));
        assert_eq!(joined("40", "30", number), (true, Order::Doubtful(5)));
    }

    #[test]
    fn operations_of_porcupine_are_read_in_the_order_of_their_times() {
        // A row has the spellings of `Op` for a get and a put, the value that the get returns, and the verdict.
        for (get, put, read, is_linearizable) in
            [("\"read\"", "\"Write\"", 1, false), ("0", "1", 1, false), ("0", "1", 2, true)]
        {
            let text = format!(
                r#"[{{"ClientId":0,"Input":{{"Op":{get},"Key":"x"}},"Call":50,"Output":{{"Value":{read}}},"Return":60}},
                {{"ClientId":0,"Input":{{"Op":{put},"Key":"x","Value":1}},"Call":10,"Output":null,"Return":20}},
                {{"ClientId":0,"Input":{{"Op":{put},"Key":"x","Value":2}},"Call":30,"Output":{{}},"Return":40}}]"#
            );
            let recorded = parse(&text).unwrap();
            assert_eq!(check(&recorded.history, Options::default()).verdict == Verdict::Linearizable, is_linearizable);
            assert_eq!([1, 6].map(|place| recorded.line(place)), [Some(2), Some(1)]);
        }
        let wrong = parse(r#"{"Input":{"Op":0},"Call":5,"Return":4}"#).unwrap_err();
        assert!(wrong.what.contains("Return is not less"), "{wrong:?}");
    }
}

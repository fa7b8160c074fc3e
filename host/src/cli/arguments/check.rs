//! The arguments of `raftbox check`, which `commands/check.rs` runs.
//!
//! `clap` turns the doc comments of the fields into the text of `--help`.

use super::output_options::Format;
use super::values::parse_quantity;
use clap::ValueHint;
use raftbox_check::history::edn;
use raftbox_check::history::linearizability::Initial;
use raftbox_check::history::transactions::Isolation;
use raftbox_event::units::{Size, Span};
use std::path::PathBuf;

const EXAMPLES: &str = "\
Examples:
  raftbox check history.edn
      check a history that Jepsen recorded
  raftbox check jepsen.log
      check the same history from Jepsen's log
  raftbox check history.jsonl
      your own: {\"process\": 0, \"type\": \"invoke\", \"f\": \"read\", \"key\": \"x\"}
  raftbox check history.edn --initial 0
      every key had the value 0 before the first operation
  raftbox check history.edn --isolation snapshot-isolation
      transactions need not be strictly serializable
  raftbox check history.edn --svg why.svg
      draw the operations that no order explains
  raftbox check history.edn --timeout 30s
      stop after 30 seconds, and say how far the check came
  raftbox run chaos --history 1.edn
      write the history of a run
  raftbox check my.run
      check the history of a run file that holds its events

Formats: EDN (history.edn), JSON, JSON lines, history.txt, Porcupine's
operations, and the logs of Jepsen and Maelstrom; also compressed with gzip.

An entry has a process, a type (invoke, ok, fail or info), an f, a value, and a
key if there are several. f is read or get, write or put, cas, append, delete,
increment or add, or decrement. Sets have add and read, lists append and read,
queues enqueue, dequeue and drain, and locks acquire and release. A txn has
steps as its value: [[:r \"x\" 1] [:w \"y\" 2] [:append \"z\" 3]].

A dequeue may return any element: FIFO order is not checked. An operation
without a reply, or with info, may take effect at any later time, or never.
docs/uses/histories.md has the details and the limits.

Exit codes:
  0  every history is linearizable, or keeps its isolation level
  1  a history has a violation
  2  the input is invalid; the message says where, and how to fix it
  3  inconclusive: a history has nothing to check, damaged lines or an unknown
     operation, or the check needs more memory or time than allowed";

#[derive(clap::Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Args {
    /// Histories (EDN, JSON, logs or store folders of Jepsen and Maelstrom) or run files
    #[arg(required = true, value_name = "HISTORY", value_hint = ValueHint::FilePath)]
    pub(crate) histories: Vec<PathBuf>,
    /// Level that transactions must keep: strict-serializable, serializable or snapshot-isolation. Only the first also
    /// demands linearizability [default: that of a run file's cluster; otherwise strict-serializable]
    #[arg(long, value_name = "LEVEL")]
    pub(crate) isolation: Option<Isolation>,
    /// Check all keys of single operations at once; that is slower, and gives the same answer
    #[arg(long)]
    pub(crate) together: bool,
    /// Value of every register before the first operation, or nil if keys were absent [default: nil for histories of
    /// raftbox; otherwise unknown, and the first operation that sees a value determines it]
    #[arg(long, value_name = "VALUE", value_parser = parse_initial, allow_hyphen_values = true)]
    pub(crate) initial: Option<Initial>,
    /// Memory limit for each key; if it needs more, the result is inconclusive
    #[arg(long, default_value = "1GiB", value_name = "SIZE", value_parser = parse_quantity::<Size>)]
    pub(crate) memory: Size,
    /// Time limit for each history, such as 30s, and at most 24h; beyond it, the result is inconclusive. Reading the
    /// file and ordering sets and queues do not count
    #[arg(long, value_name = "DURATION", value_parser = parse_quantity::<Span>)]
    pub(crate) timeout: Option<Span>,
    /// Draw the first history that has a violation, as SVG
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    pub(crate) svg: Option<PathBuf>,
    /// Draw the first history that has a violation, as an HTML page with the explanation
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    pub(crate) html: Option<PathBuf>,
    /// Omit histories that pass
    #[arg(long, short)]
    pub(crate) quiet: bool,
    #[command(flatten)]
    pub(crate) format: Format,
}

fn parse_initial(text: &str) -> Result<Initial, String> {
    if text == "unknown" {
        return Ok(Initial::Unknown);
    }
    Ok(edn::value(text)?.map_or(Initial::Absent, Initial::Value))
}

//! Follows the value that decides a wrong answer: which servers got its bytes, and which files had them.
//!
//! ```text
//! value    "41" reached S1 once from the client, and S2 twice from another server, but not S3
//! files    S1 had it in /data/log, and lacked it at the restart at 1.944 s; S2 still had it in /data/snap
//! ```
//!
//! Both sentences cover the time up to the wrong answer. The packets are in the events, but the content of a write is
//! not, so the run is repeated once.
//!
//! Bytes can be encrypted, compressed or encoded. So the absence of a value counts only with a *control*: it shows
//! elsewhere in the same medium, or an earlier value does. Otherwise the sentence says that raftbox cannot see it.
//!
//! | file | contents |
//! |---|---|
//! | `search` | finds a value in bytes, where it is unmistakable |
//! | `arrivals` | the packets that have brought it to the servers |
//! | `copies` | the files that have held it |

mod arrivals;
mod copies;
mod search;

use arrivals::Arrivals;
use copies::Copies;
use raftbox_check::history::shown;
use raftbox_event::EventNumber;
use raftbox_explain::evidence::DecidingValue;
use raftbox_explain::failure::ValuePath;
use raftbox_sim::engine::{Abort, Engine};
use raftbox_sim::stacks::Events;
use raftbox_sim::world::World;
use raftbox_sim::world::turn::Turn;
use search::Search;

/// Returns the path of a value up to the event `end`.
///
/// `stored_form` returns the bytes that a client sends for a value of its history. The events repeat in `world`.
///
/// # Errors
/// If the engine failed.
pub fn follow<'a, E: Engine<Turn>>(
    value: &DecidingValue,
    stored_form: &dyn Fn(&[u8]) -> Vec<u8>,
    events: &dyn Fn() -> Events<'a>,
    end: EventNumber,
    mut world: World<E>,
) -> Result<ValuePath, Abort> {
    let search = Search::new(value, stored_form);
    let name = shown(&value.write.value);
    let arrivals = Arrivals::collect(events(), end).describe(&search, value);
    let copies = Copies::collect(&mut world, events(), end, &search)?.filter(Copies::has_writes);
    let mut disks = copies.as_ref().and_then(|copies| copies.describe(&search, value.servers));

    let network = match (arrivals, &disks) {
        (Some(arrivals), _) => {
            disks = disks.or(copies.map(|_| "raftbox cannot see it in the files".into()));
            format!("{name} {arrivals}")
        }
        (None, Some(_)) => format!("raftbox cannot see {name} in the network: {}", search.obstacles()),
        (None, None) => format!("raftbox cannot see {name}: {}", search.obstacles()),
    };
    Ok(ValuePath { network, disks })
}

//! Chooses the keys and the values for the requests of moves.
//!
//! A *move* is a sequence of faults and requests that leads a cluster of ordinary servers into one situation. Its
//! [`Request`]s are abstract, such as "write each key". Each becomes one or more *orders*: operations that raftbox's
//! built-in client sends to a chosen server. A request for a single key uses the *current key*. With two keys:
//!
//! ```text
//! request     orders (the letters are new values)
//! WriteAll    write key 0 = a, write key 1 = b
//! WriteNext   write key 1 = c                      key 1 is now the current one
//! Swap        compare-and-set key 1 from c to d
//! ```

use raftbox_event::{Access, LARGE_VALUES, NodeId, Order};
use raftbox_scenario::moves::Request;

/// The start of the values that moves write, and of the ids of their orders. It avoids the numbers of others. The
/// client's own values begin at 1, and the next client's at 1,000,000. An order from a scenario's step has the small id
/// of that step.
const FIRST_NUMBER: u32 = 900_000;

/// The last two values that were written to a key.
#[derive(Clone, Copy, Debug)]
struct Written {
    previous: u64,
    last: u64,
}

/// The keys and the values of all moves of a run. No value is written twice.
#[derive(Clone, Debug)]
pub struct Requests {
    /// The number of keys, or `None` if the client takes no orders.
    key_count: Option<u32>,
    current_key: u32,
    /// The last value that was sent for the current key.
    current_value: u64,
    /// Indexed by key.
    written_values: Vec<Written>,
    /// The value that the next `Swap` will write.
    swap_value: u64,
    /// The highest ordinary value that was handed out.
    last_value: u64,
    /// The highest value that was handed out from `LARGE_VALUES`. The client pads such a value to its maximum length.
    last_large_value: u64,
    next_id: u32,
}

impl Requests {
    /// Begins with the first key. `key_count` is `None` if the client takes no orders.
    #[must_use]
    pub fn new(key_count: Option<u32>) -> Self {
        let first_value = u64::from(FIRST_NUMBER);
        Self {
            key_count,
            current_key: 0,
            current_value: first_value,
            written_values: vec![Written { previous: first_value, last: first_value }; key_count.unwrap_or(0) as usize],
            swap_value: first_value + 1,
            last_value: first_value + 1,
            last_large_value: LARGE_VALUES.start,
            next_id: FIRST_NUMBER,
        }
    }

    /// Returns the orders for a request to a server.
    pub(super) fn orders(&mut self, request: Request, server: NodeId) -> Vec<Order> {
        // The client waits longer for these replies, and repeats a read that fails.
        let insists = matches!(request, Request::InsistOnAll | Request::Swap);
        let mut orders = Vec::new();
        for (key, access) in self.accesses(request) {
            orders.push(Order { id: self.next_id, server, key, access, insists });
            self.next_id += 1;
        }
        orders
    }

    /// Returns the operations of a request, each with its key.
    fn accesses(&mut self, request: Request) -> Vec<(u32, Access)> {
        let Some(key_count) = self.key_count else { return Vec::new() };

        let all_keys = 0..key_count;
        let access = match request {
            Request::ReadAll | Request::InsistOnAll => return all_keys.map(|key| (key, Access::Read)).collect(),
            Request::WriteAll => return all_keys.map(|key| (key, self.write(key))).collect(),
            Request::WriteAllLarge => return all_keys.map(|key| (key, self.write_large(key))).collect(),
            Request::DeleteAll => return all_keys.map(|key| (key, Access::Delete)).collect(),
            Request::SwapAll => return all_keys.map(|key| (key, self.test_swap(key))).collect(),
            Request::WriteNext => {
                self.current_key = (self.current_key + 1) % key_count;
                self.write(self.current_key)
            }
            Request::Delete => Access::Delete,
            // It expects the value that the next `Swap` will write. So it fails now, but succeeds if a server applies
            // it again after that `Swap`.
            Request::EarlySwap => Access::Cas(self.swap_value, self.new_value()),
            Request::Swap => {
                let access = Access::Cas(self.current_value, self.swap_value);
                self.current_value = self.swap_value;
                self.swap_value = self.new_value();
                access
            }
        };
        vec![(self.current_key, access)]
    }

    fn write(&mut self, key: u32) -> Access {
        let value = self.new_value();
        self.write_value(key, value)
    }

    fn write_large(&mut self, key: u32) -> Access {
        self.last_large_value += 1;
        self.write_value(key, self.last_large_value)
    }

    fn write_value(&mut self, key: u32, value: u64) -> Access {
        if key == self.current_key {
            self.current_value = value;
        }
        let written = &mut self.written_values[key as usize];
        *written = Written { previous: written.last, last: value };
        Access::Write(value)
    }

    /// Returns a compare-and-set that should succeed on the current key, and fail on any other.
    fn test_swap(&mut self, key: u32) -> Access {
        let Written { previous, last } = self.written_values[key as usize];
        let expected = if key == self.current_key { last } else { previous };
        Access::Cas(expected, self.new_value())
    }

    fn new_value(&mut self) -> u64 {
        self.last_value += 1;
        self.last_value
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_pair_of_swaps_leaves_another_value_if_it_is_applied_twice() {
        let mut requests = Requests::new(Some(3));
        let [first, early, swap] = [Request::WriteNext, Request::EarlySwap, Request::Swap]
            .map(|request| requests.orders(request, 1)[0].access);
        let apply = |value, access: &Access| match *access {
            Access::Write(new) => new,
            Access::Cas(old, new) if old == value => new,
            _ => value,
        };

        let once = [first, early, swap].iter().fold(0, apply);
        let twice = [early, swap].iter().fold(once, apply);
        // `early` leads from `once` to `twice`, and `swap` from the first written value to `once`.
        assert_eq!((Access::Cas(once, twice), Access::Cas(apply(0, &first), once)), (early, swap));
    }

    #[test]
    fn a_test_expects_the_last_value_of_one_key_and_the_overwritten_ones_of_the_others() {
        let mut requests = Requests::new(Some(2));
        let [old, new, swaps] = [Request::WriteAll, Request::WriteAll, Request::SwapAll].map(|request| {
            Vec::from_iter(requests.orders(request, 1).iter().map(|order| match order.access {
                Access::Write(value) | Access::Cas(value, _) => value,
                _ => unreachable!(),
            }))
        });
        assert_eq!(swaps, [new[0], old[1]]);
    }

    #[test]
    fn another_client_gets_no_orders() {
        assert_eq!(Requests::new(None).orders(Request::WriteNext, 1), []);
    }
}

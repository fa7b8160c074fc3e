//! The [added keys](crate::AddedKeys) of programs: their disks, their date and the built-in client.

use crate::added::is_default;
use crate::mistake::unknown;
use crate::{AddedKeys, Scenario, Setting};
use raftbox_event::units::{Size, Span};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Defines tables whose keys are all optional.
macro_rules! tables {
    ($($(#[$about:meta])* $name:ident { $($(#[$key_about:meta])* $key:ident: $type:ty,)* })*) => {$(
        $(#[$about])*
        #[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
        #[serde(default, deny_unknown_fields)]
        #[non_exhaustive]
        pub struct $name {
            $($(#[$key_about])* #[serde(skip_serializing_if = "is_default")] pub $key: $type,)*
        }

        impl $name {
            pub(crate) const KEYS: &[&str] = &[$(stringify!($key)),*];

            /// Returns the keys that are set.
            fn given(&self) -> impl Iterator<Item = &'static str> {
                [$((stringify!($key), is_default(&self.$key))),*].into_iter().filter(|(_, is)| !is).map(|(key, _)| key)
            }
        }
    )*};
}

tables! {
    /// The added keys of `[disk]`.
    AddedDisk {
        /// When a name is durable: `ext4` or `posix`. By default, even seeds have the first and odd seeds the second.
        names: Option<String>,
        /// The most bytes of the files that a machine writes to.
        size: Option<Size>,
        /// Whether a sync does not save the data of a failed one even after a restart of the program, as on ext4.
        stale_cache: bool,
        /// The files in which `rot` changes a byte, such as `*.blk`.
        rot: Vec<String>,
    }
    /// The added keys of `[clock]`.
    AddedClock {
        /// The day on which the run starts, such as `2027-03-01`.
        date: Option<String>,
    }
    /// The added keys of `[client]`, for the built-in client.
    AddedClient {
        /// Headers of each HTTP request.
        headers: BTreeMap<String, String>,
        /// The path of the value in the JSON that answers a read, such as `node.value`.
        answer: Option<String>,
        /// Statuses and texts that mean that a compare-and-set found another value.
        mismatch: Vec<Setting>,
        /// Statuses and texts that mean that an operation had no effect.
        rejected: Vec<Setting>,
        /// Statuses and texts that mean that an operation may have an effect.
        unknown: Vec<Setting>,
        /// The most bytes that follow the number in a value.
        padding: Option<Size>,
        /// The kind of data: `register`, `set`, `log`, `queue`, `lock`, or `none`.
        workload: Option<String>,
        /// The request that releases a lock.
        release: Option<String>,
        /// The request with which each server tells its own state.
        state: Option<String>,
        /// Requests that administer the cluster during the faults.
        admin: Vec<Admin>,
    }
}

/// A request that the built-in client sends now and then, to one server after the other until one accepts it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Admin {
    /// The request. `{node}` becomes the number of a random server, and `{revision}` a recent revision of etcd.
    pub request: String,
    /// The mean time between two of them.
    pub every: Span,
}

const WORKLOADS: [&str; 6] = ["register", "set", "log", "queue", "lock", "none"];

const NAMES: [&str; 2] = ["ext4", "posix"];
/// The size of a disk, unless the scenario has one.
const DISK: Size = Size(4 << 30);
/// The year on whose first day a run starts, unless the scenario has a date.
const YEAR: i64 = 2026;

/// Returns the days from the start of [`YEAR`] to a date.
fn days(date: &str) -> Option<i64> {
    let parts: Option<Vec<i64>> = date.split('-').map(|part| part.parse().ok()).collect();
    let [year @ 1970..2200, month @ 1..=12, day] = parts?[..] else { return None };
    let is_leap = |year: i64| year % 4 == 0 && year != 2100;
    let length = |month| match month {
        2 => 28 + i64::from(is_leap(year)),
        4 | 6 | 9 | 11 => 30,
        _ => 31,
    };
    let since_1970 = |year: i64| (1970..year).map(|year| 365 + i64::from(is_leap(year))).sum::<i64>();
    let days = since_1970(year) - since_1970(YEAR) + (1..month).map(length).sum::<i64>() + day - 1;
    (1..=length(month)).contains(&day).then_some(days)
}

impl Scenario {
    /// Whether a run starts before the end of a day, such as `2027-03-01`.
    #[doc(hidden)]
    #[must_use]
    pub fn starts_before(&self, day: &str) -> bool {
        days(day).is_some_and(|day| self.added().clock.date.as_deref().and_then(days).unwrap_or(0) <= day)
    }

    /// Returns the settings of each machine's disk and date, as lines for its boot.
    pub(crate) fn machine_settings(&self, seed: u64) -> String {
        let AddedKeys { disk, clock, .. } = self.added();
        let names = disk.names.as_deref().unwrap_or(NAMES[usize::from(seed % 2 == 1)]);
        let later = clock.date.as_deref().and_then(days).unwrap_or(0) * 86_400;
        let (size, stale) = (disk.size.unwrap_or(DISK).0, disk.stale_cache);
        format!("names={names}\ndisk={size}\nstale={stale}\nlater={later}\n")
    }

    pub(crate) fn check_added_to_programs(&self, added: &AddedKeys) -> Result<(), (String, String)> {
        let no = |key: &str, what: String| Err((key.to_owned(), what));
        let AddedKeys { disk, clock, client, .. } = added;
        let mut of_machines = disk.given().map(|key| ("disk", key)).chain(clock.given().map(|key| ("clock", key)));
        if let Some((table, key)) = of_machines.next().filter(|_| !self.has_programs()) {
            return no(&format!("{table}.{key}"), format!("only programs have `{key}`"));
        }
        if let Some(names) = disk.names.as_deref().filter(|names| !NAMES.contains(names)) {
            return no("disk.names", unknown("rule for names", names, &NAMES));
        }
        if let Some(size) = disk.size.filter(|size| !(1 << 20..=16 << 30).contains(&size.0)) {
            return no("disk.size", format!("size is {size}; expected at least 1MiB and at most 16GiB"));
        }
        if let Some(date) = clock.date.as_deref().filter(|date| days(date).is_none()) {
            return no(
                "clock.date",
                format!("date is {date:?}; expected a day from 1970 to 2199, such as \"2027-03-01\""),
            );
        }
        let speaks = |protocol: &str| self.programs().any(|(_, program)| program.protocol.as_deref() == Some(protocol));
        for key in client.given() {
            let protocols: &[&str] = match key {
                "answer" => &["http"],
                "headers" => &["http", "etcd"],
                "padding" | "state" | "admin" | "workload" => &["http", "redis", "etcd"],
                _ => &["http", "redis"],
            };
            if !protocols.iter().any(|protocol| speaks(protocol)) {
                return no(
                    &format!("client.{key}"),
                    format!("only a client for {} has `{key}`", protocols.join(" or ")),
                );
            }
        }
        self.check_workload(client)?;
        let is_name = |name: &str| !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_graphic() && byte != b':');
        if let Some((name, value)) =
            client.headers.iter().find(|(name, value)| !is_name(name) || value.contains(['\r', '\n']))
        {
            return no("client.headers", format!("{name:?} = {value:?} is no header; expected a word and one line"));
        }
        match client.padding.filter(|padding| padding.0 > 256 << 10) {
            Some(padding) => no("client.padding", format!("padding is {padding}; expected at most 256KiB")),
            None => Ok(()),
        }
    }

    fn check_workload(&self, client: &AddedClient) -> Result<(), (String, String)> {
        let no = |key: &str, what: String| Err((format!("client.{key}"), what));
        let Some((_, own)) = self.programs().find(|(_, program)| program.protocol.is_some()) else { return Ok(()) };
        let (workload, protocol) = (client.workload.as_deref().unwrap_or(WORKLOADS[0]), own.protocol.as_deref());
        let has_requests =
            own.write.is_some() && if workload == "lock" { client.release.is_some() } else { own.read.is_some() };
        match workload {
            _ if !WORKLOADS.contains(&workload) => return no("workload", unknown("workload", workload, &WORKLOADS)),
            _ if client.release.is_some() && workload != "lock" => {
                return no("release", "only a lock has `release`".into());
            }
            "register" | "none" => {}
            _ if protocol == Some("etcd") => return no("workload", "the client for etcd uses registers".into()),
            _ if own.cas.is_some() => return no("cas", "only registers have `cas`".into()),
            _ if has_requests => {}
            "lock" => {
                return no("workload", "a lock needs the requests `write`, which acquires it, and `release`".into());
            }
            _ => {
                return no(
                    "workload",
                    format!("a {workload} needs the requests `write`, which adds {{value}}, and `read`"),
                );
            }
        }
        if let Some(Admin { every, .. }) = client.admin.iter().find(|admin| admin.every < Span(10_000)) {
            return no("admin", format!("every is {every}; expected at least 10ms"));
        }
        let admin = client.admin.iter().map(|admin| ("admin", &admin.request));
        let others =
            client.state.iter().map(|state| ("state", state)).chain(client.release.iter().map(|one| ("release", one)));
        let is_wrong = |request: &str| match protocol {
            Some("redis") => request.trim().is_empty(),
            _ => !request.split_whitespace().nth(1).is_some_and(|path| path.starts_with('/')),
        };
        match admin.chain(others).find(|(_, request)| is_wrong(request)) {
            Some((key, request)) => {
                no(key, format!("{request:?} is no request; expected for example \"POST /compact\""))
            }
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::days;

    #[test]
    fn a_date_is_counted_from_2026() {
        let dates = ["2026-01-01", "2025-12-31", "2028-03-01", "2101-01-01", "2027-02-29", "today"];
        assert_eq!(dates.map(days), [Some(0), Some(-1), Some(790), Some(27_393), None, None]);
    }
}

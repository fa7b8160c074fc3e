//! Defines two enums of injected faults, with their binary form and their descriptions.
//!
//! A [`DiskFault`] hits a disk between two calls into its node. A [`Decision`] is a fault during such a call, a *turn*.
//! The macro `kinds!` generates each enum from rows that have a tag, a name and fields:
//!
//! ```text
//! row      2 Swapped { with: NodeId, }
//! value    DiskFault::Swapped { with: 3 }
//! stored   the numbers 2, 3
//! ```
//!
//! Saved runs hold the tags. So a new kind gets a new tag, and no row changes.

use super::{FileName, NodeId};

/// A field, as the number that is stored.
trait Field: Sized {
    fn to_number(self) -> u64;
    fn from_number(number: u64) -> Option<Self>;
}

macro_rules! unsigned {
    ($($type:ty),*) => {
        $(impl Field for $type {
            fn to_number(self) -> u64 {
                self.into()
            }

            fn from_number(number: u64) -> Option<Self> {
                Self::try_from(number).ok()
            }
        })*
    };
}

unsigned!(u8, u32, u64);

impl Field for bool {
    fn to_number(self) -> u64 {
        self.into()
    }

    fn from_number(number: u64) -> Option<Self> {
        (number < 2).then_some(number == 1)
    }
}

impl Field for i32 {
    fn to_number(self) -> u64 {
        super::codec::zigzag(self.into())
    }

    fn from_number(number: u64) -> Option<Self> {
        Self::try_from(super::codec::unzigzag(number)).ok()
    }
}

/// Makes an enum of kinds, and stores and reads them by their numbers.
macro_rules! kinds {
    (
        $(#[$doc:meta])*
        $name:ident
        $(
            $(#[$kind_doc:meta])*
            $tag:literal $kind:ident $({ $($(#[$field_doc:meta])* $field:ident: $type:ty,)* })?
        )*
    ) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum $name {
            $($(#[$kind_doc])* $kind $({ $($(#[$field_doc])* $field: $type,)* })?,)*
        }

        impl $name {
            /// Passes the number of the kind, and then its fields.
            pub(super) fn write(self, mut number: impl FnMut(u64)) {
                match self {
                    $(Self::$kind $({ $($field,)* })? => {
                        number($tag);
                        $($(number($field.to_number());)*)?
                    })*
                }
            }

            /// Reads the numbers that [`write`](Self::write) passed.
            pub(super) fn read(
                mut number: impl FnMut() -> Result<u64, &'static str>,
            ) -> Result<Self, &'static str> {
                Ok(match number()? {
                    $($tag => Self::$kind $({
                        $($field: Field::from_number(number()?).ok_or("a number in it is too large")?,)*
                    })?,)*
                    _ => return Err("it is a fault of an unknown kind"),
                })
            }
        }
    };
}

kinds! {
    /// A fault of a disk, outside of any turn.
    DiskFault
    /// A durable byte changes.
    0 Rot {
        /// The file.
        file: u32,
        /// The offset in the file.
        offset: u64,
        /// The byte is combined with this one, by exclusive or.
        xor: u8,
    }
    /// All data is lost. The node is down.
    1 Wiped
    /// Two nodes get each other's disks. Both are down.
    2 Swapped {
        /// The other node.
        with: NodeId,
    }
    /// The disk reports syncs as done and keeps nothing; or it stops doing that, and the next sync keeps everything.
    3 Lies {
        /// Whether it begins or stops.
        lies: bool,
    }
    /// Its data is copied, without the writes that are not synced. The disk stays as it is.
    4 BackedUp
    /// The last copy of a node's disk replaces all its data. The node is down.
    5 Restored {
        /// The node whose disk was copied.
        from: NodeId,
    }
}

kinds! {
    /// A fault within a turn of a node.
    Decision
    /// The node crashes right after one of its effects, such as a write. The event has the number of that effect.
    0 Crash
    /// A *fault point* fires: a place where the node's code asks whether to take a rare path.
    1 Chance {
        /// The name of the point.
        site: u32,
    }
    /// A disk operation fails and does nothing. The event has the number of that operation within the turn.
    2 Failed {
        /// The status that the node gets, below 0.
        status: i32,
    }
    /// A write goes to a wrong offset. The event has the number of that disk operation within the turn.
    3 Misdirected {
        /// The offset in the file.
        to: u64,
    }
}

impl DiskFault {
    /// Whether it damages nothing.
    #[must_use]
    pub fn mends(self) -> bool {
        matches!(self, Self::Lies { lies: false } | Self::BackedUp)
    }

    /// What happens to the disk, to follow "S1's disk".
    #[must_use]
    pub fn words(self) -> String {
        self.describe(&FileName::numbered)
    }

    /// Like `words`, but `name` turns the number of a file into its name.
    pub fn describe(self, name: &dyn Fn(u32) -> String) -> String {
        match self.consequence() {
            Some(consequence) => self.action(name) + ": " + consequence,
            None => self.action(name),
        }
    }

    /// The second part of those words, after the colon; `None` if the first part says all.
    #[must_use]
    pub fn consequence(self) -> Option<&'static str> {
        match self {
            Self::Wiped => Some("all its data is lost"),
            Self::Lies { lies: true } => Some("it reports syncs as done, and saves nothing"),
            Self::Lies { lies: false } => Some("the next sync saves all earlier writes"),
            Self::Rot { .. } | Self::Swapped { .. } | Self::BackedUp | Self::Restored { .. } => None,
        }
    }

    /// Returns the first part of `words`, without the consequence. `name` turns the number of a file into its name.
    pub fn action(self, name: &dyn Fn(u32) -> String) -> String {
        match self {
            Self::Rot { file, offset, .. } => format!("corrupts byte {offset} of {}", name(file)),
            Self::Wiped => "is wiped".into(),
            Self::Swapped { with } => format!("is swapped with that of S{with}"),
            Self::BackedUp => "is backed up".into(),
            Self::Restored { from } => format!("is replaced by the backup of S{from}"),
            Self::Lies { lies: true } => "lies".into(),
            Self::Lies { lies: false } => "no longer lies".into(),
        }
    }
}

impl Decision {
    /// What happens to the node, to follow its name.
    #[must_use]
    pub fn words(self) -> String {
        match self {
            Self::Crash => "crashes during a turn".into(),
            Self::Chance { site } => format!("fires fault point {site}"),
            Self::Failed { status: raftbox_abi::boundary::status::FULL } => "finds its disk full".into(),
            Self::Failed { status } => format!("learns that a disk write failed (status {status})"),
            Self::Misdirected { to } => format!("does not notice that its write went to offset {to} instead"),
        }
    }
}

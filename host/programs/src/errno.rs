//! The error codes of WASI preview 1 that the host returns.

/// An error code of WASI preview 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u32)]
pub(crate) enum Errno {
    Access = 2,
    AddressInUse = 3,
    AddressNotAvailable = 4,
    Again = 6,
    BadDescriptor = 8,
    Busy = 10,
    NoChild = 12,
    Refused = 14,
    Reset = 15,
    NoDestination = 17,
    Exists = 20,
    Fault = 21,
    Unreachable = 23,
    IllegalBytes = 25,
    Invalid = 28,
    Io = 29,
    IsFolder = 31,
    TooManyLinks = 32,
    MessageSize = 35,
    NameTooLong = 37,
    NoEntry = 44,
    NoSpace = 51,
    NotSupported = 52,
    NotConnected = 53,
    NotFolder = 54,
    NotEmpty = 55,
    NotPermitted = 63,
    BrokenPipe = 64,
    IllegalSeek = 70,
    NoProcess = 71,
    TimedOut = 73,
}

/// The reason why a call does not return normally.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Stop {
    /// The call returns this error code.
    Failed(Errno),
    /// The program ends with this exit code.
    Exit(u32),
    /// The host ends the program.
    Ended(crate::Ending),
}

impl From<Errno> for Stop {
    fn from(errno: Errno) -> Self {
        Self::Failed(errno)
    }
}

/// The result of a call.
pub(crate) type Answer<T = ()> = Result<T, Stop>;

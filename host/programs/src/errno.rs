//! The error codes of WASI preview 1 that the host returns.

/// An error code of WASI preview 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u32)]
pub(crate) enum Errno {
    Access = 2,
    AddressInUse = 3,
    AddressNotAvailable = 4,
    WrongFamily = 5,
    Again = 6,
    Already = 7,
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
    InProgress = 26,
    Interrupted = 27,
    Invalid = 28,
    Io = 29,
    IsConnected = 30,
    IsFolder = 31,
    TooManyLinks = 32,
    MessageSize = 35,
    NameTooLong = 37,
    NetworkUnreachable = 40,
    NoDevice = 43,
    NoEntry = 44,
    NoOption = 50,
    NoSpace = 51,
    NotSupported = 52,
    NotConnected = 53,
    NotFolder = 54,
    NotEmpty = 55,
    NotSocket = 57,
    WrongOperation = 58,
    NoAddress = 60,
    NotPermitted = 63,
    BrokenPipe = 64,
    NoProtocol = 66,
    WrongType = 67,
    IllegalSeek = 70,
    NoProcess = 71,
    TimedOut = 73,
}

impl Errno {
    /// Returns the number that Linux has for it.
    pub(crate) fn of_linux(self) -> u32 {
        match self {
            Self::NotPermitted => 1,
            Self::NoEntry => 2,
            Self::NoProcess => 3,
            Self::Interrupted => 4,
            Self::Io => 5,
            Self::NoAddress => 6,
            Self::BadDescriptor => 9,
            Self::NoChild => 10,
            Self::Again => 11,
            Self::Access => 13,
            Self::Fault => 14,
            Self::Busy => 16,
            Self::Exists => 17,
            Self::NoDevice => 19,
            Self::NotFolder => 20,
            Self::IsFolder => 21,
            Self::Invalid => 22,
            Self::NoSpace => 28,
            Self::IllegalSeek => 29,
            Self::BrokenPipe => 32,
            Self::NameTooLong => 36,
            Self::NotSupported => 38,
            Self::NotEmpty => 39,
            Self::TooManyLinks => 40,
            Self::IllegalBytes => 84,
            Self::NotSocket => 88,
            Self::NoDestination => 89,
            Self::MessageSize => 90,
            Self::WrongType => 91,
            Self::NoOption => 92,
            Self::NoProtocol => 93,
            Self::WrongOperation => 95,
            Self::WrongFamily => 97,
            Self::AddressInUse => 98,
            Self::AddressNotAvailable => 99,
            Self::NetworkUnreachable => 101,
            Self::Reset => 104,
            Self::IsConnected => 106,
            Self::NotConnected => 107,
            Self::TimedOut => 110,
            Self::Refused => 111,
            Self::Unreachable => 113,
            Self::Already => 114,
            Self::InProgress => 115,
        }
    }
}

/// The reason why a call does not return normally.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Stop {
    /// The call returns this error code.
    Failed(Errno),
    /// The program ends with this exit code.
    Exit(u32),
    /// The host ends the program.
    Ended(crate::ending::Ending),
}

impl From<Errno> for Stop {
    fn from(errno: Errno) -> Self {
        Self::Failed(errno)
    }
}

/// The result of a call.
pub(crate) type Answer<T = ()> = Result<T, Stop>;

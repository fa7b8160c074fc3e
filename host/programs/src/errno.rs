//! The error codes of system calls, and the result type of those calls.
//!
//! WASI and Linux number their errors differently, and a program can ask for either. The names here are spelled out:
//! `NoEntry` is `ENOENT`, and `Again` is `EAGAIN`.

/// Defines [`Errno`] from the number of each error in WASI and in Linux.
macro_rules! errors {
    ($($name:ident: wasi $wasi:literal, linux $linux:literal;)*) => {
        /// An error code of WASI preview 1.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        #[repr(u32)]
        pub enum Errno {
            $(
                #[doc = concat!("The error with the number ", $linux, " on Linux.")]
                $name = $wasi,
            )*
        }

        impl Errno {
            /// Returns the number that Linux has for it.
            pub(crate) fn linux_number(self) -> u32 {
                match self {
                    $(Self::$name => $linux,)*
                }
            }
        }
    };
}

errors! {
    Access: wasi 2, linux 13;
    AddressInUse: wasi 3, linux 98;
    AddressNotAvailable: wasi 4, linux 99;
    WrongFamily: wasi 5, linux 97;
    Again: wasi 6, linux 11;
    Already: wasi 7, linux 114;
    BadDescriptor: wasi 8, linux 9;
    Busy: wasi 10, linux 16;
    NoChild: wasi 12, linux 10;
    Refused: wasi 14, linux 111;
    Reset: wasi 15, linux 104;
    NoDestination: wasi 17, linux 89;
    Exists: wasi 20, linux 17;
    Fault: wasi 21, linux 14;
    Unreachable: wasi 23, linux 113;
    IllegalBytes: wasi 25, linux 84;
    InProgress: wasi 26, linux 115;
    Interrupted: wasi 27, linux 4;
    Invalid: wasi 28, linux 22;
    Io: wasi 29, linux 5;
    IsConnected: wasi 30, linux 106;
    IsFolder: wasi 31, linux 21;
    TooManyLinks: wasi 32, linux 40;
    TooManyFiles: wasi 33, linux 24;
    MessageSize: wasi 35, linux 90;
    NameTooLong: wasi 37, linux 36;
    NetworkUnreachable: wasi 40, linux 101;
    NoDevice: wasi 43, linux 19;
    NoEntry: wasi 44, linux 2;
    NoOption: wasi 50, linux 92;
    NoSpace: wasi 51, linux 28;
    NotSupported: wasi 52, linux 38;
    NotConnected: wasi 53, linux 107;
    NotFolder: wasi 54, linux 20;
    NotEmpty: wasi 55, linux 39;
    NotSocket: wasi 57, linux 88;
    WrongOperation: wasi 58, linux 95;
    NoAddress: wasi 60, linux 6;
    NotPermitted: wasi 63, linux 1;
    BrokenPipe: wasi 64, linux 32;
    NoProtocol: wasi 66, linux 93;
    WrongType: wasi 67, linux 91;
    IllegalSeek: wasi 70, linux 29;
    NoProcess: wasi 71, linux 3;
    TimedOut: wasi 73, linux 110;
}

/// The reason why a call does not return normally.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SyscallError {
    /// The call returns this error code.
    Failed(Errno),
    /// The program ends with this exit code.
    Exit(u32),
    /// The host ends the program.
    Ended(crate::ending::Ending),
}

impl From<Errno> for SyscallError {
    fn from(errno: Errno) -> Self {
        Self::Failed(errno)
    }
}

/// The result of a call.
pub type SyscallResult<T = ()> = Result<T, SyscallError>;

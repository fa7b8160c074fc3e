//! The crate `libc` with the signals that WASI lacks, for signal-hook and its registry. The numbers are Linux's.
//!
//! The host sends only SIGTERM, and a thread calls its handler. `raise` works for each signal. The registry has the edition 2015.

extern crate libc as wasi_libc;

pub use self::wasi_libc::*;
use std::sync::{Mutex, Once};

macro_rules! numbers {
    ($($name:ident = $value:literal)*) => {$(pub const $name: c_int = $value;)*};
}

numbers!(
    SIGHUP = 1 SIGINT = 2 SIGQUIT = 3 SIGILL = 4 SIGTRAP = 5 SIGABRT = 6 SIGBUS = 7 SIGFPE = 8 SIGKILL = 9 SIGUSR1 = 10
    SIGSEGV = 11 SIGUSR2 = 12 SIGPIPE = 13 SIGALRM = 14 SIGTERM = 15 SIGCHLD = 17 SIGCONT = 18 SIGSTOP = 19 SIGTSTP = 20
    SIGTTIN = 21 SIGTTOU = 22 SIGURG = 23 SIGXCPU = 24 SIGXFSZ = 25 SIGVTALRM = 26 SIGPROF = 27 SIGWINCH = 28 SIGIO = 29
    SIGSYS = 31 SA_SIGINFO = 4 SA_RESTART = 0x1000_0000 SIG_UNBLOCK = 1 MSG_DONTWAIT = 0x40
);

pub const SIG_DFL: usize = 0;
pub const SIG_IGN: usize = 1;
const LAST_SIGNAL: c_int = 64;

#[derive(Clone, Copy)]
pub struct sigaction {
    pub sa_sigaction: usize,
    pub sa_flags: c_int,
}

#[derive(Clone, Copy, Debug)]
pub struct siginfo_t {
    pub si_signo: c_int,
    pub si_errno: c_int,
    pub si_code: c_int,
}

/// The action of each signal. All handlers come from the registry, which sets `SA_SIGINFO`.
static ACTIONS: Mutex<[sigaction; LAST_SIGNAL as usize + 1]> =
    Mutex::new([sigaction { sa_sigaction: SIG_DFL, sa_flags: 0 }; LAST_SIGNAL as usize + 1]);

unsafe extern "C" {
    fn raftbox_handle_sigterm(handle: extern "C" fn());
    fn __errno_location() -> *mut c_int;
}

extern "C" fn handle_sigterm() {
    unsafe { raise(SIGTERM) };
}

unsafe fn fail(error: c_int) -> c_int {
    *__errno_location() = error;
    -1
}

pub unsafe fn sigaction(signal: c_int, new: *const sigaction, old: *mut sigaction) -> c_int {
    let is_fixed = signal == SIGKILL || signal == SIGSTOP;
    if signal < 1 || signal > LAST_SIGNAL || is_fixed && !new.is_null() {
        return fail(EINVAL);
    }

    let mut actions = ACTIONS.lock().unwrap();
    if let Some(old) = old.as_mut() {
        *old = actions[signal as usize];
    }
    if let Some(new) = new.as_ref() {
        actions[signal as usize] = *new;
    }
    drop(actions);

    if signal == SIGTERM && !new.is_null() {
        static LISTENER: Once = Once::new();
        LISTENER.call_once(|| raftbox_handle_sigterm(handle_sigterm));
    }
    0
}

/// Calls the handler of a signal in this thread. A signal that ends the process gives it the exit code that a shell shows.
pub unsafe fn raise(signal: c_int) -> c_int {
    if signal < 0 || signal > LAST_SIGNAL {
        return fail(EINVAL);
    }

    let handler = ACTIONS.lock().unwrap()[signal as usize].sa_sigaction;
    match (handler, signal) {
        // Rust ignores SIGPIPE on Linux.
        (SIG_IGN, _) | (SIG_DFL, 0 | SIGCHLD | SIGCONT | SIGPIPE | SIGURG | SIGWINCH) => 0,
        (SIG_DFL, SIGSTOP | SIGTSTP | SIGTTIN | SIGTTOU) => fail(ENOTSUP),
        (SIG_DFL, _) => _exit(128 + signal),
        _ => {
            let handler: extern "C" fn(c_int, *mut siginfo_t, *mut c_void) = ::std::mem::transmute(handler);
            handler(signal, &mut siginfo_t { si_signo: signal, si_errno: 0, si_code: 0 }, ::std::ptr::null_mut());
            0
        }
    }
}

// signal-hook uses sets only to unblock a signal, and nothing can block one.

pub unsafe fn sigemptyset(_set: *mut sigset_t) -> c_int {
    0
}

pub unsafe fn sigaddset(_set: *mut sigset_t, _signal: c_int) -> c_int {
    0
}

pub unsafe fn sigprocmask(_how: c_int, _set: *const sigset_t, _old: *mut sigset_t) -> c_int {
    0
}

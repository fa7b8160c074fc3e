//! Unix sockets. The host has them behind the system calls of Linux, which never block. `sockets.rs` does the waiting.

use crate::Answer;

pub(crate) const AF_UNIX: i32 = 3;
/// The same family on Linux.
const FAMILY: u8 = 1;
const NONBLOCK: usize = 0o4000;
const ENOENT: i32 = 44;
const UMASK: u32 = 0o022;
/// The size of `sockaddr_un`.
const NAME_BYTES: usize = 110;

/// The numbers of `linux/arm64`.
#[derive(Clone, Copy)]
pub(crate) enum Call {
    Socket = 198,
    Pair = 199,
    Bind = 200,
    Listen = 201,
    Connect = 203,
    OwnName = 204,
    PeerName = 205,
    Send = 206,
    Receive = 207,
    GetOption = 209,
    Shutdown = 210,
    Accept = 242,
}

#[link(wasm_import_module = "raftbox")]
unsafe extern "C" {
    /// Paths are relative to `folder`.
    fn socket_call(number: u32, arguments: &[u64; 6], folder: *const u8, len: usize, umask: u32) -> i32;
}

unsafe fn call_in(folder: &[u8], number: Call, given: &[usize]) -> Answer {
    let arguments = std::array::from_fn(|place| given.get(place).map_or(0, |one| *one as u64));
    crate::sockets::of_host(socket_call(number as u32, &arguments, folder.as_ptr(), folder.len(), UMASK))
}

pub(crate) unsafe fn call(number: Call, given: &[usize]) -> Answer {
    call_in(&[], number, given)
}

/// Creates a socket, or two connected ones in `ends`.
pub(crate) unsafe fn open(number: Call, is_datagram: bool, ends: *mut i32) -> Answer {
    call(number, &[FAMILY.into(), NONBLOCK | if is_datagram { 2 } else { 1 }, 0, ends as usize])
}

/// Makes a call whose last arguments are an address.
pub(crate) unsafe fn to(number: Call, first: &[usize], name: *const u8, len: usize) -> Answer {
    let mut name = std::slice::from_raw_parts(name, len).to_vec();
    name.iter_mut().take(1).for_each(|family| *family = FAMILY);
    let is_relative = name.get(2).is_some_and(|first| ![0, b'/'].contains(first));
    let folder = if is_relative { std::env::current_dir().map_err(|_| ENOENT)? } else { Default::default() };
    call_in(folder.as_os_str().as_encoded_bytes(), number, &[first, &[name.as_ptr() as usize, len]].concat())
}

/// Makes a call that writes an address, unless `out` is null.
pub(crate) unsafe fn from(number: Call, first: &[usize], out: *mut u8, len: *mut usize) -> Answer {
    let (mut name, mut size) = ([0_u8; NAME_BYTES], NAME_BYTES);
    // The last one is the flags of `accept4`.
    let result = call(number, &[first, &[name.as_mut_ptr() as usize, &raw mut size as usize, NONBLOCK]].concat())?;
    if !out.is_null() {
        name[0] = AF_UNIX as u8;
        out.copy_from(name.as_ptr(), size.min(NAME_BYTES).min(len.replace(size)));
    }
    Ok(result)
}

/// Whether the peer has reset the connection. That is the only error that a socket can keep.
pub(crate) unsafe fn take_reset(fd: i32) -> Answer<bool> {
    const SO_ERROR: [usize; 2] = [1, 4];
    let (mut error, mut len) = (0_u32, 4_u32);
    call(Call::GetOption, &[fd as usize, SO_ERROR[0], SO_ERROR[1], &raw mut error as usize, &raw mut len as usize])?;
    Ok(error != 0)
}

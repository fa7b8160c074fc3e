//! The call behind `flock` and the advisory locks of `fcntl`. `linux` defines it, and `files::locks` keeps the locks.
//!
//! The program describes each kind of lock with Linux's `struct flock`. The call never waits: a conflict is `EAGAIN`.

use crate::errno::{Errno, SyscallResult};
use crate::files::{Lock, Owner};
use crate::memory::{GuestPtr, Memory};
use crate::process::Process;
use std::ops::Range;

/// The size of `struct flock` without its final padding, and the positions of its fields.
const FLOCK_BYTES: u32 = 28;
const L_TYPE: usize = 0;
const L_START: Range<usize> = 8..16;
const L_LEN: Range<usize> = 16..24;
const L_PID: Range<usize> = 24..28;

/// The values of `l_type`.
const F_RDLCK: u8 = 0;
const F_WRLCK: u8 = 1;
const F_UNLCK: u8 = 2;

/// Sets or clears the lock at `flock_ptr`. A query (`F_GETLK`) writes the conflicting lock there instead.
///
/// `owner_kind` is 0 for `flock`, 1 for `F_SETLK`, and 2 for `F_OFD_SETLK`.
pub(super) fn lock(
    process: &mut Process,
    memory: &mut Memory<'_>,
    fd: u32,
    owner_kind: u32,
    is_query: bool,
    flock_ptr: GuestPtr,
) -> SyscallResult {
    // This is set only for the saved runs of earlier releases.
    let failed_flock_keeps_lock = process.kernel.quirks.failed_flock_keeps_lock;
    let file = process.descriptors.file(fd)?;
    let flock = memory.slice_mut(flock_ptr, FLOCK_BYTES)?;
    let bytes = decode_range(flock)?;
    let lock_type @ F_RDLCK..=F_UNLCK = flock[L_TYPE] else { return Err(Errno::Invalid.into()) };
    let owner = match owner_kind {
        0 => Owner::Flock(file.open_id),
        1 => Owner::Process(process.pid),
        _ => Owner::OpenFile(file.open_id),
    };
    let wanted = Lock { inode: file.inode, owner, bytes, is_exclusive: lock_type == F_WRLCK };

    let locks = &mut process.kernel.files.locks;
    if is_query {
        match locks.conflict(&wanted) {
            Some(conflict) => encode_lock(conflict, flock),
            None => flock[L_TYPE] = F_UNLCK,
        }
        return Ok(());
    }
    if lock_type == F_UNLCK {
        locks.clear(&wanted);
        return Ok(());
    }

    // Only `fcntl` demands that the access mode of the file fits the lock.
    let is_flock = matches!(owner, Owner::Flock(_));
    let has_access = if wanted.is_exclusive { file.can_write } else { file.can_read };
    if !is_flock && !has_access {
        return Err(Errno::BadDescriptor.into());
    }

    if locks.conflict(&wanted).is_some() {
        // `flock` removes the old lock first. Otherwise two readers that upgrade would wait for each other.
        if is_flock && !failed_flock_keeps_lock {
            locks.clear(&wanted);
        }
        return Err(Errno::Again.into());
    }
    locks.set(&wanted);
    Ok(())
}

/// Returns the bytes that a `struct flock` covers. A length of 0 means all bytes from the start on.
fn decode_range(flock: &[u8]) -> SyscallResult<Range<u64>> {
    let start = decode_non_negative(&flock[L_START])?;
    let len = decode_non_negative(&flock[L_LEN])?;
    let end = if len == 0 { u64::MAX } else { start + len };
    Ok(start..end)
}

fn decode_non_negative(field: &[u8]) -> Result<u64, Errno> {
    let signed = i64::from_le_bytes(field.try_into().unwrap_or_default());
    u64::try_from(signed).map_err(|_| Errno::Invalid)
}

/// Writes a lock as a `struct flock`. If its owner is no process, the pid is -1.
fn encode_lock(lock: &Lock, flock: &mut [u8]) {
    let len = if lock.bytes.end == u64::MAX { 0 } else { lock.bytes.end - lock.bytes.start };
    let pid = if let Owner::Process(pid) = lock.owner { pid } else { u32::MAX };

    flock[L_TYPE] = if lock.is_exclusive { F_WRLCK } else { F_RDLCK };
    flock[L_START].copy_from_slice(&lock.bytes.start.to_le_bytes());
    flock[L_LEN].copy_from_slice(&len.to_le_bytes());
    flock[L_PID].copy_from_slice(&pid.to_le_bytes());
}

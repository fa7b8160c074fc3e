//! Mapped files and anonymous mappings. This file chooses the addresses, and the host keeps the files and their memory equal.

use crate::sockets::__real_close;
use crate::waiting::{NEVER, POLLIN, wait};
use crate::{Answer, EINVAL, of_host, returned};
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Mutex;
use std::sync::atomic::AtomicU8;

pub(crate) const PAGE: usize = 4096;
/// WebAssembly's memory grows in such steps.
const GROWTH: usize = 1 << 16;
const PROT_WRITE: i32 = 2;
const MAP_SHARED: i32 = 1;
const MAP_PRIVATE: i32 = 2;
const MAP_FIXED: i32 = 0x10;
const MAP_ANON: i32 = 0x20;
const MREMAP_MAYMOVE: i32 = 1;
const MS_ASYNC: i32 = 1;
const MS_SYNC: i32 = 4;
const MADV_DONTNEED: i32 = 4;
const MADV_REMOVE: i32 = 9;
const ENOMEM: i32 = 48;

#[link(wasm_import_module = "raftbox")]
unsafe extern "C" {
    fn map(fd: i32, at: usize, room: usize, len: u64, offset: u64, writes: bool, is_shared: bool) -> i32;
    fn unmap(at: usize, len: usize) -> i32;
    fn move_mapping(old: usize, old_len: usize, at: usize, len: usize) -> i32;
    fn drop_pages(at: usize, len: usize) -> i32;
    safe fn allow_writes(at: usize, len: usize) -> i32;
    /// Returns a descriptor that is readable after the sync, 0 if there is nothing to wait for, or a negative error.
    safe fn sync_mapped(at: usize, len: usize) -> i32;
    safe fn synced(fd: i32) -> i32;
}

/// Aligns the zeroed statics, which the heap follows, to [`GROWTH`].
///
/// Otherwise the size of all constants would decide which allocations reuse an address. The scheduler knows a lock by
/// its address, so a longer string or debug information would change the runs of some seeds.
#[used]
static HEAP_ALIGNMENT: Aligned = Aligned(AtomicU8::new(0));

#[repr(align(65536))]
struct Aligned(#[expect(dead_code, reason = "an atomic value puts it among the zeroed statics")] AtomicU8);

/// The unused memory outside the heap: the end of each piece, by its start. It is zero, and no two pieces touch.
struct Free(BTreeMap<usize, usize>);

static FREE: Mutex<Free> = Mutex::new(Free(BTreeMap::new()));

impl Free {
    fn take(&mut self, size: usize) -> Answer<usize> {
        if let Some((&start, _)) = self.0.iter().find(|(start, end)| *end - *start >= size) {
            self.remove(start..start + size);
            return Ok(start);
        }
        let steps = size.div_ceil(GROWTH);
        let start = std::arch::wasm32::memory_grow(0, steps).checked_mul(GROWTH).ok_or(ENOMEM)?;
        self.add(start..start.checked_add(steps * GROWTH).ok_or(ENOMEM)?);
        self.take(size)
    }

    /// Adds some memory, and returns the piece that it has become part of.
    fn add(&mut self, Range { mut start, mut end }: Range<usize>) -> Range<usize> {
        while let Some((&first, &last)) = self.0.range(..=end).next_back().filter(|(_, last)| **last >= start) {
            self.0.remove(&first);
            (start, end) = (start.min(first), end.max(last));
        }
        self.0.insert(start, end);
        start..end
    }

    fn remove(&mut self, used: Range<usize>) {
        let whole = self.add(used.clone());
        self.0.remove(&whole.start);
        self.0
            .extend([(whole.start, used.start), (used.end, whole.end)].into_iter().filter(|(start, end)| start < end));
    }
}

/// Returns the size of the pages that some bytes reach into.
fn size_of(at: usize, len: usize) -> Answer<usize> {
    if !at.is_multiple_of(PAGE) {
        return Err(EINVAL);
    }
    len.checked_next_multiple_of(PAGE).filter(|size| at.checked_add(*size).is_some()).ok_or(ENOMEM)
}

/// Makes a call about pages, which must all be mapped. It gets their size.
fn on_mapped(at: usize, len: usize, call: impl FnOnce(usize) -> Answer) -> i32 {
    returned(|| {
        let size = size_of(at, len)?;
        let has_hole = FREE.lock().unwrap().0.range(..at + size).next_back().is_some_and(|(_, end)| *end > at);
        if has_hole { Err(ENOMEM) } else { call(size) }
    })
}

fn release(at: usize, size: usize) {
    FREE.lock().unwrap().add(at..at + size);
}

#[unsafe(no_mangle)]
unsafe extern "C" fn __wrap_mmap(mut at: usize, len: usize, rights: i32, flags: i32, fd: i32, offset: u64) -> i32 {
    returned(|| {
        if len == 0 || !offset.is_multiple_of(PAGE as u64) || flags & (MAP_SHARED | MAP_PRIVATE) == 0 {
            return Err(EINVAL);
        }
        let size = size_of(0, len)?;
        if flags & MAP_FIXED == 0 {
            at = FREE.lock().unwrap().take(size)?;
        } else {
            of_host(unmap(at, size_of(at, len)?))?;
            FREE.lock().unwrap().remove(at..at + size);
        }
        if flags & MAP_ANON == 0 {
            let error = map(fd, at, size, len as u64, offset, rights & PROT_WRITE != 0, flags & MAP_SHARED != 0);
            of_host(error).inspect_err(|_| release(at, size))?;
        }
        Ok(at as i32)
    })
}

#[unsafe(no_mangle)]
unsafe extern "C" fn __wrap_munmap(at: usize, len: usize) -> i32 {
    returned(|| match size_of(at, len) {
        Ok(size @ 1..) => of_host(unmap(at, size)).inspect(|_| release(at, size)),
        _ => Err(EINVAL),
    })
}

#[unsafe(no_mangle)]
unsafe extern "C" fn __wrap_mremap(old: usize, old_len: usize, len: usize, flags: i32, _more: *const usize) -> i32 {
    on_mapped(old, old_len, |old_size| match size_of(0, len)? {
        0 => Err(EINVAL),
        _ if flags > MREMAP_MAYMOVE => Err(crate::process::refuse("mremap with a fixed address")),
        size if size == old_size => Ok(old as i32),
        size if size < old_size => crate::of_c(__wrap_munmap(old + size, old_size - size)).map(|_| old as i32),
        _ if flags != MREMAP_MAYMOVE => Err(ENOMEM),
        size => {
            let at = FREE.lock().unwrap().take(size)?;
            of_host(move_mapping(old, old_size, at, size)).inspect_err(|_| release(at, size))?;
            release(old, old_size);
            Ok(at as i32)
        }
    })
}

#[unsafe(no_mangle)]
extern "C" fn __wrap_msync(at: usize, len: usize, flags: i32) -> i32 {
    on_mapped(at, len, |size| match flags & (MS_SYNC | MS_ASYNC) {
        0 | MS_ASYNC => Ok(0),
        MS_SYNC => await_disk(sync_mapped(at, size)),
        _ => Err(EINVAL),
    })
}

fn await_disk(answer: i32) -> Answer {
    if answer <= 0 {
        return of_host(-answer);
    }
    while wait(&[(answer, POLLIN)], NEVER).is_empty() {}
    let error = synced(answer);
    __real_close(answer);
    of_host(error)
}

#[unsafe(no_mangle)]
extern "C" fn __wrap_mprotect(at: usize, len: usize, rights: i32) -> i32 {
    on_mapped(at, len, |size| if rights & PROT_WRITE == 0 { Ok(0) } else { of_host(allow_writes(at, size)) })
}

#[unsafe(no_mangle)]
unsafe extern "C" fn __wrap_madvise(at: usize, len: usize, advice: i32) -> i32 {
    on_mapped(at, len, |size| match advice {
        MADV_DONTNEED => of_host(drop_pages(at, size)),
        MADV_REMOVE => Err(crate::process::refuse("madvise with MADV_REMOVE")),
        _ => Ok(0),
    })
}

/// The machine has no swap.
#[unsafe(no_mangle)]
extern "C" fn __wrap_mlock(_at: usize, _len: usize) -> i32 {
    0
}

#[unsafe(no_mangle)]
extern "C" fn __wrap_munlock(_at: usize, _len: usize) -> i32 {
    0
}

//! The allocator of Rust and of C. If the arena is full, the script fails in its current line.

#![allow(unsafe_code, reason = "an allocator handles raw memory")]

use crate::failure::Failure;
use raftbox_abi::arena::Arena;
use std::alloc::{GlobalAlloc, Layout};
use std::cell::Cell;
use std::ptr;

/// The memory that the report of a full arena needs.
const RESERVE_BYTES: usize = 32 << 10;
/// C passes no size to `free`, so each of its blocks has a header with that size.
const HEADER_BYTES: usize = 8;

struct Allocator(Arena);

#[global_allocator]
static ALLOCATOR: Allocator = Allocator(Arena::new());

thread_local! {
    static RESERVE: Cell<Option<Vec<u8>>> = const { Cell::new(None) };
}

/// Sets memory aside for the report of a full arena.
pub(crate) fn reserve() {
    RESERVE.set(Some(Vec::with_capacity(RESERVE_BYTES)));
}

#[cold]
fn out_of_memory() -> ! {
    if RESERVE.take().is_none() {
        core::arch::wasm32::unreachable();
    }
    let mebibytes = core::arch::wasm32::memory_size(0) / 16;
    Failure::here(format!("the server's {mebibytes} MiB of memory are full; does an array grow without end?")).report()
}

fn non_null(block: *mut u8) -> *mut u8 {
    if block.is_null() { out_of_memory() } else { block }
}

// SAFETY: each method passes the promises of its caller on to the arena. A trap does not unwind.
unsafe impl GlobalAlloc for Allocator {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        // SAFETY: as above.
        non_null(unsafe { self.0.alloc(layout) })
    }

    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        // SAFETY: as above.
        unsafe { self.0.dealloc(block, layout) }
    }

    unsafe fn realloc(&self, block: *mut u8, layout: Layout, new_size: usize) -> *mut u8 {
        // SAFETY: as above.
        non_null(unsafe { self.0.realloc(block, layout, new_size) })
    }
}

fn layout_with_header(size: usize) -> Layout {
    Layout::from_size_align(size.saturating_add(HEADER_BYTES), HEADER_BYTES).unwrap_or_else(|_| out_of_memory())
}

/// Creates a block of C if `block` is null, and else changes its size.
///
/// # Safety
/// A block must come from this function, so that it has a header.
unsafe fn resize(block: *mut u8, size: usize) -> *mut u8 {
    let layout = layout_with_header(size);

    // SAFETY: the header has the size with which the block was allocated.
    unsafe {
        let header = if block.is_null() {
            ALLOCATOR.alloc(layout)
        } else {
            ALLOCATOR.realloc(block.sub(HEADER_BYTES), layout_with_header(block_size(block)), layout.size())
        };
        header.cast::<usize>().write(size);
        header.add(HEADER_BYTES)
    }
}

#[unsafe(no_mangle)]
extern "C" fn malloc(size: usize) -> *mut u8 {
    // SAFETY: there is no old block.
    unsafe { resize(ptr::null_mut(), size) }
}

/// This does not call `malloc`, because the compiler would turn that into a call of `calloc`.
#[unsafe(no_mangle)]
extern "C" fn calloc(count: usize, item_size: usize) -> *mut u8 {
    let size = count.saturating_mul(item_size);
    // SAFETY: there is no old block, and the new one has this size.
    unsafe {
        let block = resize(ptr::null_mut(), size);
        block.write_bytes(0, size);
        block
    }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn realloc(block: *mut u8, size: usize) -> *mut u8 {
    // SAFETY: each block of C comes from `resize`.
    unsafe { resize(block, size) }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn block_size(block: *mut u8) -> usize {
    if block.is_null() {
        return 0;
    }
    // SAFETY: as in `realloc`.
    unsafe { block.sub(HEADER_BYTES).cast::<usize>().read() }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn free(block: *mut u8) {
    if !block.is_null() {
        // SAFETY: as in `realloc`.
        unsafe { ALLOCATOR.dealloc(block.sub(HEADER_BYTES), layout_with_header(block_size(block))) }
    }
}

//! Reads and writes the memory of a program. An address outside the memory is an error of the call, never of the host.

use crate::errno::{Errno, SyscallResult};
use std::ops::Range;

/// A pointer into the memory of a program. It may lie outside that memory: [`Memory`] checks each access.
///
/// WebAssembly passes pointers, lengths and descriptors all as 32-bit numbers. This type keeps pointers apart.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct GuestPtr(u32);

impl GuestPtr {
    pub(crate) const fn new(address: u32) -> Self {
        Self(address)
    }

    /// Returns the number that the program has for this pointer.
    pub(crate) const fn address(self) -> u32 {
        self.0
    }

    pub(crate) const fn is_null(self) -> bool {
        self.0 == 0
    }

    /// Moves the pointer forward. The caller has checked that the result lies in the memory.
    pub(crate) const fn byte_add(self, offset: u32) -> Self {
        Self(self.0 + offset)
    }

    pub(crate) fn checked_add(self, offset: u32) -> Option<Self> {
        self.0.checked_add(offset).map(Self)
    }

    pub(crate) const fn wrapping_add(self, offset: u32) -> Self {
        Self(self.0.wrapping_add(offset))
    }
}

/// Some bytes in the memory of a program, as a call names them. They may lie outside it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Buffer {
    pub(crate) ptr: GuestPtr,
    pub(crate) len: u32,
}

impl Buffer {
    pub(crate) fn new(ptr: GuestPtr, len: u32) -> Self {
        Self { ptr, len }
    }

    pub(crate) fn addresses(self) -> Range<usize> {
        let start = self.ptr.address() as usize;
        start..start + self.len as usize
    }

    /// Returns the number of bytes in several buffers.
    pub(crate) fn total_len(buffers: &[Self]) -> usize {
        buffers.iter().map(|buffer| buffer.len as usize).sum()
    }
}

/// The memory of a program during a call.
pub(crate) struct Memory<'a>(pub(crate) &'a mut [u8]);

impl Memory<'_> {
    /// Returns `len` bytes at an address.
    pub(crate) fn read(&self, ptr: GuestPtr, len: u32) -> SyscallResult<&[u8]> {
        Ok(self.0.get(Buffer { ptr, len }.addresses()).ok_or(Errno::Fault)?)
    }

    /// Returns `len` bytes at an address, to write to.
    pub(crate) fn slice_mut(&mut self, ptr: GuestPtr, len: u32) -> SyscallResult<&mut [u8]> {
        Ok(self.0.get_mut(Buffer { ptr, len }.addresses()).ok_or(Errno::Fault)?)
    }

    /// Writes bytes to an address.
    pub(crate) fn write(&mut self, ptr: GuestPtr, bytes: &[u8]) -> SyscallResult {
        let len = u32::try_from(bytes.len()).map_err(|_| Errno::Fault)?;
        self.slice_mut(ptr, len)?.copy_from_slice(bytes);
        Ok(())
    }

    /// Returns a text at an address.
    pub(crate) fn read_str(&self, ptr: GuestPtr, len: u32) -> SyscallResult<&str> {
        Ok(std::str::from_utf8(self.read(ptr, len)?).map_err(|_| Errno::IllegalBytes)?)
    }

    /// Writes a number to an address.
    pub(crate) fn write_u32(&mut self, ptr: GuestPtr, value: u32) -> SyscallResult {
        self.write(ptr, &value.to_le_bytes())
    }

    /// Writes a number to an address.
    pub(crate) fn write_u64(&mut self, ptr: GuestPtr, value: u64) -> SyscallResult {
        self.write(ptr, &value.to_le_bytes())
    }

    /// Writes a number of bytes to an address, as 32 bits.
    pub(crate) fn write_len(&mut self, ptr: GuestPtr, len: usize) -> SyscallResult {
        self.write_u32(ptr, u32::try_from(len).map_err(|_| Errno::Invalid)?)
    }

    /// Writes bytes to several buffers, one after the other, as far as they fit. Returns the number of bytes.
    pub(crate) fn scatter(&mut self, buffers: &[Buffer], bytes: &[u8]) -> SyscallResult<u32> {
        let mut rest = bytes;
        for Buffer { ptr, len } in buffers {
            let (part, after) = rest.split_at(rest.len().min(*len as usize));
            self.write(*ptr, part)?;
            rest = after;
        }
        Ok(u32::try_from(bytes.len() - rest.len()).map_err(|_| Errno::Invalid)?)
    }

    /// Reads an array of WASI's `iovec`s. Each has the address and the length of a buffer, in 4 bytes each.
    pub(crate) fn read_iovecs(&self, ptr: GuestPtr, count: u32) -> SyscallResult<Vec<Buffer>> {
        const IOVEC_BYTES: u32 = 8;

        let bytes = self.read(ptr, count.checked_mul(IOVEC_BYTES).ok_or(Errno::Fault)?)?;
        let (words, _) = bytes.as_chunks();
        let (iovecs, _) = words.as_chunks();
        let to_buffer = |&[address, len]: &[[u8; 4]; 2]| {
            Buffer::new(GuestPtr::new(u32::from_le_bytes(address)), u32::from_le_bytes(len))
        };
        Ok(iovecs.iter().map(to_buffer).collect())
    }
}

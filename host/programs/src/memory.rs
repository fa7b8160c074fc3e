//! Reads and writes the memory of a program. An address outside the memory is an error of the call, never of the host.

use crate::errno::{Errno, SyscallResult};
use std::ops::Range;

/// Some bytes in the memory of a program, as a call names them. They may lie outside it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Buffer {
    pub(crate) at: u32,
    pub(crate) len: u32,
}

impl Buffer {
    pub(crate) fn addresses(self) -> Range<usize> {
        self.at as usize..self.at as usize + self.len as usize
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
    pub(crate) fn read(&self, at: u32, len: u32) -> SyscallResult<&[u8]> {
        Ok(self.0.get(Buffer { at, len }.addresses()).ok_or(Errno::Fault)?)
    }

    /// Returns `len` bytes at an address, to write to.
    pub(crate) fn slice_mut(&mut self, at: u32, len: u32) -> SyscallResult<&mut [u8]> {
        Ok(self.0.get_mut(Buffer { at, len }.addresses()).ok_or(Errno::Fault)?)
    }

    /// Writes bytes to an address.
    pub(crate) fn write(&mut self, at: u32, bytes: &[u8]) -> SyscallResult {
        let len = u32::try_from(bytes.len()).map_err(|_| Errno::Fault)?;
        self.slice_mut(at, len)?.copy_from_slice(bytes);
        Ok(())
    }

    /// Returns a text at an address.
    pub(crate) fn read_str(&self, at: u32, len: u32) -> SyscallResult<&str> {
        Ok(std::str::from_utf8(self.read(at, len)?).map_err(|_| Errno::IllegalBytes)?)
    }

    /// Writes a number to an address.
    pub(crate) fn write_u32(&mut self, at: u32, value: u32) -> SyscallResult {
        self.write(at, &value.to_le_bytes())
    }

    /// Writes a number to an address.
    pub(crate) fn write_u64(&mut self, at: u32, value: u64) -> SyscallResult {
        self.write(at, &value.to_le_bytes())
    }

    /// Writes bytes to several buffers, one after the other, as far as they fit. Returns the number of bytes.
    pub(crate) fn scatter(&mut self, buffers: &[Buffer], bytes: &[u8]) -> SyscallResult<u32> {
        let (mut rest, mut total) = (bytes, 0);
        for Buffer { at, len } in buffers {
            let (part, after) = rest.split_at(rest.len().min(*len as usize));
            self.write(*at, part)?;
            (rest, total) = (after, total + part.len());
        }
        Ok(u32::try_from(total).map_err(|_| Errno::Invalid)?)
    }

    /// Reads a list of buffers.
    pub(crate) fn read_iovecs(&self, at: u32, count: u32) -> SyscallResult<Vec<Buffer>> {
        let list = self.read(at, count.checked_mul(8).ok_or(Errno::Fault)?)?;
        let number = |bytes: &[u8]| bytes.iter().rev().fold(0, |sum, byte| sum << 8 | u32::from(*byte));
        Ok(list.chunks_exact(8).map(|pair| Buffer { at: number(&pair[..4]), len: number(&pair[4..]) }).collect())
    }
}

//! The part of `std::os::unix` that raftbox has calls for. This file takes its place. The wrapper turns its feature on in each crate.

#![unstable(feature = "rustc_private", issue = "27812")]

pub use super::fd as io;
pub use super::wasi::ffi;

// Crates can still name the features whose items have moved to ours.
#[unstable(feature = "wasi_ext", issue = "71213")]
pub const WASI_EXT: () = ();

/// The crate `libc`, with the names that Unix sockets need. mio uses them too.
pub mod raftbox {
    pub(crate) use libc::*;

    pub const AF_UNIX: i32 = 3;
    pub const SOMAXCONN: i32 = 4096;

    #[repr(C)]
    #[derive(Clone, Copy)]
    pub struct sockaddr_un {
        pub sun_family: u16,
        pub sun_path: [crate::ffi::c_char; 108],
    }

    unsafe extern "C" {
        pub fn socketpair(family: i32, kind: i32, protocol: i32, ends: *mut i32) -> i32;
    }
}

pub mod prelude {
    pub use super::ffi::{OsStrExt, OsStringExt};
    pub use super::fs::{DirEntryExt, FileExt, FileTypeExt, MetadataExt, OpenOptionsExt, PermissionsExt};
    pub use super::io::{AsFd, AsRawFd, BorrowedFd, FromRawFd, IntoRawFd, OwnedFd, RawFd};
}

pub mod fs {
    use crate::fs::{DirBuilder, Metadata, OpenOptions, Permissions};
    use crate::sys::{AsInner, AsInnerMut, FromInner};

    pub use crate::os::wasi::fs::{DirEntryExt, FileExt, FileTypeExt, symlink_path as symlink};

    /// Defines a trait, and its only implementation.
    macro_rules! extend {
        ($kind:ty, $name:ident: $(fn $method:ident $arguments:tt -> $result:ty $body:block)*) => {
            pub trait $name {
                $(fn $method $arguments -> $result;)*
            }

            impl $name for $kind {
                $(fn $method $arguments -> $result $body)*
            }
        };
    }

    fn stat(about: &Metadata) -> &libc::stat {
        about.as_inner().as_inner()
    }

    extend!(Metadata, MetadataExt:
        fn dev(&self) -> u64 { stat(self).st_dev }
        fn ino(&self) -> u64 { stat(self).st_ino }
        fn mode(&self) -> u32 { stat(self).st_mode }
        fn nlink(&self) -> u64 { stat(self).st_nlink }
        fn uid(&self) -> u32 { stat(self).st_uid }
        fn gid(&self) -> u32 { stat(self).st_gid }
        fn rdev(&self) -> u64 { stat(self).st_rdev }
        fn size(&self) -> u64 { self.len() }
        fn atime(&self) -> i64 { stat(self).st_atim.tv_sec }
        fn atime_nsec(&self) -> i64 { stat(self).st_atim.tv_nsec.into() }
        fn mtime(&self) -> i64 { stat(self).st_mtim.tv_sec }
        fn mtime_nsec(&self) -> i64 { stat(self).st_mtim.tv_nsec.into() }
        fn ctime(&self) -> i64 { stat(self).st_ctim.tv_sec }
        fn ctime_nsec(&self) -> i64 { stat(self).st_ctim.tv_nsec.into() }
        fn blksize(&self) -> u64 { 4096 }
        fn blocks(&self) -> u64 { self.len().div_ceil(4096) * 8 }
    );

    extend!(Permissions, PermissionsExt:
        fn mode(&self) -> u32 { self.as_inner().mode() }
        fn set_mode(&mut self, mode: u32) -> () { *self = Self::from_mode(mode) }
        fn from_mode(mode: u32) -> Self { Self::from_inner(FromInner::from_inner(mode)) }
    );

    extend!(OpenOptions, OpenOptionsExt:
        fn mode(&mut self, mode: u32) -> &mut Self { self.as_inner_mut().mode(mode); self }
        fn custom_flags(&mut self, flags: i32) -> &mut Self { self.as_inner_mut().custom_flags(flags); self }
    );

    extend!(DirBuilder, DirBuilderExt:
        fn mode(&mut self, mode: u32) -> &mut Self { self.as_inner_mut().set_mode(mode); self }
    );
}

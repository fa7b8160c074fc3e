//! Resolves a path to an inode, as Linux does (`path_resolution(7)`). The system calls on paths begin here.
//!
//! Each component before the last must lead to a folder, and its symbolic links are always followed. The caller says
//! how the [last component](LastComponent) is used. That one need not exist, so the result has its folder and name too.
//! The order of the checks must stay, because it decides which error a wrong path gets.

use super::{Content, Files, InodeId, ROOT, ResolvedPath, X_OK};
use crate::errno::{Errno, SyscallResult};

/// The most symbolic links that a path may lead through.
const LINKS_MAX: u32 = 40;
/// The most bytes of a name.
const NAME_MAX: usize = 255;

/// The use of the last part of a path.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LastComponent {
    /// The call creates, removes or renames the name itself, so a symbolic link is never followed.
    Name,
    /// The call needs an inode. A symbolic link is followed with `follows`, or before a final slash.
    Inode { follows: bool },
    /// The same for an `open` with `O_CREAT`, which fails at a final slash. With `reads`, the call would see the
    /// content of an existing file.
    File { follows: bool, reads: bool },
}

/// The result of a lookup.
#[derive(Debug)]
pub(crate) struct PathLookup {
    pub(crate) resolved: ResolvedPath,
    /// Whether a slash follows the last name.
    pub(crate) has_trailing_slash: bool,
}

impl PathLookup {
    /// Whether the last name is `.` or `..`.
    pub(crate) fn ends_in_dots(&self) -> bool {
        matches!(self.resolved.name.as_str(), "." | "..")
    }
}

impl Files {
    /// Follows a path from a folder.
    pub(crate) fn look_up(&mut self, base: InodeId, path: &str, last: LastComponent) -> SyscallResult<PathLookup> {
        let mut link_count = 0;
        let lookup = self.resolve_up_to_last(base, path, &mut link_count)?;
        self.follow_links(lookup, last, &mut link_count)
    }

    /// Resolves a path, and ignores slashes at its end. `follows` says whether a symbolic link there is followed.
    pub(crate) fn find(&mut self, base: InodeId, path: &str, follows: bool) -> SyscallResult<ResolvedPath> {
        let trimmed = path.trim_end_matches('/');
        let path = if trimmed.is_empty() { path } else { trimmed };
        Ok(self.look_up(base, path, LastComponent::Inode { follows })?.resolved)
    }

    /// Resolves a path from the root, and does not follow a symbolic link at its end.
    pub(crate) fn resolve_absolute(&mut self, path: &str) -> SyscallResult<ResolvedPath> {
        self.find(ROOT, path, false)
    }

    /// Resolves a path, but does not follow a symbolic link at its end. `link_count` counts the followed links.
    fn resolve_up_to_last(&mut self, base: InodeId, path: &str, link_count: &mut u32) -> SyscallResult<PathLookup> {
        let mut folder = if path.starts_with('/') { ROOT } else { base };
        let mut names = path.split('/').filter(|name| !name.is_empty());
        let last = names.next_back().unwrap_or(".");
        for name in names {
            let lookup = PathLookup { resolved: self.look_up_name(folder, name)?, has_trailing_slash: true };
            folder = self.follow_links(lookup, LastComponent::Inode { follows: true }, link_count)?.resolved.inode()?;
        }
        Ok(PathLookup { resolved: self.look_up_name(folder, last)?, has_trailing_slash: path.ends_with('/') })
    }

    fn look_up_name(&mut self, folder: InodeId, name: &str) -> SyscallResult<ResolvedPath> {
        let Content::Folder { parent, .. } = self.inodes[folder].content else { return Err(Errno::NotFolder.into()) };
        self.check_access(folder, X_OK)?;
        let inode = match name {
            "." => Some(folder),
            ".." => Some(parent),
            _ if name.len() > NAME_MAX => return Err(Errno::NameTooLong.into()),
            _ => self.entries(folder)?.get(name).copied(),
        };
        if inode.is_none() {
            self.withheld.note_miss(folder, name);
        }
        Ok(ResolvedPath { folder, name: name.to_owned(), inode })
    }

    /// Follows the symbolic links at the end of a lookup, as far as its use allows.
    fn follow_links(
        &mut self,
        mut lookup: PathLookup,
        last: LastComponent,
        link_count: &mut u32,
    ) -> SyscallResult<PathLookup> {
        loop {
            let follows = match last {
                LastComponent::Name => return Ok(lookup),
                LastComponent::File { .. } if lookup.has_trailing_slash && !lookup.ends_in_dots() => {
                    return Err(Errno::IsFolder.into());
                }
                LastComponent::Inode { follows } | LastComponent::File { follows, .. } => {
                    follows || lookup.has_trailing_slash
                }
            };
            let target = match lookup.resolved.inode.map(|inode| &self.inodes[inode].content) {
                Some(Content::Link(target)) if follows => target.clone(),
                Some(Content::File { .. } | Content::Device(_)) if lookup.has_trailing_slash => {
                    return Err(Errno::NotFolder.into());
                }
                _ => return Ok(lookup),
            };

            *link_count += 1;
            if *link_count > LINKS_MAX {
                return Err(Errno::TooManyLinks.into());
            }
            let next = self.resolve_up_to_last(lookup.resolved.folder, &target, link_count)?;
            lookup = PathLookup { has_trailing_slash: next.has_trailing_slash || lookup.has_trailing_slash, ..next };
        }
    }
}

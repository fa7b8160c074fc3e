//! Follows paths, in the order in which Linux does. That order decides which error a wrong path gets.

use super::{Content, Files, InodeId, ROOT, ResolvedPath, X_OK};
use crate::errno::{Errno, SyscallResult};

/// The most symbolic links that a path may lead through.
const LINKS_MAX: u32 = 40;

/// The use of the last part of a path.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LastComponent {
    /// The name itself is to change, so it is never followed.
    Name,
    /// It must lead to a folder if a slash follows. Otherwise `follows` says whether a symbolic link is followed.
    Inode { follows: bool },
    /// It is opened, and becomes a file if it is missing.
    File { follows: bool },
}

/// The end of a path.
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
        let mut links = 0;
        let end = self.walk(base, path, &mut links)?;
        self.follow(end, last, &mut links)
    }

    /// Returns the place of a path, without regard to a slash at its end. `follows` says whether a symbolic link there is followed.
    pub(crate) fn find(&mut self, base: InodeId, path: &str, follows: bool) -> SyscallResult<ResolvedPath> {
        let trimmed = Some(path.trim_end_matches('/')).filter(|path| !path.is_empty());
        Ok(self.look_up(base, trimmed.unwrap_or(path), LastComponent::Inode { follows })?.resolved)
    }

    /// Resolves a path from the root, and does not follow a symbolic link at its end.
    pub(crate) fn resolve_absolute(&mut self, path: &str) -> SyscallResult<ResolvedPath> {
        self.find(ROOT, path, false)
    }

    /// Follows all parts of a path but the last one.
    fn walk(&mut self, base: InodeId, path: &str, links: &mut u32) -> SyscallResult<PathLookup> {
        let mut folder = if path.starts_with('/') { ROOT } else { base };
        let mut names = path.split('/').filter(|name| !name.is_empty());
        let last = names.next_back().unwrap_or(".");
        for name in names {
            let end = PathLookup { resolved: self.child(folder, name)?, has_trailing_slash: true };
            folder = self.follow(end, LastComponent::Inode { follows: true }, links)?.resolved.inode()?;
        }
        Ok(PathLookup { resolved: self.child(folder, last)?, has_trailing_slash: path.ends_with('/') })
    }

    fn child(&mut self, folder: InodeId, name: &str) -> SyscallResult<ResolvedPath> {
        let Content::Folder { parent, .. } = self.inodes[folder].content else { return Err(Errno::NotFolder.into()) };
        self.check_access(folder, X_OK)?;
        let inode = match name {
            "." => Some(folder),
            ".." => Some(parent),
            _ if name.len() > 255 => return Err(Errno::NameTooLong.into()),
            _ => self.entries(folder)?.get(name).copied(),
        };
        Ok(ResolvedPath { folder, name: name.to_owned(), inode })
    }

    fn follow(&mut self, mut end: PathLookup, last: LastComponent, links: &mut u32) -> SyscallResult<PathLookup> {
        loop {
            let follows = match last {
                LastComponent::Name => return Ok(end),
                LastComponent::File { .. } if end.has_trailing_slash && !end.ends_in_dots() => {
                    return Err(Errno::IsFolder.into());
                }
                LastComponent::Inode { follows } | LastComponent::File { follows } => follows || end.has_trailing_slash,
            };
            let target = match end.resolved.inode.map(|inode| &self.inodes[inode].content) {
                Some(Content::Link(target)) if follows => target.clone(),
                Some(Content::File { .. } | Content::Device(_)) if end.has_trailing_slash => {
                    return Err(Errno::NotFolder.into());
                }
                _ => return Ok(end),
            };
            *links += 1;
            if *links > LINKS_MAX {
                return Err(Errno::TooManyLinks.into());
            }
            let next = self.walk(end.resolved.folder, &target, links)?;
            end = PathLookup { has_trailing_slash: next.has_trailing_slash || end.has_trailing_slash, ..next };
        }
    }
}

//! Chooses the Go that builds the user's code, and adapts its standard library to the simulator.
//!
//! raftbox applies [text edits](crate::edit_list) to copies of the library's files, and shows them to the compiler
//! through Go's flag `-overlay`. An edit *misses* if a version of Go lacks the text that it changes. Some edits are
//! essential, and the others belong to optional features. `Toolchain::find` calls [`Chooser::choose`], which decides:
//!
//! | the user's Go | raftbox builds with |
//! |---|---|
//! | no edit misses | that Go, with a warning if it is not tested |
//! | only edits of features miss | that Go, without those features |
//! | an essential edit misses, or the edited library does not compile | the tested [`SUBSTITUTE`], which Go downloads |

use super::command::{GoContext, WASI, fetch_toolchain, run_go};
use super::flags::Flags;
use super::overlay::{EditedLibrary, LostEdits};
use super::program::Inputs;
use super::version::{GoVersion, SUBSTITUTE};
use super::{GoEnv, build};
use crate::build_notes::BuildNote;
use crate::edit_list::lost_features;
use crate::memo::Memo;
use raftbox_programs::ProgramError;
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};

/// A Go on the user's machine.
#[derive(Clone, Debug)]
pub(super) struct Installation {
    pub(super) version: GoVersion,
    /// `GOROOT`, or a symlink to it.
    pub(super) root: PathBuf,
    /// Whether `GOROOT` must be set for this Go, because the `go` in `PATH` would use another one.
    needs_root: bool,
}

/// A Go whose library fits the edits.
#[derive(Clone, Debug)]
pub(super) struct AdaptedGo {
    pub(super) installation: Installation,
    pub(super) overlay: Overlay,
    /// The ways in which its builds differ from the usual ones.
    pub(super) notes: Vec<BuildNote>,
}

/// The changed copies of a standard library.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Overlay {
    /// The JSON file that lists them for the compiler.
    pub(super) file: PathBuf,
    /// The `.edits` files that were left out, each with the feature that is lost.
    pub(super) lost: Vec<LostEdits>,
    /// Whether the user's own overlay is the reason for the lost edits.
    yields_to_user: bool,
}

/// An overlay, or the reason why a Go does not fit.
type Adaptation = Result<Overlay, String>;

/// The inputs of the choice.
pub(super) struct Chooser<'a> {
    pub(super) env: &'a GoEnv,
    pub(super) flags: &'a Flags,
    /// The folder `go` in raftbox's cache.
    pub(super) cache_folder: &'a Path,
    /// The value of `GOPATH` for sources without a module.
    pub(super) gopath: Option<&'a Path>,
}

impl Installation {
    /// Returns the context in which `run_go` starts this Go.
    pub(super) fn context<'a>(&'a self, flags: &'a Flags, gopath: Option<&'a Path>) -> GoContext<'a> {
        GoContext { folder: flags.folder.as_deref(), root: self.needs_root.then_some(&self.root), gopath }
    }
}

impl Chooser<'_> {
    /// Returns the user's Go if it fits, and otherwise the substitute.
    pub(super) fn choose(&self) -> Result<AdaptedGo, ProgramError> {
        let own = self.installation(&self.env.root, self.env.version.clone())?;
        let reason = match self.adapt(&own)? {
            Ok(overlay) => return Ok(AdaptedGo::new(own, overlay)),
            Err(reason) => reason,
        };

        let refusal = |remedy: String| ProgramError(format!("raftbox cannot use {}: {reason}\n{remedy}", own.version));
        let substitute = self.substitute().map_err(refusal)?;
        let overlay = match self.adapt(&substitute) {
            Ok(Ok(overlay)) => overlay,
            Ok(Err(problem)) | Err(ProgramError(problem)) => {
                return Err(refusal(format!("{} cannot take its place: {problem}", substitute.version)));
            }
        };

        let note = BuildNote::substitute(&substitute.version, &own.version, &reason);
        let mut adapted = AdaptedGo::new(substitute, overlay);
        adapted.notes.insert(0, note);
        Ok(adapted)
    }

    /// Returns the installation in a `GOROOT`. The overlay must name its files by the path under which Go sees them.
    pub(super) fn installation(&self, root: &Path, version: GoVersion) -> Result<Installation, ProgramError> {
        let module_cache = &self.env.module_cache;
        if !module_cache.is_empty() && root.starts_with(module_cache) {
            return Ok(Installation { version, root: create_root_symlink(root, self.cache_folder)?, needs_root: true });
        }
        Ok(Installation { version, root: root.to_owned(), needs_root: root != self.env.root })
    }

    /// Finds or downloads the substitute. The error tells the user what to do.
    fn substitute(&self) -> Result<Installation, String> {
        if self.env.version.is_substitute() {
            return Err("this version works, so somebody has changed its files; install it again".into());
        }

        // With these settings, the user has forbidden Go to download other versions.
        let setting = &self.env.toolchain_setting;
        let may_download = setting != "local" && !setting.ends_with("path");
        let root = fetch_toolchain(SUBSTITUTE, may_download).ok_or_else(|| {
            format!("raftbox builds with Go {SUBSTITUTE} once you have it: GOTOOLCHAIN=go{SUBSTITUTE} go version")
        })?;
        self.installation(&root, GoVersion::parse(SUBSTITUTE)).map_err(|ProgramError(problem)| problem)
    }

    /// Edits the library of a Go, unless the cache has the result for the same files.
    fn adapt(&self, go: &Installation) -> Result<Adaptation, ProgramError> {
        let Self { env, flags, .. } = self;
        let key = format!("{go:?} {:?} {} {}", flags.build, env.default_flags, env.experiments);
        // The key does not cover the contents of the user's overlay, so nothing is cached with one.
        let memo = match self.cache_folder.parent() {
            Some(cache) if flags.overlay.is_none() => Memo::new(cache, &key),
            _ => None,
        };
        if let Some(((adaptation, inputs, hash), _)) = memo.as_ref().and_then(Memo::read::<(Adaptation, Inputs, u64)>)
            && inputs.hash() == hash
            && adaptation.as_ref().ok().is_none_or(|overlay| overlay.file.exists())
        {
            return Ok(adaptation);
        }

        let edited = self.edit(go)?;
        let adaptation = self.write_overlay(go, &edited)?;
        let folders = edited.packages.iter().map(|package| go.root.join("src").join(package));
        let inputs = Inputs { packages: folders.collect(), ..Inputs::default() };
        if let Some(memo) = memo
            && let Some(hash) = inputs.hash_if_settled(&memo)
        {
            memo.write(&(&adaptation, inputs, hash), &[]);
        }
        Ok(adaptation)
    }

    /// Applies the edits to the library of a Go, in memory.
    pub(super) fn edit(&self, go: &Installation) -> Result<EditedLibrary, ProgramError> {
        EditedLibrary::new(&go.root, &go.version, self.flags, go.context(self.flags, self.gopath))
    }

    fn write_overlay(&self, go: &Installation, edited: &EditedLibrary) -> Result<Adaptation, ProgramError> {
        // Another Go cannot help if the user's overlay is in the way.
        let yields_to_user = edited.yields_to_user;
        if !yields_to_user && let Err(miss) = lost_features(&edited.misses) {
            return Ok(Err(format!("its standard library has changed: {miss}")));
        }
        let overlay = Overlay { file: edited.write(self.cache_folder)?, lost: edited.lost.clone(), yields_to_user };

        // An edit can fit, and yet use a name that is gone. The user's build takes these packages from Go's cache.
        if !go.version.is_tested() && !yields_to_user {
            let mut args = ["build", "-overlay", &overlay.file.to_string_lossy()].map(str::to_owned).to_vec();
            args.extend(self.flags.build_flags_without_vet());
            args.extend(edited.packages.iter().map(|package| (*package).to_owned()));
            if let Err(ProgramError(errors)) = run_go(&args, go.context(self.flags, self.gopath), WASI) {
                // Other errors, such as a wrong flag, say nothing about this Go.
                if !errors.contains(".go:") {
                    return Err(ProgramError(errors));
                }
                return Ok(Err(format!(
                    "its edited standard library does not compile: {}",
                    build::first_error(&errors)
                )));
            }
        }
        Ok(Ok(overlay))
    }
}

impl AdaptedGo {
    fn new(installation: Installation, overlay: Overlay) -> Self {
        let version = &installation.version;
        let mut notes = Vec::new();
        if !version.is_tested() {
            notes.push(BuildNote::untested(version, &GoVersion::describe_tested()));
        }

        let subject =
            if overlay.yields_to_user { format!("{version} with your -overlay") } else { version.to_string() };
        notes.extend(overlay.lost.iter().map(|lost| BuildNote::lost_feature(&subject, &lost.purpose)));
        Self { installation, overlay, notes }
    }
}

/// Creates a symlink in `folder` to the Go in `root`, and returns its path.
///
/// Go downloads other versions of itself into the module cache. It refuses an overlay for files in that cache, but
/// accepts one through a symlink.
fn create_root_symlink(root: &Path, folder: &Path) -> Result<PathBuf, ProgramError> {
    #[cfg(unix)]
    use std::os::unix::fs::symlink;
    #[cfg(not(unix))]
    use std::os::windows::fs::symlink_dir as symlink;

    let root_hash = xxhash_rust::xxh3::xxh3_64(root.to_string_lossy().as_bytes());
    let link = folder.join(format!("go-{root_hash:016x}"));
    if link.exists() {
        return Ok(link);
    }

    match std::fs::create_dir_all(folder).and_then(|()| symlink(root, &link)) {
        Ok(()) => Ok(link),
        // Another process has made it meanwhile.
        Err(_) if link.exists() => Ok(link),
        Err(error) => Err(ProgramError(format!("{}: cannot make this link: {error}", link.display()))),
    }
}

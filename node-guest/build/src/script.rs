//! Builds the *interpreter*, the WebAssembly module (a *guest*) that runs a Raft in JavaScript. Its sources are in
//! `node-guest/interpreter`.
//!
//! QuickJS comes from the crate `rquickjs-sys`, with a C library for WebAssembly. Cargo only downloads that crate, and
//! zig compiles its C. As for all guests, the bytes depend only on the sources and the versions of the compilers.
//!
//! This crate contains the sources, so a command that was installed without zig can build the interpreter later.

use crate::workspace::{self, write_if_new};
use crate::zig::Zig;
use crate::{BuildFolder, file};
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{fmt, fs, io};

/// A complete Raft as a script.
pub const RAFT: &str = include_str!("../script/raft.js");
/// The type declarations for scripts.
pub const TYPES: &str = include_str!("../script/raft.d.ts");
/// The file that makes an editor use them.
pub const EDITOR_SETTINGS: &str = include_str!("../script/jsconfig.json");

/// The name of the interpreter among guests.
pub const NAME: &str = "interpreter";
/// The path of the interpreter in the built page.
pub const PAGE_PATH: &str = "script/interpreter.wasm";

/// The version of zig that builds the interpreter of a release.
const ZIG_VERSION: &str = "0.17.1";
const QUICKJS_CRATE: &str = "rquickjs-sys";
const QUICKJS_VERSION: &str = "0.15.0";
const QUICKJS_CHECKSUM: &str = "a0204d8d85764c3e52c58764a91cfcd962d4f3eeb7cba6f37f570e86d4c3a940";

/// The files of that crate that `glue.c` does not include.
const QUICKJS_FILES: [&str; 4] = ["quickjs/dtoa.c", "quickjs/libregexp.c", "quickjs/libunicode.c", "wasm-shim/shim.c"];

/// `NDEBUG` and `-g0` keep paths out of the module.
const C_FLAGS: &str = "cc -c -target wasm32-freestanding -mcpu=generic+bulk_memory -Os -g0 -w -fhosted -fbuiltin \
    -fno-sanitize=all -fno-stack-protector -fvisibility=hidden \
    -DNDEBUG -D_GNU_SOURCE -DEMSCRIPTEN -DFE_DOWNWARD=0 -DFE_UPWARD=0 \
    -Iquickjs -Ivendor/wasi-libc/include -Iwasm-shim/include";

/// The size of the module's stack: the limit that `glue.c` gives a script, plus 64 KiB for the functions that do not
/// check that limit.
const STACK_BYTES: u32 = 320 << 10;

macro_rules! sources {
    ($($name:literal)*) => {
        &[$(($name, include_str!(concat!("../interpreter/", $name)))),*]
    };
}

const SOURCES: &[(&str, &str)] = sources!(
    "builtins.js" "clients.rs" "clock.rs" "command.rs" "datagram.rs" "exports.rs" "failure.rs" "glue.c" "journal.rs"
    "lib.rs" "location.rs" "memory.rs" "node.rs" "prelude.js" "quickjs.rs" "script.rs" "steps.rs" "storage.rs"
);

/// The reason why there is no interpreter.
#[derive(Debug)]
pub enum Unbuilt {
    /// The user has no zig.
    NoZig,
    /// A tool has failed.
    Failed(String),
}

impl fmt::Display for Unbuilt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NoZig => write!(
                f,
                "scripts need an interpreter, which raftbox compiles once with zig\n  \
                 install that: pip install ziglang=={ZIG_VERSION}"
            ),
            Self::Failed(reason) => write!(f, "the interpreter of scripts does not build: {reason}"),
        }
    }
}

impl std::error::Error for Unbuilt {}

impl From<String> for Unbuilt {
    fn from(reason: String) -> Self {
        Self::Failed(reason)
    }
}

impl From<io::Error> for Unbuilt {
    fn from(error: io::Error) -> Self {
        Self::Failed(error.to_string())
    }
}

/// Returns the interpreter, and builds it in `folder` unless it is there. `abi` has the sources of `raftbox-abi`.
///
/// # Errors
/// If it needs a build, and that is impossible.
pub fn interpreter(folder: &Path, abi: &[(&str, &str)]) -> Result<Vec<u8>, Unbuilt> {
    let mut hasher = DefaultHasher::new();
    (SOURCES, abi, include_str!("script.rs")).hash(&mut hasher);
    let kept = folder.join(format!("{:016x}.wasm", hasher.finish()));
    if let Ok(module) = fs::read(&kept) {
        return Ok(module);
    }

    let zig = Zig::find()?.ok_or(Unbuilt::NoZig)?;
    let build_folder = BuildFolder::lock(folder)?;
    // Another process can have built it while this one waited for the lock.
    if !kept.exists() {
        eprintln!("Building the interpreter of scripts, which takes half a minute the first time.");
        if zig.version != ZIG_VERSION {
            eprintln!("warning: with zig {}, scripts get other digests than with zig {ZIG_VERSION}", zig.version);
        }
        build(&build_folder, &zig, abi)?;

        // Readers take no lock, so the file must appear whole.
        let unfinished = kept.with_extension("tmp");
        fs::copy(file(&build_folder.path, NAME), &unfinished)?;
        fs::rename(unfinished, &kept)?;
    }
    Ok(fs::read(kept)?)
}

fn build(folder: &BuildFolder, zig: &Zig, abi: &[(&str, &str)]) -> Result<(), Unbuilt> {
    write_workspace(&folder.path, abi)?;
    let dependencies = folder.dependencies(Path::new("."))?;
    let quickjs = dependencies.iter().find(|(_, name)| *name == format!("{QUICKJS_CRATE}-{QUICKJS_VERSION}"));
    let (quickjs, _) = quickjs.ok_or(format!("cargo has not downloaded {QUICKJS_CRATE}"))?;

    let sources = folder.path.join(NAME).join("src");
    copy_with_statement_lines(&quickjs.join("quickjs/quickjs.c"), &sources.join("quickjs.c"))?;
    let mut link_args = vec![format!("-zstack-size={STACK_BYTES}")];
    for source in QUICKJS_FILES.iter().map(PathBuf::from).chain([sources.join("glue.c")]) {
        link_args.push(compile_c(zig, quickjs, &source, &folder.path)?);
    }
    fs::write(folder.path.join("libc.a"), fs::read(quickjs.join("vendor/wasi-libc/lib/libc.a"))?)?;
    link_args.push("libc.a".into());

    // The licence of QuickJS asks that each copy has its text. The new time of `lib.rs` also makes cargo link again.
    let licence = fs::read(quickjs.join("quickjs/LICENSE"))?;
    let section =
        format!("#[unsafe(link_section = \"licence\")] static LICENCE: [u8; {}] = {licence:?};", licence.len());
    fs::write(sources.join("lib.rs"), fs::read_to_string(sources.join("lib.rs"))? + &section)?;

    Ok(folder.compile(NAME, Path::new("."), &dependencies, &link_args)?)
}

/// Writes the guest, and a second package that is never built. That one only makes cargo download QuickJS.
fn write_workspace(folder: &Path, abi: &[(&str, &str)]) -> io::Result<()> {
    for (package, files) in [("abi", abi), (NAME, SOURCES), ("download", &[("lib.rs", "")])] {
        for (path, text) in files {
            // Git can check the sources out with other line ends, and the prelude is part of the module.
            write_if_new(&folder.join(package).join("src").join(path), text.replace("\r\n", "\n").as_bytes())?;
        }
    }

    let manifest = workspace::manifest("download", "", &format!("{QUICKJS_CRATE} = \"={QUICKJS_VERSION}\"\n"));
    write_if_new(&folder.join("download/Cargo.toml"), manifest.as_bytes())?;
    fs::write(folder.join("Cargo.lock"), workspace::lock_file_with(QUICKJS_CRATE, QUICKJS_VERSION, QUICKJS_CHECKSUM))?;
    workspace::write_manifests(folder, NAME, &["download"])
}

/// Copies QuickJS with one more call in its parser. Without that, a statement such as `var log = []` has no line.
fn copy_with_statement_lines(original: &Path, copy: &Path) -> Result<(), Unbuilt> {
    const STATEMENT_START: &str = "label_name = JS_ATOM_NULL;";

    let text = fs::read_to_string(original)?;
    if text.matches(STATEMENT_START).count() != 1 {
        return Err(format!("{} has another parser of statements", original.display()).into());
    }
    Ok(write_if_new(copy, text.replace(STATEMENT_START, &format!("emit_source_loc(s); {STATEMENT_START}")).as_bytes())?)
}

/// Compiles a file of C into `folder`, and returns the name of the object. zig has a cache of its own.
fn compile_c(zig: &Zig, quickjs: &Path, source: &Path, folder: &Path) -> Result<String, Unbuilt> {
    let object = format!("{}.o", source.file_stem().unwrap_or_default().display());
    let mut command = Command::new(&zig.program);
    command.current_dir(quickjs).args(C_FLAGS.split_whitespace()).arg(source).arg("-o").arg(folder.join(&object));
    command.envs(["ZIG_LOCAL_CACHE_DIR", "ZIG_GLOBAL_CACHE_DIR"].map(|name| (name, folder.join("zig"))));

    if !command.status()?.success() {
        return Err(format!("zig cannot compile {}; the errors are above", source.display()).into());
    }
    Ok(object)
}

//! The C compiler, archiver and linker for Rust builds. Each is a copy of the rustc wrapper that calls zig or Rust's linker.
//!
//! C code is compiled as for Unix, with threads, because its WASI variant differs from production. There, SQLite has no WAL and a lock
//! that outlives a crash, and aws-lc has no mutexes. The wrapper contains this file, so it uses only the standard library.

use std::path::Path;
use std::process::Command;

/// The variable with the path of zig. Users can set it, and raftbox sets it for the wrapper.
pub(crate) const ZIG: &str = "RAFTBOX_ZIG";
/// The variable with the folder of our headers and of zig's cache.
pub(crate) const FOLDER: &str = "RAFTBOX_C_FOLDER";
/// The variable with the path of Rust's linker.
pub(crate) const LINKER: &str = "RAFTBOX_C_LINKER";
pub(crate) const CC: &str = "raftbox-cc";
pub(crate) const CXX: &str = "raftbox-c++";
pub(crate) const AR: &str = "raftbox-ar";
pub(crate) const LD: &str = "raftbox-ld";

pub(crate) const NO_CXX: &str = "needs C++, and raftbox builds only C code";
/// The advice on how to exclude any crate from a build for raftbox.
pub(crate) const AVOID_ADVICE: &str = "To do without a crate in raftbox, move your dependency to \
    `[target.'cfg(not(target_env = \"p2\"))'.dependencies]`, and put its uses under the same `cfg`";

/// The flags before those of a build script. zig would remove assertions, and WASI's headers hide what it only emulates.
const FIRST: &str = "cc --target=wasm32-wasi -matomics -mbulk-memory -pthread -UNDEBUG -U__wasi__ -D__unix__ -D__unix \
    -D_WASI_EMULATED_MMAN -D_WASI_EMULATED_SIGNAL -D_WASI_EMULATED_GETPID -D_WASI_EMULATED_PROCESS_CLOCKS";
/// Compiler errors that are switched off, because code that compiles on Linux causes them. WASI's headers declare fewer functions (the
/// linker names those that are really missing), and its `size_t` is a `long` of 32 bits.
const FORGIVEN: [&str; 3] = ["implicit-function-declaration", "int-conversion", "incompatible-pointer-types"];
/// The starts of the flags of a build script, or of the user's `CFLAGS`, that ours replace.
const REPLACED: [&str; 7] = ["--target=", "--sysroot=", "-march=", "-mtune=", "-fPIC", "-O", "-g"];
/// The flags after those of a build script. Without the optimiser, a TLS handshake takes seconds.
const LAST: &str = "-O2 -g0 -fno-sanitize=undefined -fno-stack-protector -Wno-error -Wno-date-time";

/// Returns the flags that undo the choices of a package for WASI.
fn of_package(package: &str) -> &'static [&'static str] {
    match package {
        "libsqlite3-sys" => &["-USQLITE_THREADSAFE", "-DSQLITE_THREADSAFE=1", "-D__linux__"],
        // The Rust crate uses neither the sockets nor the terminal code of aws-lc.
        "aws-lc-sys" => &["-DOPENSSL_NO_SOCK", "-DOPENSSL_NO_TTY"],
        _ => &[],
    }
}

/// Returns the command for a call of one of the tools, or `None` for any other name. `variable` reads the environment.
pub(crate) fn tool(name: &str, args: &[String], variable: &dyn Fn(&str) -> String) -> Result<Option<Command>, String> {
    let mut command = Command::new(variable(if name == LD { LINKER } else { ZIG }));
    let has_cxx = args.iter().any(|arg| [".cc", ".cpp", ".cxx"].iter().any(|end| arg.ends_with(end)));
    match name {
        CC if !has_cxx => command.args(compiler_arguments(args, variable)),
        CC | CXX => return Err(format!("{} {NO_CXX}", variable("CARGO_PKG_NAME"))),
        AR => command.arg("ar").args(args),
        // Otherwise a missing variable silently gets the address 0. A missing function stays an import.
        LD => command.args(args.iter().map(|arg| if arg == "--allow-undefined" { "--import-undefined" } else { arg })),
        _ => return Ok(None),
    };
    command.envs(["ZIG_GLOBAL_CACHE_DIR", "ZIG_LOCAL_CACHE_DIR"].map(|name| (name, variable(FOLDER))));
    // This fixes `__DATE__` and `__TIME__`.
    command.env("SOURCE_DATE_EPOCH", "0");
    Ok(Some(command))
}

fn compiler_arguments(given: &[String], variable: &dyn Fn(&str) -> String) -> Vec<String> {
    let [package, sources, built] = ["CARGO_PKG_NAME", "CARGO_MANIFEST_DIR", "OUT_DIR"].map(variable);
    // A `wasm-shim` folder has headers for targets without a C library. They would hide the real ones.
    let mut given =
        crate::wrapper::without_flag(given.to_vec(), "-I", |folder| Path::new(folder).ends_with("wasm-shim"));
    given.retain(|arg| !REPLACED.iter().any(|start| arg.starts_with(start)));
    let mut args = Vec::from_iter(FIRST.split(' ').map(str::to_owned));
    args.push(format!("-I{}/include", variable(FOLDER)));
    // `__FILE__` must be the same on any machine. `OUT_DIR` is mapped only if used: zig's cache reuses an object only for equal flags.
    args.push(format!("-ffile-prefix-map={sources}={package}"));
    if given.iter().any(|arg| arg.contains(&built) && !arg.ends_with(".o")) {
        args.push(format!("-ffile-prefix-map={built}={package}"));
    }
    args.extend(given);
    args.extend(of_package(&package).iter().copied().chain(LAST.split(' ')).map(str::to_owned));
    args.extend(FORGIVEN.map(|error| format!("-Wno-{error}")));
    args
}

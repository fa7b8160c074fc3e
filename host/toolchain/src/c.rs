//! Compiles and links the C code of Rust crates, such as SQLite, for raftbox's simulated machine.
//!
//! Cargo calls raftbox's own program, the *wrapper*, in place of rustc. Copies of that program, under the names below,
//! also serve as the C tools of a build. Each rewrites its arguments, and then runs the real tool:
//!
//! | name | runs |
//! |---|---|
//! | `raftbox-cc` | `zig cc`, with raftbox's flags around those of the build script |
//! | `raftbox-c++` | nothing: it reports that C++ is not supported |
//! | `raftbox-ar` | `zig ar` |
//! | `raftbox-ld` | Rust's linker |
//!
//! C code is compiled as for Unix, with threads, because its variant for WASI differs from production. For WASI, SQLite
//! has no WAL, and its lock outlives a crash. aws-lc has no mutexes.
//!
//! The wrapper is compiled from this file without cargo, so it uses only the standard library.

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

/// The flags before those of a build script. `-UNDEBUG` keeps the assertions that zig would remove. The macros
/// `_WASI_EMULATED_*` reveal functions that WASI only emulates, and that its headers otherwise hide.
const LEADING_FLAGS: &str = "cc --target=wasm32-wasi -matomics -mbulk-memory -pthread -UNDEBUG -U__wasi__ -D__unix__ -D__unix \
    -D_WASI_EMULATED_MMAN -D_WASI_EMULATED_SIGNAL -D_WASI_EMULATED_GETPID -D_WASI_EMULATED_PROCESS_CLOCKS";
/// Compiler errors that are switched off, because code that compiles on Linux causes them. WASI's headers declare fewer
/// functions (the linker names those that are really missing), and its `size_t` is a `long` of 32 bits.
const DISABLED_ERRORS: [&str; 3] = ["implicit-function-declaration", "int-conversion", "incompatible-pointer-types"];
/// The starts of the flags of a build script, or of the user's `CFLAGS`, that ours replace.
const REPLACED_FLAG_PREFIXES: [&str; 7] = ["--target=", "--sysroot=", "-march=", "-mtune=", "-fPIC", "-O", "-g"];
/// The flags after those of a build script. Without the optimiser, a TLS handshake takes seconds.
const TRAILING_FLAGS: &str = "-O2 -g0 -fno-sanitize=undefined -fno-stack-protector -Wno-error -Wno-date-time";

/// Returns the flags that undo the choices of a package for WASI.
fn flags_for_package(package: &str) -> &'static [&'static str] {
    match package {
        "libsqlite3-sys" => &["-USQLITE_THREADSAFE", "-DSQLITE_THREADSAFE=1", "-D__linux__"],
        // The Rust crate uses neither the sockets nor the terminal code of aws-lc.
        "aws-lc-sys" => &["-DOPENSSL_NO_SOCK", "-DOPENSSL_NO_TTY"],
        _ => &[],
    }
}

/// Returns the real command for a call of one of the four tools, or `None` if `name` is none of them.
pub(crate) fn tool(name: &str, args: &[String], env_var: &dyn Fn(&str) -> String) -> Result<Option<Command>, String> {
    let mut command = Command::new(env_var(if name == LD { LINKER } else { ZIG }));
    let has_cxx_source = args.iter().any(|arg| [".cc", ".cpp", ".cxx"].iter().any(|end| arg.ends_with(end)));
    match name {
        CC if !has_cxx_source => command.args(compiler_arguments(args, env_var)),
        CC | CXX => return Err(format!("{} {NO_CXX}", env_var("CARGO_PKG_NAME"))),
        AR => command.arg("ar").args(args),
        // With `--allow-undefined`, a missing variable silently gets the address 0. A missing function stays an import.
        LD => command.args(args.iter().map(|arg| if arg == "--allow-undefined" { "--import-undefined" } else { arg })),
        _ => return Ok(None),
    };

    command.env("ZIG_GLOBAL_CACHE_DIR", env_var(FOLDER));
    command.env("ZIG_LOCAL_CACHE_DIR", env_var(FOLDER));
    // This fixes `__DATE__` and `__TIME__`.
    command.env("SOURCE_DATE_EPOCH", "0");
    Ok(Some(command))
}

/// Returns the arguments of zig, given those that a build script passes to its C compiler.
fn compiler_arguments(script_args: &[String], env_var: &dyn Fn(&str) -> String) -> Vec<String> {
    let package = env_var("CARGO_PKG_NAME");
    let package_folder = env_var("CARGO_MANIFEST_DIR");
    let out_dir = env_var("OUT_DIR");

    // A `wasm-shim` folder has headers for targets without a C library. They would hide the real ones.
    let mut script_args =
        crate::wrapper::without_flag(script_args.to_vec(), "-I", |folder| Path::new(folder).ends_with("wasm-shim"));
    script_args.retain(|arg| !REPLACED_FLAG_PREFIXES.iter().any(|prefix| arg.starts_with(prefix)));

    let mut args: Vec<String> = LEADING_FLAGS.split(' ').map(str::to_owned).collect();
    args.push(format!("-I{}/include", env_var(FOLDER)));

    // `__FILE__` must be the same on any machine. `OUT_DIR` is mapped only if a source or header is there, because
    // zig's cache reuses an object only for equal flags.
    args.push(format!("-ffile-prefix-map={package_folder}={package}"));
    if script_args.iter().any(|arg| arg.contains(&out_dir) && !arg.ends_with(".o")) {
        args.push(format!("-ffile-prefix-map={out_dir}={package}"));
    }

    args.extend(script_args);
    args.extend(flags_for_package(&package).iter().copied().map(str::to_owned));
    args.extend(TRAILING_FLAGS.split(' ').map(str::to_owned));
    args.extend(DISABLED_ERRORS.map(|error| format!("-Wno-{error}")));
    args
}

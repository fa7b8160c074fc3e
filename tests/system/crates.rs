//! Rust projects with crates or constants that do not compile for WASI as they are.

use crate::tools::{command_in, folder_with, write_files};
use tempfile::TempDir;

/// Returns a project with these dependencies and files.
fn project(dependencies: &str, files: &[(&str, &str)]) -> TempDir {
    let manifest = format!("[package]\nname = 'app'\nedition = '2024'\n[workspace]\n[dependencies]\n{dependencies}");
    folder_with(&[&[("Cargo.toml", manifest.as_str())], files].concat())
}

#[test]
fn signal_hook_and_tokio_both_get_sigterm() {
    const SERVER: &str = r#"
        use tokio::signal::unix::{SignalKind, signal};

        fn main() {
            let mut signals = signal_hook::iterator::Signals::new([signal_hook::consts::SIGTERM]).unwrap();
            let waiter = std::thread::spawn(move || signals.forever().next());

            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
            runtime.block_on(async { signal(SignalKind::terminate()).unwrap().recv().await });
            println!("both have got signal {}", waiter.join().unwrap().unwrap());
        }"#;
    const CLUSTER: &str =
        "nodes = 1\nfor = '1s'\nprogram.rust = '.'\nstep = [{ at = '100ms', do = 'terminate', node = 'S1' }]\n";
    let dependencies = "signal-hook = '0.3'\ntokio = { version = '1', features = ['rt', 'signal'] }\n";
    let project = project(dependencies, &[("src/main.rs", SERVER), ("c.toml", CLUSTER)]);

    let (said, code) = command_in(&project, "cluster c.toml");
    assert!(code == 0 && said.contains("S1: both have got signal 15"), "{said}");
}

#[test]
fn a_raised_signal_reaches_the_handlers_of_signal_hook() {
    let test = include_str!("../programs/newest/tests/signal-hook.rs");
    let project = project("signal-hook = '0.4'\n", &[("src/lib.rs", test)]);

    let (said, code) = command_in(&project, "cargo test --seeds 0..20 --twice");
    assert_eq!(code, 0, "{said}");
}

#[test]
fn opentelemetry_exports_a_span_with_its_default_features() {
    let test = include_str!("../programs/newest/tests/opentelemetry-http.rs");
    let dependencies = "opentelemetry = '0.33'\nopentelemetry-otlp = '0.33'\nopentelemetry_sdk = '0.33'\n";
    let project = project(dependencies, &[("src/lib.rs", test)]);

    let (said, code) = command_in(&project, "cargo test --seeds 0..5 --twice");
    assert_eq!(code, 0, "{said}");
}

#[test]
fn an_old_socket2_sets_the_probes_of_keepalive() {
    // Before 0.6, socket2 can read these options only on the systems that it knows.
    const TEST: &str = r#"
        use socket2::{Domain, Socket, TcpKeepalive, Type};
        use std::os::fd::AsRawFd;

        unsafe extern "C" {
            fn getsockopt(fd: i32, level: i32, name: i32, value: &mut i32, len: &mut u32) -> i32;
        }

        #[test]
        fn passes() {
            let socket = Socket::new(Domain::IPV4, Type::STREAM, None).unwrap();
            let keepalive = TcpKeepalive::new().with_interval(std::time::Duration::from_secs(7)).with_retries(3);
            socket.set_tcp_keepalive(&keepalive).unwrap();

            const IPPROTO_TCP: i32 = 6;
            const TCP_KEEPINTVL: i32 = 5;
            const TCP_KEEPCNT: i32 = 6;
            for (name, expected) in [(TCP_KEEPINTVL, 7), (TCP_KEEPCNT, 3)] {
                let mut value = 0;
                assert_eq!(unsafe { getsockopt(socket.as_raw_fd(), IPPROTO_TCP, name, &mut value, &mut 4) }, 0);
                assert_eq!(value, expected);
            }
        }"#;
    let project = project("socket2 = { version = '0.5', features = ['all'] }\n", &[("src/lib.rs", TEST)]);

    let (said, code) = command_in(&project, "cargo test");
    assert_eq!(code, 0, "{said}");
}

#[test]
fn a_constant_that_needs_64_bits_is_named_with_its_line() {
    // rustc accepts a cast, which silently loses the high bits.
    const CAST: &str = "#[test]\nfn passes() {\n    std::hint::black_box((5_u64 << 30) as usize);\n}\n";
    let project = project("", &[("src/lib.rs", CAST)]);
    let (said, code) = command_in(&project, "cargo test");
    assert!(code == 0 && said.contains("warning: src/lib.rs:3: the constant 5368709120 needs 64 bits"), "{said}");

    // Only rustc knows the types and the values of these.
    const ERRORS: &str = "const GIB: usize = 1 << 30;\npub const CACHE: usize = 8 * GIB;\n\
        pub fn is_large(bytes: &[u8]) -> bool {\n    bytes.len() > 1 << 32\n}\n";
    for (source, line) in [(ERRORS, 2), (&ERRORS.replace("8 * GIB", "GIB"), 4)] {
        write_files(project.path(), &[("src/lib.rs", source)]);
        let (said, code) = command_in(&project, "cargo test");
        let note = said.lines().find(|line| line.contains("this constant needs 64 bits")).expect(&said);
        assert!(code == 1 && note.contains(&format!("src/lib.rs:{line}")), "{said}");
    }
}

# shellcheck shell=bash disable=SC2034,SC2154 # .ci/suites includes this file, and they share variables.
# The suites of Rust: those of the installed standard library, and of three crates from the registry. Each becomes a package in the
# current folder, which both sides test. The files of a suite are modules of few programs, because a program is slow to build.
rust_suites=(std::fs std::net std::sync std::thread tempfile parking_lot tokio)

# Writes the manifest, with these lines below its dependencies.
rust_manifest() {
  printf '%s\n' '[package]' 'name = "suite"' 'version = "0.0.0"' "edition = \"$1\"" '[workspace]' '[profile.dev]' 'debug = false' \
    '[lints.rust]' 'warnings = "allow"' '[dependencies]' "${@:2}" > new/Cargo.toml
}

# Prints the folder with the newest version of a crate.
rust_download() {
  mkdir -p "$scratch/$1/src" && touch "$scratch/$1/src/lib.rs"
  printf '%s\n' '[package]' 'name = "download"' 'edition = "2021"' '[dependencies]' "$1 = \"*\"" > "$scratch/$1/Cargo.toml"
  cargo metadata --quiet --format-version 1 --manifest-path "$scratch/$1/Cargo.toml" |
    jq --raw-output --arg name "$1" '.packages[] | select(.name == $name) | .manifest_path | rtrimstr("/Cargo.toml")'
}

# Makes a file in tests/files a module of a program.
rust_join() { echo "#[path = \"files/$2.rs\"] mod $2;" >> "new/tests/$1.rs"; }

# Removes from these files each function with a line that matches the pattern in the first argument, and prints its name.
rust_without() {
  local file
  for file in "${@:2}"; do
    pattern=$1 awk -v out="$file" '
      { lines[NR] = $0 }
      /^ *(pub )?(async )?fn / { last = NR }
      last && !/^ *\/\// && $0 ~ ENVIRON["pattern"] { removed[last] }
      END {
        for (at = 1; at <= NR; at++) {
          if (at in removed) print FILENAME ": " lines[at]
          print (at in removed ? "#[cfg(any())] " : "") lines[at] > out
        }
      }' "$file"
  done
}

# The tests of `std` are modules of it. Here `crate` has its public items instead.
rust_std() {
  local from own=new/tests/files root=new/tests/all.rs
  from=$(rustc --print sysroot)/lib/rustlib/src/rust/library/std
  [ -d "$from" ] || { echo 'error: this suite needs: rustup component add rust-src' >&2; exit 2; }
  rust_manifest 2024 'libc = "0.2"' 'rand = { version = "0.9", default-features = false }' 'rand_xorshift = "0.4"'
  case $1 in
    fs)
      cp "$from/src/fs/tests.rs" "$from/src/test_helpers.rs" "$own"
      echo '#![feature(assert_matches, core_io_borrowed_buf, dirfd, read_buf, read_buf_at, fs_set_times, io_error_uncategorized, io_error_more)]
        use std::*; #[path = "files"] mod fs { pub use std::fs::*; mod tests; }' > "$root"
      rust_join all test_helpers
      # It reads a private field.
      rust_without 'dir_entry\.0' "$own/tests.rs"
      ;;
    net)
      # The tests of `IpAddr` and `SocketAddr` name other machines.
      cp "$from/src/net/test.rs" "$own" && cp "$from/src/net/tcp/tests.rs" "$own/tcp.rs" && cp "$from/src/net/udp/tests.rs" "$own/udp.rs"
      echo '#![feature(core_io_borrowed_buf, read_buf, tcp_linger, io_error_uncategorized)]
        use std::*; #[path = "files"] mod net { pub use std::net::*; pub use std::{io, io::prelude::*}; pub mod test; mod tcp; mod udp; }' > "$root"
      rust_without 'udpsock\.0' "$own/udp.rs"
      ;;
    sync)
      # The only test in `src/sync` calls a private function.
      cp -r "$from/tests/sync" "$from/tests/common" new/tests && { echo '#![feature(sync_poison_mod)]'; cat "$from/tests/sync/lib.rs"; } > new/tests/sync/main.rs
      ;;
    thread)
      cp "$from/src/thread/tests.rs" "$own" && cp "$from/tests/thread.rs" "$own/public.rs" && cp -r "$from/tests/thread_local" "$own"
      echo '#![feature(cfg_target_thread_local, thread_sleep_until)]
        use std::*; #[path = "files"] mod thread { pub use std::thread::*; mod tests; }
        #[path = "files/thread_local/lib.rs"] mod thread_local;' > "$root"
      rust_join all public
      rust_without current_os_id "$own/tests.rs"
      ;;
  esac
}

rust_tempfile() {
  local file
  rust_manifest 2021 "tempfile = \"=${1##*-}\"" 'fastrand = "2"'
  cp "$1"/tests/*.rs new/tests/files
  for file in "$1"/tests/*.rs; do file=$(basename "$file" .rs) && rust_join "$file" "$file"; done
}

# Most of its tests are in its sources.
rust_parking_lot() {
  cp -r "$1"/{src,tests,Cargo.toml} new && echo '[workspace]' >> new/Cargo.toml
}

# The tests in its sources are left out: they test private items.
rust_tokio() {
  local file features=(full test-util fs io-util io-std macros net process rt rt-multi-thread signal sync time)
  rust_manifest 2021 "tokio = { version = \"=${1##*-}\", features = [\"full\", \"test-util\"] }" 'tokio-test = "0.4"' \
    'tokio-stream = "0.1"' 'futures = "0.3"' 'futures-test = "0.3"' 'async-stream = "0.3"' 'futures-concurrency = "7"' 'bytes = "1"' \
    'pin-project-lite = "0.2"' 'libc = "0.2"' 'rand = "0.10"' 'socket2 = "0.6"' 'tempfile = "3"' "[target.'cfg(unix)'.dependencies]" \
    'nix = { version = "0.32", features = ["fs", "socket"] }' '[features]' "default = [$(printf '"%s",' "${features[@]}")]" "${features[@]/%/ = []}"
  cp -r "$1"/tests/* new/tests/files
  # raftbox leaves out the code for Unix of a whole program if a part of it does not compile. So such files stay among themselves.
  for file in "$1"/tests/[a-z]*.rs; do
    file=$(basename "$file" .rs)
    case $file in
      # The first only checks types. The second can leave processes of strace behind.
      async_send_sync | process_issue_7144) ;;
      signal_no_rt | signal_panic | fs* | tcp_* | udp | uds_datagram | uds_split | net_[!u]*) rust_join system "$file" ;;
      io_async_fd | net_unix_pipe | uds_cred | uds_socket | process_* | signal_* | rt_blocking_thread_exhaust) rust_join lacking "$file" ;;
      io_panic | rt_unstable_eager_driver_handoff) rust_join not_unix "$file" ;;
      uds_stream) rust_join not_linux "$file" ;;
      rt_*) rust_join runtime "$file" ;;
      *) rust_join others "$file" ;;
    esac
  done
  # One test uses an import of its file through `crate`.
  echo 'use tokio::time;' >> new/tests/others.rs
}

# Writes the package of a suite. Files that stay the same keep their times, so cargo does not build them again.
rust_package() {
  local file
  rm -rf new && mkdir -p new/tests/files
  case $1 in
    std::*) rust_std "${1#std::}" ;;
    *) file=$(rust_download "$1") && "rust_$1" "$file" ;;
  esac > removed.txt
  # A test may only reach its own servers. These texts name another host, another address than 127.0.0.1, or a fixed port to dial.
  local host='"([a-z-]+[.])+[a-z]+:[0-9]' four='"([0-9][0-9]?|[2-9][0-9][0-9]|1[013-9][0-9]|12[0-689])[.][0-9]+[.][0-9]+[.][0-9]+:[1-9]'
  while read -r file; do
    rust_without "$host|$four|\"[[][0-9a-f]+:|connect[(]\"[^\"]*:[1-9]" "$file"
  done < <(find new/tests -name '*.rs') >> removed.txt
  diff -r -x Cargo.lock new package > /dev/null 2>&1 || { rm -rf package && mv new package; }
}

# Each test has its own process, as in most seeds: the files of a program were not written to share one.
rust_on_linux() {
  local program jobs=4
  # Each process of this suite counts its ports from the same number.
  [ "$1" != std::net ] || jobs=1
  rust_package "$1"
  cd package || exit 2
  RUSTC_BOOTSTRAP=1 cargo test --tests --no-run --target-dir ../target --message-format json-render-diagnostics 2> ../build.txt |
    jq --raw-output '.executable // empty' > ../programs.txt || { cat ../build.txt >&2; exit 2; }
  while read -r program; do
    # The output of each process is written in one piece. With one thread, a test would print into the line of its result.
    # shellcheck disable=SC2016
    "$program" --list | sed -n 's/: test$//p' |
      xargs -r -n 1 -P "$jobs" sh -c 'printf "%s\n" "$(timeout 120 "$0" --test-threads 2 --exact "$1" 2>&1)"' "$program"
  done < ../programs.txt > ../linux.txt
  rust_passed ../linux.txt
}

# Prints the names of the tests that pass in an output.
rust_passed() { sed -n 's/^test \([^ ]*\) \(- should panic \)\?\.\.\. ok$/\1/p' "$1"; }

rust_in_raftbox() {
  (cd package && "$raftbox" cargo test --tests --seeds "$2") > "seed-$2.txt" 2>&1 || true
  rust_passed "seed-$2.txt"
}

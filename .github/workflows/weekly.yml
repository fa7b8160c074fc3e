# Tries the versions of Go, Rust and the patched libraries that have appeared since the last commit, and their release candidates.
# A failure here means that users will meet it soon. The summary of each job has the edits that miss.
# It also checks raftbox's own dependencies for new security advisories.
name: Weekly

on:
  schedule:
    - cron: "17 5 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  # The compilers and libraries of users' code.
  newest:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version: "1.26"
          cache: false
      - run: rustup default 1.95.0
      - name: Install zig, which compiles the C code of TLS
        run: pipx install ziglang==0.17.1 && echo "RAFTBOX_ZIG=python-zig" >> "$GITHUB_ENV"
      - run: cargo build --locked --release
      # With this shell, a failure before a pipe counts. raftbox would add the planted bugs to the summary.
      - name: Try the newest versions
        shell: bash
        run: env -u GITHUB_STEP_SUMMARY GOTOOLCHAIN=auto bash .ci/newest | tee -a "$GITHUB_STEP_SUMMARY"
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: logs
          path: ~/.cache/raftbox-newest/*.log

  # The compiler of raftbox itself.
  build:
    strategy:
      fail-fast: false
      matrix:
        rust: [stable, beta]
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install --no-self-update --profile minimal ${{ matrix.rust }} && rustup default ${{ matrix.rust }}
      - run: cargo run --locked --release

  advisories:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - run: rustup default 1.95.0
      - run: cargo install --locked --debug cargo-deny@0.20.2
      - run: cargo deny --locked --config .deny.toml check advisories

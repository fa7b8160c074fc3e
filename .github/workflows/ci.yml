name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: true

jobs:
  ci:
    name: ${{ matrix.job }}
    strategy:
      fail-fast: false
      matrix:
        # `script_lints` checks that each part of .ci/parts.sh is in exactly one of these lists.
        include:
          - job: first-build
            tier: run
            parts: readme_tests
          - job: system
            tier: run
            parts: system_tests
          - job: page
            tier: run
            parts: page_tests page_lints
          - job: lints
            tier: run
            parts: format_and_licences script_lints program_lints rust_lints documentation
          - job: installations
            tier: release
            parts: installations features same_guest oldest_crates bench_lints
          - job: costly
            tier: release
            parts: costly_tests
          - job: hunts
            tier: release
            parts: hunts suites taps native_findings examples benchmarks
          - job: pictures
            tier: release
            parts: pictures
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
        with:
          # `cargo install --git` fetches from this clone.
          fetch-depth: 0
      - uses: actions/setup-go@v7
        with:
          go-version: "1.26"
          cache: false
      - uses: actions/setup-node@v7
        with:
          node-version: 22
      # The hash of the built-in guest depends on the version of the compiler.
      - run: rustup default 1.95.0
      - name: Cache the downloads, and the builds of Go
        uses: actions/cache@v6
        with:
          path: |
            ~/.cargo/registry/index
            ~/.cargo/registry/cache
            ~/go/pkg/mod
            ~/.cache/go-build
          key: downloads-${{ matrix.job }}-${{ hashFiles('**/Cargo.lock', '**/go.sum', '.github/workflows/ci.yml') }}
          restore-keys: downloads-${{ matrix.job }}-
      # The job `first-build` compiles everything, as a new user does. The key has all files that decide how wasmtime is built, and
      # there are no `restore-keys`: `one_wasmtime` would count the build of an older key as a second one.
      - name: Cache the builds of cargo
        if: matrix.job != 'first-build'
        uses: actions/cache@v6
        with:
          path: |
            target/release/.fingerprint
            target/release/build
            target/release/deps
          key: builds-${{ matrix.job }}-${{ hashFiles('Cargo.lock', '**/Cargo.toml', '.cargo/config.toml', '.ci/parts.sh', '.ci/runner.sh', '.github/workflows/ci.yml') }}
      # Each job begins with `first_build`, so `one_wasmtime` compares the builds of all parts with that one.
      - run: bash .ci/${{ matrix.tier }} tools ${{ matrix.parts }} one_wasmtime
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: logs-${{ matrix.job }}
          path: target/ci/*.log

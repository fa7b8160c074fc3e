# A tag such as v0.1.3 builds the optimised command for each platform, tests each archive, and drafts a release with them.
# It uses no cache, so that the archives depend only on the tag.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  build:
    strategy:
      matrix:
        # A command that is built on an older Linux also runs on newer ones. This container is Debian 11, with glibc 2.31.
        include:
          - os: ubuntu-24.04
            container: rust:1.95.0-bullseye
          - os: ubuntu-24.04-arm
            container: rust:1.95.0-bullseye
          - os: macos-15
            container: ""
    runs-on: ${{ matrix.os }}
    container: ${{ matrix.container }}
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version: "1.26"
          cache: false
      # The hash of the built-in guest depends on the version of the compiler.
      - run: rustup default 1.95.0 && rustup component add llvm-tools
      - name: The tag is the version, and the version is kept
        run: |
          version=$(cargo pkgid -p raftbox | sed 's/.*[#@]//')
          test "$GITHUB_REF_NAME" = "v$version"
          test -d "host/scenarios/releases/$version"
      # Debian 11 has no package index any more, so uv takes the place of its pip.
      - uses: astral-sh/setup-uv@v7
        with:
          enable-cache: false
      - name: Install zig, which compiles the interpreter of scripts
        run: |
          uv venv target/tools/zig
          uv pip install --python target/tools/zig ziglang==0.17.1
          echo "RAFTBOX_ZIG=$PWD/target/tools/zig/bin/python-zig" >> "$GITHUB_ENV"
      - run: cargo dist
      - run: bash .ci/install target/dist/*.tar.gz
      - if: matrix.os == 'ubuntu-24.04'
        name: Pack the source packages
        run: cd target/package && tar czf "../dist/raftbox-${GITHUB_REF_NAME#v}-packages.tar.gz" ./*.crate Cargo.toml Cargo.lock
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.os }}
          path: target/dist/*.tar.gz
          if-no-files-found: error

  release:
    needs: build
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          merge-multiple: true
      - run: sha256sum ./*.tar.gz > SHA256SUMS
      - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes "See CHANGELOG.md in the archives." ./*.tar.gz SHA256SUMS
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}

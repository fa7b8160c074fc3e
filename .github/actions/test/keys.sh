#!/usr/bin/env bash
# Checks the inputs that choose raftbox, and writes the keys of the two caches: that of the command, and that of the project's builds.
set -euo pipefail

fail() {
  echo "::error title=raftbox::$1"
  exit 2
}

# Prints one hash for the names and the contents of the files that `find` has listed.
hash_files() { LC_ALL=C sort -z | xargs -0 shasum -a 256 /dev/null | shasum -a 256 | cut -c 1-32; }

if [ -n "$ARCHIVE" ]; then
  [[ $SHA256 =~ ^[0-9a-fA-F]{64}$ ]] || fail 'the input "archive" needs "sha256": its 64 digits from the SHA256SUMS of the release'
  version=$SHA256
else
  [ -z "$SHA256" ] || fail 'the input "sha256" needs "archive": the address of the archive that has this checksum'
  # A branch or a tag can move, so only the sources identify the build.
  version=$(cd "$GITHUB_ACTION_PATH/../../.." && find Cargo.toml Cargo.lock host node-guest -type f -print0 | hash_files)
fi
command=raftbox-$RUNNER_OS-$RUNNER_ARCH-$version

# Most of a build is that of the dependencies. So the cache changes with them and with the compilers, and not with each commit.
compilers=$({ go version || true; rustc --version || true; } 2> /dev/null | shasum -a 256 | cut -c 1-8)
lock_files=$(cd "$GITHUB_WORKSPACE" && find . \( -name .git -o -name target \) -prune -o \( -name go.sum -o -name Cargo.lock \) -print0 | hash_files)
project=$(printf '%s\n' "$NAME" "$PWD" | shasum -a 256 | cut -c 1-8)
older_builds=builds-$command-$compilers-$project-

{
  echo "command=$command"
  echo "builds=$older_builds$lock_files"
  echo "older-builds=$older_builds"
} >> "$GITHUB_OUTPUT"

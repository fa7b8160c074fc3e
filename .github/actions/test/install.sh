#!/usr/bin/env bash
# Installs the command from the archive of a release, or builds it from the sources around this action.
set -euo pipefail
root=$RUNNER_TEMP/raftbox
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

if [ -z "$ARCHIVE" ]; then
  cd "$GITHUB_ACTION_PATH/../../.."
  cargo install --locked --force --path host --root "$root" --target-dir "$work"
  exit
fi

curl --fail --silent --show-error --location --retry 3 --output "$work/archive" --url "$ARCHIVE"
if ! echo "$SHA256  $work/archive" | shasum -a 256 --check --status; then
  echo "::error title=raftbox::the archive has the SHA-256 $(shasum -a 256 < "$work/archive" | cut -c 1-64), but the input has $SHA256"
  exit 2
fi
tar xzf "$work/archive" -C "$work"
mkdir -p "$root/bin"
cp "$work"/raftbox-*/raftbox "$root/bin"

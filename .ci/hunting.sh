# shellcheck shell=bash disable=SC2034 # The scripts that include this file read its variables.
# The shared part of the checks here and of the scoreboards in benches: runs a search, and reads its JSON.
# It needs jq and `cargo build --release`. RAFTBOX can name another command.
set -euo pipefail
command -v jq > /dev/null || { echo 'error: this script needs jq' >&2; exit 2; }
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
raftbox=${RAFTBOX:-$root/target/release/raftbox}
[[ $raftbox != */* || $raftbox = /* ]] || raftbox=$PWD/$raftbox
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
# The JSON of the last search: an object for each failed seed, and a summary.
report=$scratch/report.json
# The folder for the clusters of real servers. It stays, to repeat a failure there.
there=${XDG_CACHE_HOME:-$HOME/.cache}/raftbox-servers
# The exit code of the script.
status=0

# Sets `now` to the CPU time of this shell and its finished children, in ms. A subshell would start at 0.
clock() {
  local part
  times > "$scratch/times"
  now=0
  for part in $(< "$scratch/times"); do
    [[ $part =~ ([0-9]+)m([0-9]+).([0-9]{3})s ]]
    now=$((now + BASH_REMATCH[1] * 60000 + 10#${BASH_REMATCH[2]}${BASH_REMATCH[3]}))
  done
}

# Runs raftbox with these arguments, and writes `report`. Sets `code` to the exit code, and `spent` to the CPU time in ms.
# A search without a summary ends the script, because it would look like a search that has found nothing.
search() {
  local own=() start
  while [ $# -gt 0 ] && [ "$1" != -- ]; do own+=("$1") && shift; done
  clock
  start=$now code=0
  "$raftbox" "${own[@]}" --format json "$@" > "$report" 2> "$scratch/errors" || code=$?
  clock
  spent=$((now - start))
  [[ $code = [013] && -n $(summary .seeds) ]] || { reject "raftbox ${own[*]} has no result; its exit code is $code"; exit 2; }
}

# Applies a filter of jq to the summary.
summary() { jq --raw-output "select(has(\"seeds\")) | $1" "$report"; }

# Prints one line for each failed seed, in order: the seed, the property and the message of its first failure. With a regular
# expression, only failures count whose "PROPERTY: MESSAGE" matches it.
failures() {
  jq --slurp --raw-output --arg pattern "${1:-}" '
    [.[] | .seed as $seed | .failures[]? | select("\(.property): \(.message)" | test($pattern)) | [$seed, .property, .message]]
    | unique_by(.[0])[] | @tsv' "$report"
}

# Prints the number of these lines.
count_failures() { failures "$@" | awk 'END { print NR }'; }

# Sets `seed`, `property` and `message` from the first of these lines. Fails if there is none.
first_failure() {
  IFS=$'\t' read -r seed property message <<< "$(failures "$@")"
  [ -n "$seed" ]
}

# Prints an error below the failures of the last search. The script continues, and fails at its end.
reject() {
  status=1
  { cat "$scratch/errors"; failures || true; echo "error: $1"; } >&2
}

# Prints the name, the oldest and the newest tested version of each `Patch` in a list of raftbox.
patches() {
  local list rows
  list=$(sed -n "/const $2: /,/^];/p" "$root/host/toolchain/src/$1" | tr -d ' \n')
  rows=$(grep -o 'Patch{[a-z]*:"[^"]*",versions:\["[^"]*","[^"]*"' <<< "$list" | cut -d '"' -f 2,4,6 | tr '"' ' ')
  [[ $list = *"[Patch;$(wc -l <<< "$rows")]"* ]] || { echo "error: cannot read each row of $2 in $1" >&2; exit 2; }
  echo "$rows"
}

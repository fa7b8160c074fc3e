#!/usr/bin/env bash
# Runs the kept files of the project in this folder, and then searches until the budget ends.
set -euo pipefail
root=$RUNNER_TEMP/raftbox
echo "$root/bin" >> "$GITHUB_PATH"

# The user's files must come before the first flag. No shell reads these words.
read -r -d '' -a words <<< "$ARGUMENTS" || true
words+=(--budget "$BUDGET" --annotate --artifacts "$root/artifacts")
[[ " $ARGUMENTS" == *[[:space:]]--seed* ]] || words+=(--seeds 0..1000000)
case $FRESH_SEEDS in
  true) words+=(--fresh-seeds) ;;
  false) ;;
  *) echo '::error title=raftbox::the input "fresh-seeds" must be true or false'; exit 2 ;;
esac

# An earlier use of the action in this job has uploaded its files already.
rm -rf "$root/artifacts"

# Go's builds follow this variable too, so one cache has everything.
status=0
XDG_CACHE_HOME=$root/cache "$root/bin/raftbox" test "${words[@]}" || status=$?

# Exit code 2 stands for a wrong input or a failed build. A cache cannot be replaced, so it must not get half a build.
[ $status = 2 ] || echo has-built=true >> "$GITHUB_OUTPUT"
exit $status

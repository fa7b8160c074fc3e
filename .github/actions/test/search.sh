#!/usr/bin/env bash
# Runs the kept files of the project in this folder, and then searches until the budget ends.
set -euo pipefail
root=$RUNNER_TEMP/raftbox
echo "$root/bin" >> "$GITHUB_PATH"

flags=(--budget "$BUDGET" --annotate --artifacts "$root/artifacts")
case $FRESH_SEEDS in
  true) flags+=(--fresh-seeds) ;;
  false) ;;
  *) echo '::error title=raftbox::the input "fresh-seeds" must be true or false'; exit 2 ;;
esac

# No shell reads the user's words. The flags go behind the files, and before the arguments of a test program.
read -r -d '' -a words <<< "$ARGUMENTS" || true
end=0
while [[ $end -lt ${#words[@]} && ! ${words[end]} =~ ^(--|--?args)$ ]]; do end=$((end + 1)); done
words=("${words[@]:0:end}" "${flags[@]}" "${words[@]:end}")

# An earlier use of the action in this job has uploaded its files already.
rm -rf "$root/artifacts"

# One cache has everything. Most of a first build of Go is its library, and Go ignores XDG_CACHE_HOME on macOS.
export GOCACHE=${GOCACHE:-$root/cache/go-build}
status=0
XDG_CACHE_HOME=$root/cache "$root/bin/raftbox" test "${words[@]}" || status=$?

# A cache cannot be replaced, so it must not get half a build. A pass or a failing seed shows that the build has ended.
if [ $status = 0 ] || [ -e "$root/artifacts/repeat.sh" ]; then
  echo has-built=true >> "$GITHUB_OUTPUT"
fi
exit $status

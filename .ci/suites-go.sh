# shellcheck shell=bash disable=SC2034,SC2154 # .ci/suites includes this file, and they share variables.
# The suites of Go, with `-short`: packages of the installed toolchain, and one from the registry.
go_suites=(context io/fs net net/http os os/exec os/signal path/filepath sync syscall testing time golang.org/x/sys/unix)

# Prints the names of the tests that pass in an output of `-v`. A test need not end its own output with a line break.
go_passed() { sed -n 's/^\(.*[^ ]\)\?--- PASS: \(Test[^ /]*\) .*/\2/p' "$1"; }

go_on_linux() {
  if [[ $1 = golang.org/x/sys/* ]]; then
    echo 'module suite' > go.mod
    go get "$1@latest" 2> get.txt || { cat get.txt >&2; exit 2; }
  fi
  go test -short -v -count=1 "$1" > linux.txt 2>&1 || true
  # The tests after a timeout would be missing on both sides. A background job causes one, because it ignores SIGINT.
  if grep '^panic: test timed out' linux.txt >&2; then
    echo "error: $1 does not finish on Linux; see $PWD" >&2
    exit 2
  fi
  go_passed linux.txt
}

# TestExec of syscall meets a limit, but before that it keeps 100 goroutines busy for minutes. In one seed,
# TestTransportGCRequest of net/http collects garbage until its timeout, which takes hours. Both count as not passed.
go_in_raftbox() {
  "$raftbox" go test "$1" -short -v --seeds "$2" -skip '^(TestExec|TestTransportGCRequest)$' > "seed-$2.txt" 2>&1 || true
  go_passed "seed-$2.txt"
}

# shellcheck shell=bash
# The shared part of benches/scoreboard and benches/rates: creates clusters with known bugs in the folder `there`.
# shellcheck source=.ci/hunting.sh
. "$(dirname "${BASH_SOURCE[0]}")/../.ci/hunting.sh"
planted=$root/tests/programs/planted
# With `no`, new clusters have no taps.
tap=yes

# Replaces the dependencies of the module in this folder by those of another version of its server.
pin() { rm go.mod go.sum && go mod init example.com/servers && go get "$1" && go mod tidy; }

# Applies a script of sed to a file. It fails if the file stays the same, because the cluster would then be another one.
edit() {
  sed -i.old -E "$2" "$1"
  ! cmp -s "$1" "$1.old" || { echo "error: '$2' changes nothing in $1" >&2; return 1; }
}

# Gives the cluster in this folder the default timeouts of its library. The times in its file grow with them.
# The raft of etcd has no defaults, so it gets those of etcd. raft-rs gets the tick of its own examples.
use_default_timeouts() {
  local file
  case $1 in
    around)
      edit cluster.toml 's/"-mode=\{mode\}"/&, "-beat=1s"/'
      edit cluster.toml 's/^timeout = "400ms"/timeout = "4s"/'
      ;;
    hashicorp-raft)
      edit server/main.go 's/timeout = 100 \* time.Millisecond/timeout = time.Second/'
      edit server/main.go '/config.HeartbeatTimeout, /d'
      for file in cluster.toml members.toml; do
        edit $file 's/"([1-9][0-9]*)(m?s)"/"\10\2"/g; s/^settle = .*/settle = "60s"/'
      done
      ;;
    raft-rs-584)
      edit src/main.rs 's/from_millis\(15\)/from_millis(100)/'
      edit src/main.rs 's/from_millis\(300\)/from_secs(3)/'
      edit src/main.rs '/(heartbeat|election)_tick: /d'
      for file in cluster.toml members.toml; do edit $file 's/"([1-9][0-9]*)(m?s)"/"\10\2"/g'; done
      ;;
    tap-raft-rs)
      edit src/main.rs 's/from_millis\(20\)/from_millis(100)/'
      edit src/node.rs '/(heartbeat|election)_tick: /d'
      ;;
    tap-etcd-raft)
      edit main.go 's/time.Tick\(40 /time.Tick(100 /'
      edit main.go 's/(ElectionTick: +)5,/\110,/'
      ;;
    *) echo "error: $1 has no default timeouts" >&2 && return 1 ;;
  esac
}

# Creates the folder of a cluster. The folder `NAME+default` has the cluster NAME with default timeouts.
create() {
  local library=vendor/github.com/hashicorp folder=$there/$1
  set -- "${1%+default}"
  case $1 in
    etcd-3.5.0 | around) cp -R "$root/tests/programs/$1" "$folder" ;;
    tap-*) cp -R "$root/tests/programs/taps/${1#tap-}" "$folder" ;;
    *) "$raftbox" new "$folder" --servers "${1%-[0-9]*}" ;;
  esac
  cd "$folder"
  case $1 in
    etcd-3.5.5) pin go.etcd.io/etcd/server/v3@v3.5.5 && sed -i.old -f "$planted/etcd-3.5.sed" server/main.go ;;
    etcd-3.5.0-example) pin go.etcd.io/etcd/server/v3@v3.5.0 && sed -i.old -f "$planted/etcd-3.5.sed" server/main.go ;;
    etcd-3.6.*) pin "go.etcd.io/etcd/server/v3@v${1#etcd-}" ;;
    etcd) grep -v maintenance/status members.toml > no-status.toml ;;
    nats-2.12.1) pin github.com/nats-io/nats-server/v2@v2.12.1 ;;
    raft-rs-584) sed -i.old -f "$planted/raft-rs-584.sed" src/main.rs ;;
    openraft-0.9.15) sed -i.old 's/=0.9.26/=0.9.15/' Cargo.toml ;;
    openraft) { cat members.toml && echo 'min_voters = 1'; } > one-voter.toml ;;
    tap-*)
      # Plain chaos replaces the short runs of the cases. These stores have no checksums, so they get no `rot`.
      sed -i.old -E '/^\[/,$d; /^(nodes|program|node\.use) /!d' cluster.toml
      printf '%s\n' 'profile = "chaos"' 'faults.rot = false' >> cluster.toml
      ;;
    hashicorp-raft)
      go mod vendor
      sed -i.old -f "$planted/switches.sed" $library/raft/{api,commitment,raft,replication,snapshot}.go $library/raft-boltdb/v2/bolt_store.go
      sed -i.old -f "$planted/members.sed" $library/raft/{api,commitment,raft}.go
      for file in switches members; do cp "$planted/$file.go.txt" $library/raft/$file.go; done
      # `--set planted=BUG` switches a bug on.
      sed -i.old 's/^\[program\]$/node.planted = "none"\n\n&\nenv.PLANTED = "{planted}"/' ./*.toml
      ;;
  esac
  [[ $folder != *+default ]] || use_default_timeouts "$1"
  [ "$tap" = yes ] || sed -i.old 's/^\[program\]$/&\ntap = false/' ./*.toml
  # The build is no part of the times.
  "$raftbox" hunt cluster.toml --seeds 0 --quiet || [ $? = 1 ]
}

# Creates the folder of a cluster, unless an earlier call has completed it.
prepare() {
  [[ ! -d $there/$1 || ! -f $there/$1.done ]] || return 0
  rm -rf "${there:?}/$1" "$there/$1.done"
  # To the left of `||`, a failed command would not end `create`, and a bug could stay unplanted.
  create "$1" > "$there/$1.txt" 2>&1 &
  wait $! || { cat "$there/$1.txt" >&2; exit 2; }
  touch "$there/$1.done"
}

# shellcheck shell=bash
# The shared part of benches/scoreboard and benches/rates: creates clusters with known bugs in the folder `there`.
# shellcheck source=.ci/hunting.sh
. "$(dirname "${BASH_SOURCE[0]}")/../.ci/hunting.sh"
planted=$root/tests/programs/planted
# With `no`, new clusters have no taps.
tap=yes

# Replaces the dependencies of the module in this folder by those of another version of its server.
pin() { rm go.mod go.sum && go mod init example.com/servers && go get "$1" && go mod tidy; }

# Creates the folder of a cluster.
create() {
  local library=vendor/github.com/hashicorp
  case $1 in
    etcd-3.5.0 | around) cp -R "$root/tests/programs/$1" "$there" ;;
    tap-*) cp -R "$root/tests/programs/taps/${1#tap-}" "$there/$1" ;;
    *) "$raftbox" new "$there/$1" --servers "${1%-[0-9]*}" ;;
  esac
  cd "$there/$1"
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
      sed -i.old -f "$planted/switches.sed" $library/raft/{api,commitment,raft,snapshot}.go $library/raft-boltdb/v2/bolt_store.go
      sed -i.old -f "$planted/members.sed" $library/raft/{api,commitment,raft}.go
      for file in switches members; do cp "$planted/$file.go.txt" $library/raft/$file.go; done
      # `--set planted=BUG` switches a bug on.
      sed -i.old 's/^\[program\]$/node.planted = "none"\n\n&\nenv.PLANTED = "{planted}"/' ./*.toml
      ;;
  esac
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

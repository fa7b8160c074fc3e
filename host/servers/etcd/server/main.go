// Server is a member of an etcd cluster. It runs etcd itself, with short timeouts and frequent snapshots.
package main

import (
	"flag"
	"fmt"
	"hash/crc32"
	"log"
	"net/http"
	"net/url"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/etcdserver"
)

func main() {
	config := embed.NewConfig()
	id := flag.Int("id", 1, "the number of this member")
	flag.Uint64Var(&config.SnapshotCount, "snapshot-count", 50, "the number of entries between two snapshots")
	flag.Uint64Var(&config.SnapshotCatchUpEntries, "catch-up", 10, "the number of entries that stay after a snapshot")
	flag.Parse()
	address := func(port int) []url.URL {
		return []url.URL{{Scheme: "http", Host: fmt.Sprintf("10.0.0.%d:%d", *id, port)}}
	}
	config.Name = fmt.Sprint("s", *id)
	// Each member has a machine of its own, so all can use the same path. Its files survive a crash.
	config.Dir = "/tmp/etcd"
	config.ListenPeerUrls, config.AdvertisePeerUrls = address(2380), address(2380)
	config.ListenClientUrls, config.AdvertiseClientUrls = address(2379), address(2379)
	config.InitialCluster = "s1=http://10.0.0.1:2380,s2=http://10.0.0.2:2380,s3=http://10.0.0.3:2380"
	config.TickMs, config.ElectionMs, config.WatchProgressNotifyInterval = 40, 200, 300*time.Millisecond
	// The client of raftbox uses the JSON API. The command etcd switches it on too.
	config.EnableGRPCGateway = true
	var etcd *embed.Etcd
	var started sync.WaitGroup
	started.Add(1)
	handler := func(answer func(*etcdserver.EtcdServer, *http.Request) (string, error)) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			started.Wait()
			if text, err := answer(etcd.Server, r); err != nil {
				http.Error(w, err.Error(), http.StatusServiceUnavailable)
			} else {
				fmt.Fprint(w, text)
			}
		})
	}
	config.UserHandlers = map[string]http.Handler{"/state": handler(state), "/transfer": handler(transfer)}
	etcd, err := embed.StartEtcd(config)
	if err != nil {
		log.Fatal(err)
	}
	started.Done()
	log.Fatal(<-etcd.Err())
}

// state describes the keys of this member alone. raftbox compares the members by that.
func state(server *etcdserver.EtcdServer, r *http.Request) (string, error) {
	all, err := server.Range(r.Context(), &pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}, Serializable: true})
	if err != nil {
		return "", err
	}
	hash := crc32.NewIEEE()
	for _, pair := range all.Kvs {
		fmt.Fprintf(hash, "%s %s %d %d\n", pair.Key, pair.Value, pair.ModRevision, pair.Version)
	}
	return fmt.Sprintf("revision %d has the hash %08x", all.Header.Revision, hash.Sum32()), nil
}

// transfer hands the leadership to another member.
func transfer(server *etcdserver.EtcdServer, _ *http.Request) (string, error) {
	if server.Leader() != server.MemberID() {
		return "", fmt.Errorf("%s leads", server.Leader())
	}
	return "", server.TryTransferLeadershipOnShutdown()
}

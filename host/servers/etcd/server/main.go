// Server is a member of an etcd cluster. It runs etcd itself.
package main

import (
	"flag"
	"fmt"
	"io"
	"log"
	"net/url"
	"os"
	"regexp"

	"go.etcd.io/etcd/server/v3/embed"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
)

func main() {
	id := flag.Int("id", 1, "the number of this member")
	verbose := flag.Bool("log", false, "print all messages of etcd")
	flag.Parse()
	address := func(port int) []url.URL {
		return []url.URL{{Scheme: "http", Host: fmt.Sprintf("10.0.0.%d:%d", *id, port)}}
	}
	config := embed.NewConfig()
	config.Name = fmt.Sprint("s", *id)
	// Each member has a machine of its own, so all can use the same path. Its files survive a crash.
	config.Dir = "/tmp/etcd"
	config.ZapLoggerBuilder = embed.NewZapLoggerBuilder(logger(*verbose))
	config.ListenPeerUrls, config.AdvertisePeerUrls = address(2380), address(2380)
	config.ListenClientUrls, config.AdvertiseClientUrls = address(2379), address(2379)
	config.InitialCluster = "s1=http://10.0.0.1:2380,s2=http://10.0.0.2:2380,s3=http://10.0.0.3:2380"
	// The client of raftbox uses the JSON API. The command etcd switches it on too.
	config.EnableGRPCGateway = true
	etcd, err := embed.StartEtcd(config)
	if err != nil {
		log.Fatal(err)
	}
	log.Fatal(<-etcd.Err())
}

var elections = regexp.MustCompile(" became |cast MsgVote|(elected|changed) leader")

// logger prints etcd's lines about elections, such as "became leader at term 2". raftbox reads them, and checks that each term
// has one leader.
func logger(verbose bool) *zap.Logger {
	var all io.Writer = io.Discard
	if verbose {
		all = os.Stdout
	}
	encoder := zapcore.NewConsoleEncoder(zap.NewDevelopmentEncoderConfig())
	core := zapcore.NewCore(encoder, zapcore.AddSync(all), zap.InfoLevel)
	return zap.New(core, zap.Hooks(func(entry zapcore.Entry) error {
		if entry.LoggerName == "raft" && elections.MatchString(entry.Message) {
			fmt.Printf(`{"logger":"raft","msg":%q}`+"\n", entry.Message)
		}
		return nil
	}))
}

// Server is an etcd cluster with one member.
package main

import (
	"log"
	"net/url"

	"go.etcd.io/etcd/server/v3/embed"
)

func main() {
	config := embed.NewConfig()
	config.Dir, config.LogLevel = "/tmp/etcd", "panic"
	config.LCUrls = []url.URL{{Scheme: "http", Host: "10.0.0.1:2379"}}
	config.ACUrls = config.LCUrls
	etcd, err := embed.StartEtcd(config)
	if err != nil {
		log.Fatal(err)
	}
	log.Fatal(<-etcd.Err())
}

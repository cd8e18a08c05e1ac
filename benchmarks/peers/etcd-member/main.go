// One member of an etcd cluster with its defaults, durable, in a process of its own.
package main

import (
	"cmp"
	"errors"
	"flag"
	"log"
	"net/url"
	"time"

	"go.etcd.io/etcd/server/v3/embed"

	"helios-raft/benchmarks/peers/load"
)

const startTimeout = 30 * time.Second

var (
	name      = flag.String("name", "", "of this member")
	client    = flag.String("client", "", "URL for clients")
	peer      = flag.String("peer", "", "URL for the other members")
	advertise = flag.String("advertise", "", "URL that the other members dial, if it isn't that of -peer")
	election  = flag.Uint("election-ms", 0, "election timeout, if it isn't the default")
	heartbeat = flag.Uint("heartbeat-ms", 0, "heartbeat interval, if it isn't the default")
	cluster   = flag.String("cluster", "", "NAME=URL of each member, separated by commas")
	directory = flag.String("directory", "", "where its files lie")
)

func main() {
	flag.Parse()
	log.SetFlags(0)
	if err := run(); err != nil {
		log.Fatalf("etcd %s: %v", *name, err)
	}
}

func run() error {
	clients, err := url.Parse(*client)
	if err != nil {
		return err
	}
	peers, err := url.Parse(*peer)
	if err != nil {
		return err
	}
	advertised, err := url.Parse(cmp.Or(*advertise, *peer))
	if err != nil {
		return err
	}
	config := embed.NewConfig()
	config.Name = *name
	config.Dir = *directory
	config.LogLevel = "error"
	config.ListenClientUrls, config.AdvertiseClientUrls = []url.URL{*clients}, []url.URL{*clients}
	config.ListenPeerUrls, config.AdvertisePeerUrls = []url.URL{*peers}, []url.URL{*advertised}
	config.ElectionMs, config.TickMs = cmp.Or(*election, config.ElectionMs), cmp.Or(*heartbeat, config.TickMs)
	config.InitialCluster = *cluster
	server, err := embed.StartEtcd(config)
	if err != nil {
		return err
	}
	select {
	case <-server.Server.ReadyNotify():
		return load.Serve(nil)
	case err := <-server.Err():
		return err
	case <-time.After(startTimeout):
		return errors.New("the cluster has no leader")
	}
}

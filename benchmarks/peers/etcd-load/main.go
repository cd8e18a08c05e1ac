// The load on an etcd cluster, by its own Go client: puts, and linearizable gets, all on the leader.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"math/rand/v2"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"helios-raft/benchmarks/peers/load"
)

const (
	answerTimeout = 10 * time.Second
	// Between two looks at who leads.
	lookEvery = 20 * time.Millisecond
)

var (
	endpoints   = flag.String("endpoints", "", "URL of each member, separated by commas")
	connections = flag.Int("connections", 4, "that the callers share: one for each of them is slower")
	keys        = flag.Int("keys", 100_000, "that are written and read")
	verified    = flag.Bool("verified", false, "use the operations of verified.go")
)

func main() {
	flag.Parse()
	log.SetFlags(0)
	if err := run(); err != nil {
		log.Fatalf("etcd's client: %v", err)
	}
}

func run() error {
	members := strings.Split(*endpoints, ",")
	var clients []*clientv3.Client
	connected := ""
	return load.Serve(func(request load.Request) (load.Result, error) {
		// Another member may lead since the last request, if the machine was busy.
		leader, err := leaderOf(members)
		if err != nil {
			return load.Result{}, err
		}
		if leader != connected {
			if clients, err = connect(leader, clients); err != nil {
				return load.Result{}, err
			}
			connected = leader
		}
		if *verified {
			return runVerified(request, clients)
		}
		value := load.Payloads[string](request.Bytes)
		switch request.Operation {
		case "set":
			return load.Run(request, func(caller int) error {
				_, err := clients[caller%len(clients)].Put(context.Background(), anyKey(), value())
				return err
			}), nil
		case "get":
			return load.Run(request, func(caller int) error {
				_, err := clients[caller%len(clients)].Get(context.Background(), anyKey())
				return err
			}), nil
		}
		return load.Result{}, fmt.Errorf("there is no operation %q", request.Operation)
	})
}

// connect replaces the clients that were connected before.
func connect(leader string, before []*clientv3.Client) ([]*clientv3.Client, error) {
	for _, client := range before {
		client.Close()
	}
	clients := make([]*clientv3.Client, *connections)
	for position := range clients {
		client, err := clientv3.New(clientv3.Config{Endpoints: []string{leader}, DialTimeout: answerTimeout})
		if err != nil {
			return nil, err
		}
		clients[position] = client
	}
	return clients, nil
}

func anyKey() string { return keyOf(rand.IntN(*keys)) }

func keyOf(number int) string { return fmt.Sprintf("key:%012d", number) }

// leaderOf spares the members the way from a follower to the leader, which would be in the figures. It waits for a leader.
func leaderOf(members []string) (string, error) {
	client, err := clientv3.New(clientv3.Config{Endpoints: members, DialTimeout: answerTimeout})
	if err != nil {
		return "", err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), answerTimeout)
	defer cancel()
	for ctx.Err() == nil {
		for _, member := range members {
			status, err := client.Status(ctx, member)
			if err != nil {
				return "", err
			}
			if status.Leader == status.Header.MemberId {
				return member, nil
			}
		}
		time.Sleep(lookEvery)
	}
	return "", errors.New("no member leads")
}

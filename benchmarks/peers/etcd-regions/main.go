// The load of `bench:peers --regions` on an etcd cluster, by its own Go client. The arguments are the URLs of the members.
// It answers the requests of benchmarks/src/cluster/region-process.ts, each through the member that the request names.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"helios-raft/benchmarks/peers/load"
)

const (
	// To each member, shared by the callers, as in etcd-load.
	connections   = 4
	answerTimeout = 60 * time.Second
	retryEvery    = 20 * time.Millisecond
)

type request struct {
	Type   string       `json:"type"`
	Member int          `json:"member"`
	Loads  []regionLoad `json:"loads"`
}

type regionLoad struct {
	load.Request
	Keys int64 `json:"keys"`
}

type member struct {
	url     string
	clients []*clientv3.Client
}

func main() {
	log.SetFlags(0)
	if err := serve(os.Args[1:]); err != nil {
		log.Fatalf("etcd's client: %v", err)
	}
}

func serve(urls []string) error {
	members := make([]member, len(urls))
	for position, url := range urls {
		members[position].url = url
		for range connections {
			client, err := clientv3.New(clientv3.Config{Endpoints: []string{url}, DialTimeout: answerTimeout})
			if err != nil {
				return err
			}
			members[position].clients = append(members[position].clients, client)
		}
	}
	fmt.Println("ready")
	replies := json.NewEncoder(os.Stdout)
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		var asked request
		if err := json.Unmarshal(lines.Bytes(), &asked); err != nil {
			return err
		}
		reply, err := answer(asked, members)
		if err != nil {
			return fmt.Errorf("%s: %w", asked.Type, err)
		}
		if err := replies.Encode(reply); err != nil {
			return err
		}
	}
	return lines.Err()
}

func answer(asked request, members []member) (any, error) {
	ctx, cancel := context.WithTimeout(context.Background(), answerTimeout)
	defer cancel()
	through := members[asked.Member]
	switch asked.Type {
	case "run":
		return through.run(asked.Loads), nil
	case "catch-up":
		return through.catchUp(ctx)
	case "lead":
		return nil, through.lead(ctx, members)
	case "prepare":
		return nil, nil
	case "compact":
		return nil, compact(ctx, members)
	}
	return nil, fmt.Errorf("there is no such request")
}

func (m member) run(loads []regionLoad) []load.Result {
	results := make([]load.Result, len(loads))
	var running sync.WaitGroup
	for position, each := range loads {
		value := load.Payloads[string](each.Bytes)
		var count atomic.Int64
		running.Go(func() {
			results[position] = load.Run(each.Request, func(caller int) (err error) {
				client := m.clients[caller%connections]
				key := fmt.Sprintf("load-%d/%d", position, count.Add(1)%each.Keys)
				if each.Operation == "read" {
					_, err = client.Get(context.Background(), key)
				} else {
					_, err = client.Put(context.Background(), key, value())
				}
				return err
			})
		})
	}
	running.Wait()
	return results
}

// catchUp returns the term after a linearizable read. It retries, because the server limits the time of each read.
func (m member) catchUp(ctx context.Context) (uint64, error) {
	for {
		reply, err := m.clients[0].Get(ctx, "any")
		if err == nil {
			return reply.Header.RaftTerm, nil
		}
		if ctx.Err() != nil {
			return 0, err
		}
		time.Sleep(retryEvery)
	}
}

func (m member) lead(ctx context.Context, members []member) error {
	for {
		status, err := m.clients[0].Status(ctx, m.url)
		if err != nil || status.Leader == status.Header.MemberId {
			return err
		}
		// Only the leader accepts this, and the next status shows whether it did.
		for _, other := range members {
			_, _ = other.clients[0].MoveLeader(ctx, status.Header.MemberId)
		}
		time.Sleep(retryEvery)
	}
}

// compact keeps the database below etcd's quota. It returns when the first member has freed the old values.
func compact(ctx context.Context, members []member) error {
	client := members[0].clients[0]
	// A new revision, because compacting the same one twice is an error.
	reply, err := client.Put(ctx, "any", "")
	if err == nil {
		_, err = client.Compact(ctx, reply.Header.Revision, clientv3.WithCompactPhysical())
	}
	return err
}

package main

import (
	"context"
	"fmt"
	"log"
	"math/rand/v2"
	"sync"

	clientv3 "go.etcd.io/etcd/client/v3"

	"helios-raft/benchmarks/peers/load"
)

// The keys and values have the shape of those in src/cluster/level-load.ts, which explains these numbers.
const (
	rangeEntries = 100
	poolBytes    = 1_048_573
	scatter      = 2_654_435_761
	// The most operations that etcd takes in a transaction by default.
	fillEntries = 128
	fillCallers = 8
)

// dataset is a fixed set of keys, each with a value of its own, so that every read can be verified.
type dataset struct {
	pool  string
	bytes int
}

func newDataset(bytes int) dataset {
	pool := make([]byte, poolBytes+bytes)
	rand.NewChaCha8([32]byte{}).Read(pool)
	return dataset{string(pool), bytes}
}

func (data dataset) valueOf(number int) string {
	return data.pool[number*scatter%poolBytes:][:data.bytes]
}

// runVerified measures the operations of `bench:peers --level`.
func runVerified(request load.Request, clients []*clientv3.Client) (load.Result, error) {
	data := newDataset(request.Bytes)
	calls := map[string]func(*clientv3.Client) error{
		"put": func(client *clientv3.Client) error {
			number := rand.IntN(*keys)
			_, err := client.Put(context.Background(), keyOf(number), data.valueOf(number))
			return err
		},
		"get": func(client *clientv3.Client) error { return data.read(client, rand.IntN(*keys), 1) },
		"range": func(client *clientv3.Client) error {
			first := rand.IntN(*keys - rangeEntries + 1)
			// With a limit instead of an end, etcd would also count all later keys.
			return data.read(client, first, rangeEntries, clientv3.WithRange(keyOf(first+rangeEntries)))
		},
	}
	if request.Operation == "fill" {
		data.fill(clients[0])
		return load.Result{}, nil
	}
	call, isKnown := calls[request.Operation]
	if !isKnown {
		return load.Result{}, fmt.Errorf("there is no operation %q", request.Operation)
	}
	return load.Run(request, func(caller int) error { return call(clients[caller%len(clients)]) }), nil
}

// read ends the program if the answer is wrong.
func (data dataset) read(client *clientv3.Client, first, count int, options ...clientv3.OpOption) error {
	answer, err := client.Get(context.Background(), keyOf(first), options...)
	if err != nil {
		return err
	}
	if len(answer.Kvs) != count {
		log.Fatalf("a read from %s returned %d entries, not %d", keyOf(first), len(answer.Kvs), count)
	}
	for at, entry := range answer.Kvs {
		if string(entry.Key) != keyOf(first+at) || string(entry.Value) != data.valueOf(first+at) {
			log.Fatalf("a read returned a wrong entry for %s", keyOf(first+at))
		}
	}
	return nil
}

// fill writes every key, in scattered order.
func (data dataset) fill(client *clientv3.Client) {
	var callers sync.WaitGroup
	for caller := range fillCallers {
		callers.Go(func() {
			for first := caller * fillEntries; first < *keys; first += fillCallers * fillEntries {
				var puts []clientv3.Op
				for at := first; at < min(first+fillEntries, *keys); at++ {
					number := at * scatter % *keys
					puts = append(puts, clientv3.OpPut(keyOf(number), data.valueOf(number)))
				}
				if _, err := client.Txn(context.Background()).Then(puts...).Commit(); err != nil {
					log.Fatalf("the keys can't be loaded: %v", err)
				}
			}
		})
	}
	callers.Wait()
}

// One member of a cluster on hashicorp/raft over TCP, in a process of its own. The member -id 0 founds the cluster, leads it
// and takes the load. The state machine counts, so that the figures are the library's.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	wal "github.com/hashicorp/raft-wal"
	"go.etcd.io/bbolt"

	"helios-raft/benchmarks/peers/load"
)

const (
	answerTimeout = 10 * time.Second
	// Between two looks at who leads.
	lookEvery = 20 * time.Millisecond
	// The most that the library takes in one message.
	messageEntries = 1024
	// Its default. 16 messages on their way to a follower are slower: each of them is a write of its own there.
	messagesInFlight = 2
	// Its default is two minutes. Its clock goes on while its processes are stopped, so it would cut back the log of several turns just
	// when it is measured again. With a second, little is left to cut after a pause.
	snapshotInterval = time.Second
	// Entries that are sent from memory; without it each of them is read from the disk for each follower.
	cachedEntries = 4096
)

var (
	id        = flag.Int("id", 0, "position of this member among -addresses")
	addresses = flag.String("addresses", "", "HOST:PORT of each member, separated by commas")
	store     = flag.String("store", "boltdb", "boltdb, wal or memory")
	directory = flag.String("directory", "", "directory of the durable stores")
)

func main() {
	flag.Parse()
	log.SetFlags(0)
	if err := run(); err != nil {
		log.Fatalf("member %d: %v", *id, err)
	}
}

func run() error {
	members := strings.Split(*addresses, ",")
	if *id < 0 || *id >= len(members) {
		return fmt.Errorf("-id %d is none of the %d -addresses", *id, len(members))
	}
	node, err := startNode(members)
	if err != nil {
		return err
	}
	if *id != 0 {
		go handOver(node, raft.ServerAddress(members[0]))
		return load.Serve(nil)
	}
	if err := found(node, members); err != nil {
		return err
	}
	return load.Serve(func(request load.Request) (load.Result, error) {
		if err := leads(node); err != nil {
			return load.Result{}, err
		}
		command := load.Payloads[[]byte](request.Bytes)
		return load.Run(request, func(int) error { return node.Apply(command(), answerTimeout).Error() }), nil
	})
}

func startNode(members []string) (*raft.Raft, error) {
	config := raft.DefaultConfig()
	config.LocalID = raft.ServerID(strconv.Itoa(*id))
	config.LogLevel = "ERROR"
	config.BatchApplyCh = true
	config.MaxAppendEntries = messageEntries
	config.SnapshotInterval = snapshotInterval
	logs, stable, err := openStore()
	if err != nil {
		return nil, err
	}
	listener, err := raft.NewTCPTransportWithConfig(members[*id], nil, &raft.NetworkTransportConfig{
		MaxPool:         3,
		MaxRPCsInFlight: messagesInFlight,
		Timeout:         answerTimeout,
	})
	if err != nil {
		return nil, err
	}
	return raft.NewRaft(config, &counter{}, logs, stable, raft.NewInmemSnapshotStore(), listener)
}

func openStore() (raft.LogStore, raft.StableStore, error) {
	switch *store {
	case "memory":
		inmem := raft.NewInmemStore()
		return inmem, inmem, nil
	case "boltdb":
		if err := os.MkdirAll(*directory, 0o700); err != nil {
			return nil, nil, err
		}
		bolt, err := raftboltdb.New(raftboltdb.Options{
			Path:        filepath.Join(*directory, "raft.db"),
			BoltOptions: &bbolt.Options{NoFreelistSync: true, FreelistType: bbolt.FreelistMapType},
		})
		if err != nil {
			return nil, nil, err
		}
		cache, err := raft.NewLogCache(cachedEntries, bolt)
		return cache, bolt, err
	case "wal":
		if err := os.MkdirAll(*directory, 0o700); err != nil {
			return nil, nil, err
		}
		segments, err := wal.Open(*directory, wal.WithSegmentFiler(segmentFiler(*directory)))
		if err != nil {
			return nil, nil, err
		}
		cache, err := raft.NewLogCache(cachedEntries, segments)
		return cache, segments, err
	}
	return nil, nil, fmt.Errorf("there is no -store %s", *store)
}

// found begins the cluster; the others learn of it from their first message, so that none of them stands for election.
func found(node *raft.Raft, members []string) error {
	configuration := raft.Configuration{}
	for position, address := range members {
		configuration.Servers = append(configuration.Servers, raft.Server{
			ID:      raft.ServerID(strconv.Itoa(position)),
			Address: raft.ServerAddress(address),
		})
	}
	if err := node.BootstrapCluster(configuration).Error(); err != nil {
		return err
	}
	select {
	case isLeader := <-node.LeaderCh():
		if !isLeader {
			return errors.New("it lost its leadership at once")
		}
		return node.Barrier(answerTimeout).Error()
	case <-time.After(3 * answerTimeout):
		return errors.New("no leader was elected")
	}
}

// handOver gives the leadership back to the first member whenever this one gets it: members that were paused elect a leader
// when they go on.
func handOver(node *raft.Raft, first raft.ServerAddress) {
	for range node.LeaderCh() {
		for node.State() == raft.Leader {
			if node.LeadershipTransferToServer("0", first).Error() != nil {
				time.Sleep(lookEvery)
			}
		}
	}
}

// leads returns when this member leads and a majority answers it.
func leads(node *raft.Raft) error {
	for end := time.Now().Add(3 * answerTimeout); ; time.Sleep(lookEvery) {
		err := node.Barrier(answerTimeout).Error()
		if err == nil || time.Now().After(end) {
			return err
		}
	}
}

// counter takes whole batches, which saves the library a hand-over for each entry.
type counter struct{ count uint64 }

func (c *counter) Apply(*raft.Log) any {
	c.count++
	return c.count
}

func (c *counter) ApplyBatch(logs []*raft.Log) []any {
	results := make([]any, len(logs))
	for position, each := range logs {
		if each.Type == raft.LogCommand {
			results[position] = c.Apply(each)
		}
	}
	return results
}

func (c *counter) Snapshot() (raft.FSMSnapshot, error) { return count(c.count), nil }

func (c *counter) Restore(source io.ReadCloser) error {
	defer source.Close()
	_, err := fmt.Fscan(source, &c.count)
	return err
}

type count uint64

func (c count) Persist(sink raft.SnapshotSink) error {
	if _, err := fmt.Fprintln(sink, uint64(c)); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

func (c count) Release() {}

// One member of a dragonboat group over TCP, in a process of its own. The member -id 0 leads and takes the load. The state
// machine counts, so that the figures are the library's. The log is Tan, dragonboat's fastest, which syncs every batch of
// entries before it is acknowledged (internal/tan/db.go).
package main

import (
	"context"
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"strings"
	"time"

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/logger"
	"github.com/lni/dragonboat/v4/plugin/tan"
	sm "github.com/lni/dragonboat/v4/statemachine"

	"helios-raft/benchmarks/peers/load"
)

const (
	shard         = 1
	firstReplica  = 1
	answerTimeout = 20 * time.Second
	pollInterval  = 20 * time.Millisecond
	tickMs        = 50
	// dragonboat schedules snapshots only by the number of entries, which would let large commands fill the disk. So the
	// state machine requests them, never more often than helios-raft takes its own, and keeps as much of the log.
	snapshotEntries = 100_000
	snapshotBytes   = 256 << 20
	trailingEntries = 10_000
	trailingBytes   = 64 << 20
)

var (
	id        = flag.Int("id", 0, "position of this member among -addresses")
	addresses = flag.String("addresses", "", "HOST:PORT of each member, separated by commas")
	directory = flag.String("directory", "", "directory of the log")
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
	host, err := startHost(members[*id])
	if err != nil {
		return err
	}
	if err := startReplica(host, members); err != nil {
		return err
	}
	if *id != 0 {
		return load.Serve(nil)
	}
	// Like the other systems, it gets no client session, which would cost it time.
	session := host.GetNoOPSession(shard)
	propose := func(command []byte) error {
		// Unlike SyncPropose, this needs no context and no timer for each call.
		request, err := host.Propose(session, command, answerTimeout)
		if err != nil {
			return err
		}
		result := <-request.AppliedC()
		request.Release()
		if !result.Completed() {
			return fmt.Errorf("a write was not completed: %+v", result)
		}
		return nil
	}
	if err := lead(host, propose); err != nil {
		return err
	}
	return load.Serve(func(request load.Request) (load.Result, error) {
		if err := lead(host, propose); err != nil {
			return load.Result{}, err
		}
		command := load.Payloads[[]byte](request.Bytes)
		return load.Run(request, func(int) error { return propose(command()) }), nil
	})
}

func startHost(address string) (*dragonboat.NodeHost, error) {
	for _, name := range strings.Fields("config dragonboat raft raftpb rsm transport logdb tan settings server registry utils id") {
		logger.GetLogger(name).SetLevel(logger.ERROR)
	}
	// One group uses one worker of each kind and one shard of the log. The defaults would only add idle ones.
	expert := config.ExpertConfig{
		Engine:       config.EngineConfig{ExecShards: 1, CommitShards: 1, ApplyShards: 1, SnapshotShards: 1, CloseShards: 1},
		LogDB:        config.GetDefaultLogDBConfig(),
		LogDBFactory: tan.Factory,
		FS:           fileSystem(),
	}
	expert.LogDB.Shards = 1
	// Tan allocates 16 buffers of this size, 2 GiB by default. One still holds the largest batch of any load.
	expert.LogDB.KVWriteBufferSize = 32 << 20
	return dragonboat.NewNodeHost(config.NodeHostConfig{
		NodeHostDir: *directory, RTTMillisecond: tickMs, RaftAddress: address, Expert: expert,
	})
}

func startReplica(host *dragonboat.NodeHost, members []string) error {
	replicas := map[uint64]string{}
	for position, address := range members {
		replicas[uint64(firstReplica+position)] = address
	}
	// Heartbeats every 100 ms, like helios-raft. The first member campaigns first.
	settings := config.Config{ShardID: shard, ReplicaID: uint64(firstReplica + *id), HeartbeatRTT: 2, ElectionRTT: 100, PreVote: true}
	if *id == 0 {
		settings.ElectionRTT = 20
	}
	snapshots := make(chan uint64, 1)
	go takeSnapshots(host, snapshots)
	create := func(uint64, uint64) sm.IConcurrentStateMachine { return &counter{snapshots: snapshots} }
	return host.StartConcurrentReplica(replicas, false, create, settings)
}

// takeSnapshots takes a snapshot for each request, which is the number of entries to keep.
func takeSnapshots(host *dragonboat.NodeHost, requests <-chan uint64) {
	for kept := range requests {
		deadline, cancel := context.WithTimeout(context.Background(), answerTimeout)
		option := dragonboat.SnapshotOption{OverrideCompactionOverhead: true, CompactionOverhead: kept}
		// The deadline passes if the process is paused meanwhile. The next snapshot compacts the log then.
		if _, err := host.SyncRequestSnapshot(deadline, shard, option); err != nil {
			log.Printf("a snapshot failed: %v", err)
		}
		cancel()
	}
}

// lead returns when this member leads and a majority answers it.
func lead(host *dragonboat.NodeHost, propose func([]byte) error) error {
	var err error
	for end := time.Now().Add(3 * answerTimeout); time.Now().Before(end); time.Sleep(pollInterval) {
		leader, _, isKnown, _ := host.GetLeaderID(shard)
		if isKnown && leader != firstReplica {
			err = host.RequestLeaderTransfer(shard, firstReplica)
		} else if isKnown {
			if err = propose([]byte{1}); err == nil {
				return nil
			}
		}
	}
	return errors.Join(errors.New("the first member does not lead"), err)
}

// counter takes whole batches, which saves the library a hand-over for each entry.
type counter struct {
	count uint64
	// What was applied since the last request for a snapshot.
	newEntries, newBytes uint64
	snapshots            chan<- uint64
}

func (c *counter) Update(entries []sm.Entry) ([]sm.Entry, error) {
	for position := range entries {
		c.count++
		c.newEntries++
		c.newBytes += uint64(len(entries[position].Cmd))
		entries[position].Result = sm.Result{Value: c.count}
	}
	if c.newEntries >= snapshotEntries || c.newBytes >= snapshotBytes {
		select {
		case c.snapshots <- min(trailingEntries, trailingBytes*c.newEntries/c.newBytes):
			c.newEntries, c.newBytes = 0, 0
		default:
		}
	}
	return entries, nil
}

func (c *counter) Lookup(any) (any, error)       { return nil, errors.New("no reads are measured") }
func (c *counter) PrepareSnapshot() (any, error) { return c.count, nil }
func (c *counter) Close() error                  { return nil }

func (c *counter) SaveSnapshot(count any, sink io.Writer, _ sm.ISnapshotFileCollection, _ <-chan struct{}) error {
	return binary.Write(sink, binary.BigEndian, count.(uint64))
}

func (c *counter) RecoverFromSnapshot(source io.Reader, _ []sm.SnapshotFile, _ <-chan struct{}) error {
	return binary.Read(source, binary.BigEndian, &c.count)
}

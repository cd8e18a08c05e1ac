package main

import (
	"github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"

	"helios-raft/benchmarks/peers/slowsync"
)

// segmentFiler returns raft-wal's default filer, with slower syncs if the command line asks for them.
func segmentFiler(directory string) types.SegmentFiler {
	if slowsync.Enabled() {
		return segment.NewFiler(directory, slowFS{fs.New()})
	}
	return segment.NewFiler(directory, fs.New())
}

// slowFS delays each sync of the segments that it creates. A benchmark never reopens a log.
type slowFS struct{ types.VFS }

func (s slowFS) Create(directory, name string, size uint64) (types.WritableFile, error) {
	file, err := s.VFS.Create(directory, name, size)
	if err != nil {
		return nil, err
	}
	return slowFile{file}, nil
}

type slowFile struct{ types.WritableFile }

func (s slowFile) Sync() error { return slowsync.Sync(s.WritableFile) }

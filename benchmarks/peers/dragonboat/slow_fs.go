package main

import (
	"os"
	"strings"

	"github.com/lni/vfs"

	"helios-raft/benchmarks/peers/slowsync"
)

// What Tan preallocates for each log file (internal/tan/open.go).
const logFileBytes = 64<<20 + 128<<10

// fileSystem returns the real file system, with slower syncs if the command line asks for them.
func fileSystem() vfs.FS {
	if slowsync.Enabled() {
		return slowFS{vfs.Default}
	}
	return vfs.Default
}

// slowFS delays each sync of the files that it creates, which include all of Tan's logs.
type slowFS struct{ vfs.FS }

func (s slowFS) Create(name string) (vfs.File, error) {
	file, err := s.FS.Create(name)
	if err != nil {
		return nil, err
	}
	// Tan preallocates only an *os.File, so the wrapper would otherwise make its syncs slower still.
	if strings.HasSuffix(name, ".log") {
		err = slowsync.Preallocate(file.(*os.File), logFileBytes)
	}
	return slowFile{file}, err
}

type slowFile struct{ vfs.File }

func (s slowFile) Sync() error { return slowsync.Sync(s.File) }

//go:build !linux

package slowsync

import (
	"os"
	"time"
)

// Slow syncs are measured only on Linux. These functions let the programs compile elsewhere.

func Preallocate(*os.File, int64) error { return nil }

func sleep(duration time.Duration) { time.Sleep(duration) }

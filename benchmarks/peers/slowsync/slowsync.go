// Package slowsync simulates a slower disk for the Go libraries, as slow-sync.c does for Node.js.
package slowsync

import "flag"

var delay = flag.Duration("sync-delay", 0, "simulated extra time of each sync of the log")

// Enabled reports whether the command line asks for a delay.
func Enabled() bool { return *delay > 0 }

// Sync waits for the delay, and then syncs the file.
func Sync(file interface{ Sync() error }) error {
	sleep(*delay)
	return file.Sync()
}

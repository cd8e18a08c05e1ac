package slowsync

import (
	"os"
	"syscall"
	"time"
)

// FALLOC_FL_KEEP_SIZE
const keepSize = 1

// Preallocate reserves disk space for the file without changing its size.
func Preallocate(file *os.File, sizeBytes int64) error {
	return syscall.Fallocate(int(file.Fd()), keepSize, 0, sizeBytes)
}

// sleep blocks its thread in the kernel, as a real sync does. time.Sleep would use Go's timers, which are less precise.
func sleep(duration time.Duration) {
	left := syscall.NsecToTimespec(duration.Nanoseconds())
	for syscall.Nanosleep(&left, &left) == syscall.EINTR {
	}
}

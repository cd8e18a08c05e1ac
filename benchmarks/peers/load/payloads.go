package load

import (
	"crypto/rand"
	"sync/atomic"
)

// The numbers of src/measure/payloads.ts, which explains them.
const (
	cycleBytes  = 1 << 20
	maxPayloads = 16_384
)

// Payloads returns a function that returns the next random payload, which the caller must not change. All are generated
// now, so that a call allocates nothing. The function is safe for concurrent use.
func Payloads[T []byte | string](sizeBytes int) func() T {
	count := min(max(2, (cycleBytes+sizeBytes-1)/max(1, sizeBytes)), maxPayloads)
	pool := make([]byte, count*sizeBytes)
	rand.Read(pool)
	payloads := make([]T, count)
	for at := range payloads {
		end := (at + 1) * sizeBytes
		payloads[at] = T(pool[end-sizeBytes : end : end])
	}
	var calls atomic.Uint64
	return func() T { return payloads[calls.Add(1)%uint64(count)] }
}

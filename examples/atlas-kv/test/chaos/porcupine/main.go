// Has Porcupine judge histories of `npm run sim` and `npm run chaos`: prints a line of JSON for each file that is named.
// It shares no code with the library's checker. The format and the models are described in test/tools/porcupine.md.
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"time"

	"github.com/anishathalye/porcupine"
)

type decision struct {
	File    string  `json:"file"`
	Verdict string  `json:"verdict"`
	Ms      float64 `json:"ms"`
}

func main() {
	timeout := flag.Duration("timeout", time.Minute, "the longest search for one key or group")
	flag.Parse()
	if flag.NArg() == 0 {
		fmt.Fprintln(os.Stderr, "usage: porcupine [-timeout 60s] HISTORY.ndjson...")
		os.Exit(2)
	}
	out := json.NewEncoder(os.Stdout)
	for _, file := range flag.Args() {
		objects, err := readObjects(file)
		if err == nil {
			began := time.Now()
			verdict := judge(objects, *timeout)
			err = out.Encode(decision{file, verdict, time.Since(began).Seconds() * 1000})
		}
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(2)
		}
	}
}

// A history is linearizable if that of each object is. All are judged, one after the other, as the library's side does it.
func judge(objects map[string][]call, timeout time.Duration) string {
	found := map[porcupine.CheckResult]bool{}
	for _, calls := range objects {
		model, operations, isCounter := asCounter(calls)
		if !isCounter {
			model, operations = asStore(calls)
		}
		found[porcupine.CheckOperationsTimeout(model, operations, timeout)] = true
	}
	switch {
	case found[porcupine.Illegal]:
		return "illegal"
	case found[porcupine.Unknown]:
		return "undecided"
	}
	return "ok"
}

// Reads a history, and cuts it into those of its objects: single keys, and groups of keys that transactions change together.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"slices"
)

// What a client asked for. Op says which of the other fields count.
type request struct {
	Op      string
	Key     string
	Value   string
	From    *string
	To      string
	By      int64
	Group   string
	Expects map[string]*string
	Steps   []request
}

type call struct {
	Input      request
	InvokedMs  float64
	ReturnedMs float64
	Outcome    string
	Output     any
}

// Leaves out what neither changes nor shows anything: rejected calls, and reads without an answer.
func readObjects(path string) (map[string][]call, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	objects := map[string][]call{}
	for decoder, number := json.NewDecoder(file), 1; ; number++ {
		var next call
		err := decoder.Decode(&next)
		if errors.Is(err, io.EOF) {
			return objects, nil
		}
		if err == nil {
			err = next.check()
		}
		if err != nil {
			return nil, fmt.Errorf("%s, operation %d: %w", path, number, err)
		}
		if next.Outcome == "ok" || next.Outcome == "unknown" && next.Input.writes() {
			name := next.Input.Group + next.Input.Key
			objects[name] = append(objects[name], next)
		}
	}
}

func (c call) check() error {
	if !slices.Contains([]string{"ok", "rejected", "unknown"}, c.Outcome) {
		return fmt.Errorf("the outcome is %q: use ok, rejected or unknown", c.Outcome)
	}
	if c.InvokedMs < 0 || c.Outcome == "ok" && c.ReturnedMs < c.InvokedMs {
		return fmt.Errorf("it lasts from %v to %v ms: use times from 0 on that don't go back", c.InvokedMs, c.ReturnedMs)
	}
	for _, step := range c.Input.steps() {
		if !slices.Contains([]string{"get", "set", "del", "cas", "add"}, step.Op) {
			return fmt.Errorf("op is %q: use get, set, del, cas, add, or a transaction of these", step.Op)
		}
	}
	return nil
}

func (r request) steps() []request {
	if r.Op == "transaction" {
		return r.Steps
	}
	return []request{r}
}

func (r request) writes() bool {
	return slices.ContainsFunc(r.steps(), func(step request) bool { return step.Op != "get" })
}

// Porcupine takes whole numbers as times. The bits of floats from 0 on have the order of the floats, so nothing is rounded.
func instant(ms float64) int64 {
	return int64(math.Float64bits(math.Abs(ms)))
}

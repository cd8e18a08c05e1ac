// The model of a store of strings. It carries a request out, and compares the reply with what the client was told.
package main

import (
	"maps"
	"math"
	"strconv"

	"github.com/anishathalye/porcupine"
)

type store map[string]string

// A call of unknown outcome never returns, and any reply fits it. If it never took effect, its place is after all others.
func asStore(calls []call) (porcupine.Model, []porcupine.Operation) {
	operations := make([]porcupine.Operation, len(calls))
	for at, c := range calls {
		operations[at] = porcupine.Operation{Input: &calls[at], Call: instant(c.InvokedMs), Return: math.MaxInt64}
		if c.Outcome == "ok" {
			operations[at].Return = instant(c.ReturnedMs)
		}
	}
	return porcupine.Model{
		Init: func() any { return store{} },
		Step: func(state, input, _ any) (bool, any) {
			c, next := input.(*call), state.(store)
			if c.Input.writes() {
				next = maps.Clone(next)
			}
			reply := next.run(c.Input)
			return c.Outcome == "unknown" || fits(c.Input, reply, c.Output), next
		},
		Equal: func(a, b any) bool { return maps.Equal(a.(store), b.(store)) },
	}, operations
}

// Changes the store. The reply is a string, a bool, a list of replies, or nil for no value and for a refusal.
func (s store) run(r request) any {
	value, exists := s[r.Key]
	switch r.Op {
	case "get":
		if exists {
			return value
		}
	case "set":
		s[r.Key] = r.Value
	case "del":
		delete(s, r.Key)
		return exists
	case "cas":
		swaps := s.holds(r.Key, r.From)
		if swaps {
			s[r.Key] = r.To
		}
		return swaps
	case "add":
		if number, isNumber := wholeNumber(value); isNumber || !exists {
			s[r.Key] = strconv.FormatInt(number+r.By, 10)
			return s[r.Key]
		}
	case "transaction":
		for key, expected := range r.Expects {
			if !s.holds(key, expected) {
				return nil
			}
		}
		replies := make([]any, len(r.Steps))
		for at, step := range r.Steps {
			replies[at] = s.run(step)
		}
		return replies
	}
	return nil
}

func (s store) holds(key string, expected *string) bool {
	value, exists := s[key]
	if expected == nil {
		return !exists
	}
	return exists && value == *expected
}

// RESP and HTTP spell the same reply in different ways: 7 or "7", 1 or true.
func fits(r request, reply, told any) bool {
	switch reply := reply.(type) {
	case string:
		return reply == asText(told)
	case bool:
		return told == reply || reply && told == 1.0 || !reply && told == 0.0
	case []any:
		list, isList := told.([]any)
		if !isList || len(list) != len(reply) {
			return false
		}
		for at, step := range r.Steps {
			if !fits(step, reply[at], list[at]) {
				return false
			}
		}
		return true
	}
	return r.Op == "set" || told == nil
}

func asText(told any) any {
	if number, isNumber := told.(float64); isNumber {
		return strconv.FormatFloat(number, 'f', -1, 64)
	}
	return told
}

// Only in its plain spelling: not "+7" or "07".
func wholeNumber(text string) (int64, bool) {
	number, err := strconv.ParseInt(text, 10, 64)
	return number, err == nil && strconv.FormatInt(number, 10) == text
}

// The model of a key that only counts up, as in the simulator. Its histories have hundreds of writes of unknown outcome, and with the
// model of the store Porcupine would try each subset of them. But these all add 1, so it only matters how many of them are left.
package main

import (
	"cmp"
	"slices"

	"github.com/anishathalye/porcupine"
)

type counter struct {
	value int64
	// Calls of unknown outcome that have begun and not taken effect. Each may do so at any later time, or never.
	waiting int64
	// Answered calls that have taken effect.
	answered int
}

// An answered call: the value that it found, and the one that it left.
type move struct{ from, to int64 }

// False if the calls aren't those of such a key.
func asCounter(calls []call) (porcupine.Model, []porcupine.Operation, bool) {
	var operations []porcupine.Operation
	var moves []move
	unknownAt := map[int64]int64{}
	for _, c := range calls {
		began := instant(c.InvokedMs)
		if m, isMove := moveOf(c); isMove {
			operations = append(operations, porcupine.Operation{Input: m, Call: began, Return: instant(c.ReturnedMs)})
			moves = append(moves, m)
		} else if c.Outcome == "unknown" && c.Input.Op == "add" && c.Input.By == 1 {
			unknownAt[began]++
		} else {
			return porcupine.Model{}, nil, false
		}
	}
	// Calls of unknown outcome begin to wait at their invocation. Those of one moment do it together, because their order means nothing.
	for began, count := range unknownAt {
		operations = append(operations, porcupine.Operation{Input: count, Call: began, Return: began})
	}
	// The count never comes back, so an order that passes over an answer with a lower count is a dead end, and is refused at once.
	slices.SortFunc(moves, func(a, b move) int { return cmp.Or(cmp.Compare(a.from, b.from), cmp.Compare(a.to, b.to)) })
	return porcupine.Model{
		Init: func() any { return counter{} },
		Step: func(state, input, _ any) (bool, any) {
			now := state.(counter)
			m, isAnswered := input.(move)
			if !isAnswered {
				return true, counter{now.value, now.waiting + input.(int64), now.answered}
			}
			gap := m.from - now.value
			isPossible := gap >= 0 && gap <= now.waiting && m == moves[now.answered]
			return isPossible, counter{m.to, now.waiting - gap, now.answered + 1}
		},
	}, operations, true
}

func moveOf(c call) (move, bool) {
	text, _ := asText(c.Output).(string)
	value, isNumber := wholeNumber(text)
	switch {
	case c.Outcome != "ok":
		return move{}, false
	case c.Input.Op == "get":
		return move{value, value}, c.Output == nil || isNumber && value > 0
	}
	return move{value - c.Input.By, value}, c.Input.Op == "add" && c.Input.By > 0 && isNumber
}

package verify

import (
	"math"
	"strconv"

	"github.com/anishathalye/porcupine"
)

// A register is the state of one key.
type register struct {
	present bool
	value   string
}

func (r register) String() string {
	if !r.present {
		return "absent"
	}
	return strconv.Quote(r.value)
}

// model is one register for the checker. Inputs and outputs are both the Call:
// it holds the request and the answer.
var model = porcupine.Model{
	Init: func() any { return register{} },
	Step: func(state, input, _ any) (bool, any) {
		c := input.(*Call)
		return c.step(state.(register))
	},
	DescribeOperation: func(input, _ any) string {
		c := input.(*Call)
		return c.requestText() + " -> " + c.outcomeText()
	},
	DescribeState: func(state any) string { return state.(register).String() },
}

// step is the sequential specification of a register: it reports whether the operation can have its answer in
// state r, and returns the next state. An unknown outcome is always possible. That the operation may never have
// happened needs no special case, because its interval never ends, so the checker can order it last.
func (c *Call) step(r register) (bool, register) {
	known := c.result == answered
	a := c.answer
	switch c.action {
	case get:
		return a.found == r.present && (!a.found || a.value == r.value), r
	case put:
		return !known || !a.checkFound || a.found == r.present, register{true, c.value}
	case remove:
		return !known || !a.checkFound || a.found == r.present, register{}
	}
	sum, ok := c.addTo(r)
	if !ok {
		return !known || !a.done, r
	}
	return !known || a.done && a.sum == sum, register{true, strconv.FormatInt(sum, 10)}
}

// addTo returns the result of an Add in state r. ok is false if r has no number.
func (c *Call) addTo(r register) (sum int64, ok bool) {
	if !r.present {
		return c.delta, true
	}
	n, err := strconv.ParseInt(r.value, 10, 64)
	return n + c.delta, err == nil
}

// porcupineOperations converts the operations of one key for the checker.
func porcupineOperations(calls []Call) []porcupine.Operation {
	ops := make([]porcupine.Operation, 0, len(calls))
	lost := 0 // the first row below those of the clients
	for i := range calls {
		lost = max(lost, calls[i].client+1)
	}
	for i := range calls {
		c := &calls[i]
		op := porcupine.Operation{ClientId: c.client, Input: c, Call: int64(c.called), Return: int64(c.returned)}
		if c.result == unknown {
			op.Return = math.MaxInt64
			// Its client continues meanwhile, so the visualization shows the operation as an additional client.
			op.ClientId = lost
			lost++
		}
		ops = append(ops, op)
	}
	return ops
}

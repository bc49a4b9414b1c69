package verify

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"
)

// DefaultMaxOps is the default capacity of a History, which takes about 200 MB.
const DefaultMaxOps = 1 << 20

// ErrFull means that a History has dropped operations. It cannot be checked: after a dropped write, a read would
// return a value that was never written.
var ErrFull = errors.New("verify: history is full")

// A History records the operations of concurrent clients on registers, one for each key. A register is absent
// or has a text, which Add interprets as a decimal number.
type History struct {
	began time.Time // the clock of the history counts from here
	max   int

	mu      sync.Mutex
	calls   []*Call // in the order they were made; guarded by mu
	dropped int     // calls beyond max; guarded by mu
}

// NewHistory returns an empty history for at most maxOps operations; 0 selects DefaultMaxOps.
func NewHistory(maxOps int) *History {
	if maxOps <= 0 {
		maxOps = DefaultMaxOps
	}
	return &History{began: time.Now(), max: maxOps}
}

type action byte

const (
	get action = iota
	put
	remove
	add
)

// A callResult is how an operation ended: with success, without effect, or with an unknown outcome.
type callResult byte

const (
	unknown callResult = iota // no answer, or none yet
	answered
	failed
)

// A Call is an operation from its invocation on. Exactly one method ends it. A call that is never ended has an
// unknown outcome, which a late answer can replace.
type Call struct {
	history *History
	client  int
	key     string
	called  time.Duration

	action action
	value  string // put
	delta  int64  // add

	// Guarded by history.mu from here.
	result   callResult
	returned time.Duration
	answer   callAnswer
}

// A callAnswer has the answer to a client. Which fields are valid depends on the operation.
type callAnswer struct {
	found      bool   // get: the key had a value; put, delete: it had one before
	checkFound bool   // put, delete: the reply included found
	value      string // get
	sum        int64  // add
	done       bool   // add: the register was absent or a number
}

// Get records that a client reads key.
func (h *History) Get(client int, key string) *Call {
	return h.recordInvocation(&Call{client: client, key: key, action: get})
}

// Put records that a client sets key to value.
func (h *History) Put(client int, key, value string) *Call {
	return h.recordInvocation(&Call{client: client, key: key, action: put, value: value})
}

// Delete records that a client deletes key.
func (h *History) Delete(client int, key string) *Call {
	return h.recordInvocation(&Call{client: client, key: key, action: remove})
}

// Add records that a client adds delta to the number at key. An absent key counts as 0, and the sum wraps
// around at 64 bits.
func (h *History) Add(client int, key string, delta int64) *Call {
	return h.recordInvocation(&Call{client: client, key: key, action: add, delta: delta})
}

// recordInvocation timestamps a call and appends it to the history. If the history is full, the call is only counted as
// dropped.
func (h *History) recordInvocation(c *Call) *Call {
	c.history = h
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.calls) >= h.max {
		h.dropped++
		return c
	}
	h.calls = append(h.calls, c)
	// Read the clock last, after the wait for the lock: the request is not sent yet, and a shorter interval leaves
	// fewer orders to search.
	c.called = time.Since(h.began)
	return c
}

// Value ends a Get with the value of the register; found is false if there was none.
func (c *Call) Value(value string, found bool) {
	c.end(answered, callAnswer{value: value, found: found}, get)
}

// OK ends a Put or Delete whose answer does not say whether the key had a value.
func (c *Call) OK() { c.end(answered, callAnswer{}, put, remove) }

// Existed ends a Put or Delete whose answer says whether the key had a value.
func (c *Call) Existed(found bool) {
	c.end(answered, callAnswer{found: found, checkFound: true}, put, remove)
}

// Sum ends an Add with the sum; done is false if the register did not have a number.
func (c *Call) Sum(sum int64, done bool) {
	c.end(answered, callAnswer{sum: sum, done: done}, add)
}

// Failed ends a call that certainly has no effect.
func (c *Call) Failed() { c.end(failed, callAnswer{}, get, put, remove, add) }

// Unknown ends a call that may or may not have an effect, now or later.
func (c *Call) Unknown() { c.end(unknown, callAnswer{}, get, put, remove, add) }

// end records the result and the time of return. It panics if the call already has a known result, or if its
// action is not among allowed: that is a defect of the test.
func (c *Call) end(e callResult, a callAnswer, allowed ...action) {
	returned := time.Since(c.history.began)
	if !slices.Contains(allowed, c.action) {
		panic(fmt.Sprintf("verify: the answer does not fit %v", c))
	}
	c.history.mu.Lock()
	defer c.history.mu.Unlock()
	if c.result != unknown {
		panic(fmt.Sprintf("verify: ended twice: %v", c))
	}
	c.result, c.answer, c.returned = e, a, returned
}

// Len returns the number of operations recorded.
func (h *History) Len() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.calls)
}

// byKey returns the operations to check by key, in the order of their invocation. It omits failed operations,
// and reads with an unknown outcome. The result is a copy, because clients can still end operations. It returns ErrFull if
// the history has dropped operations.
func (h *History) byKey() (map[string][]Call, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.dropped > 0 {
		return nil, fmt.Errorf("%w: %d operations kept, %d lost", ErrFull, len(h.calls), h.dropped)
	}
	keys := map[string][]Call{}
	for _, c := range h.calls {
		if c.result == failed || c.result == unknown && c.action == get {
			continue
		}
		keys[c.key] = append(keys[c.key], *c)
	}
	return keys, nil
}

// String returns the call as one line: "client 3: add x 1 -> 7 [1ms, 2ms]".
func (c *Call) String() string {
	until := "..."
	if c.result == answered {
		until = c.returned.String()
	}
	return fmt.Sprintf("client %d: %s -> %s [%v, %s]", c.client, c.requestText(), c.outcomeText(), c.called, until)
}

// requestText formats the operation and its arguments, such as `put k "v"`.
func (c *Call) requestText() string {
	switch c.action {
	case get:
		return "get " + c.key
	case put:
		return fmt.Sprintf("put %s %q", c.key, c.value)
	case remove:
		return "delete " + c.key
	}
	return fmt.Sprintf("add %s %d", c.key, c.delta)
}

// outcomeText formats the call's answer, such as the value that it read, or "failed" or "unknown".
func (c *Call) outcomeText() string {
	switch {
	case c.result == failed:
		return "failed"
	case c.result == unknown:
		return "unknown"
	case c.action == get && c.answer.found:
		return strconv.Quote(c.answer.value)
	case c.action == get:
		return "absent"
	case c.action == add && c.answer.done:
		return strconv.FormatInt(c.answer.sum, 10)
	case c.action == add:
		return "no number"
	case c.answer.checkFound && c.answer.found:
		return "ok, had existed"
	case c.answer.checkFound:
		return "ok, had not existed"
	}
	return "ok"
}

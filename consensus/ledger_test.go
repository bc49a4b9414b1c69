package consensus_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/kv"
)

// An outcomeLedger records the outcome of commands that each add 1 to a counter of their own. The
// counters in the machine then show whether each command was applied, and how often.
type outcomeLedger struct {
	mu   sync.Mutex
	ends map[consensus.GroupID]map[string]commandOutcome
}

func newOutcomeLedger() *outcomeLedger {
	return &outcomeLedger{ends: map[consensus.GroupID]map[string]commandOutcome{}}
}

func (l *outcomeLedger) book(g consensus.GroupID, key string, end commandOutcome) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ends[g] == nil {
		l.ends[g] = map[string]commandOutcome{}
	}
	l.ends[g][key] = end
}

// counts returns the number of commands per outcome.
func (l *outcomeLedger) counts() (n [3]int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, ends := range l.ends {
		for _, end := range ends {
			n[end]++
		}
	}
	return n
}

// check compares the outcomes with the contents of a machine.
func (l *outcomeLedger) check(tb testing.TB, g consensus.GroupID, m *kv.Machine) {
	tb.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	for key, end := range l.ends[g] {
		v, found := m.Get([]byte(key))
		n, _ := kv.Counter(v)
		switch {
		case end == applied && n != 1:
			tb.Errorf("group %d: %s was acknowledged, and applied %d times", g, key, n)
		case end == certainlyNot && found:
			tb.Errorf("group %d: %s was rejected, and applied %d times", g, key, n)
		case n > 1:
			tb.Errorf("group %d: %s was applied %d times", g, key, n)
		}
	}
	m.Scan(nil, nil, func(key, _ []byte) bool {
		if _, ok := l.ends[g][string(key)]; !ok {
			tb.Errorf("group %d: no client proposed %s", g, key)
		}
		return true
	})
}

// checkAll waits until the replicas of each group are equal, and checks them.
func (l *outcomeLedger) checkAll(a *faultCluster) {
	a.tb.Helper()
	for g := consensus.GroupID(1); int(g) <= a.opts.groups; g++ {
		st := a.awaitConvergence(g)
		sm, err := a.hostOf(st.Voters[0].Node).Machine(g)
		if err != nil {
			a.tb.Fatal(err)
		}
		l.check(a.tb, g, sm.(*kv.Machine))
	}
}

// A ledgerClient proposes commands for an outcomeLedger, each with its own key.
type ledgerClient struct {
	*historyClient
	ledger      *outcomeLedger
	incarnation string // distinguishes clients with the same id
	// patience is the longest wait of a client. In hasty percent of the cases it hardly waits.
	patience time.Duration
	hasty    int
}

func newLedgerClient(a *faultCluster, l *outcomeLedger, seed uint64, id int, life string) *ledgerClient {
	return &ledgerClient{
		historyClient: &historyClient{
			tb: a.tb, a: a, id: id, rng: rand.New(rand.NewPCG(seed, 500+uint64(id))),
			sessions: map[consensus.GroupID]*clientSession{}, guess: map[consensus.GroupID]consensus.NodeID{},
		},
		ledger: l, incarnation: life, patience: 300 * time.Millisecond,
	}
}

// run proposes plain commands until ctx ends. It tries each one once, on a possible leader, and
// records the outcome.
func (c *ledgerClient) run(ctx context.Context) {
	for ctx.Err() == nil {
		c.ops++
		g := consensus.GroupID(1 + c.rng.IntN(c.a.opts.groups))
		key := fmt.Sprintf("%s.%d.%d", c.incarnation, c.id, c.ops)
		wait := c.patience
		if c.rng.IntN(100) < c.hasty {
			wait = time.Duration(c.rng.IntN(2000)) * time.Microsecond
		}
		c.ledger.book(g, key, c.once(ctx, g, key, wait))
		if c.guess[g] == 0 {
			time.Sleep(time.Duration(c.rng.IntN(3)) * time.Millisecond)
		}
	}
}

func (c *ledgerClient) once(ctx context.Context, g consensus.GroupID, key string, wait time.Duration) commandOutcome {
	if c.guess[g] == 0 {
		c.guess[g] = consensus.NodeID(1 + c.rng.IntN(len(c.a.nodes)))
	}
	h := c.a.hostOf(c.guess[g])
	if h == nil {
		c.guess[g] = 0
		return certainlyNot
	}
	try, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	res, err := h.Propose(try, g, consensus.Command{Data: kv.EncodeAdd(nil, []byte(key), 1)})
	if err == nil {
		c.answer(key, res)
		return applied
	}
	c.guess[g] = 0
	var nl *consensus.NotLeaderError
	if errors.As(err, &nl) {
		c.guess[g] = nl.Node
	}
	return c.endOf(key, err)
}

// answer checks the result of the first addition to a key.
func (c *ledgerClient) answer(key string, res consensus.Result) {
	if o, err := kv.ParseOutcome(res.Data); err != nil || !o.Done || o.Counter != 1 {
		c.tb.Errorf("%s: result %+v, %v", key, o, err)
	}
}

// endOf requires that an error has exactly one of the two outcomes.
func (c *ledgerClient) endOf(key string, err error) commandOutcome {
	rejected, unknown := errors.Is(err, consensus.ErrRejected), errors.Is(err, consensus.ErrUnknown)
	if rejected == unknown {
		c.tb.Errorf("%s ended as %v: rejected %v, unknown %v", key, err, rejected, unknown)
	}
	if rejected {
		return certainlyNot
	}
	return outcomeUnknown
}

// proposeUntilApplied proposes in a session and retries the same sequence until it is applied, across crashes,
// or until ctx ends.
func (c *ledgerClient) proposeUntilApplied(ctx context.Context, work context.Context) {
	for work.Err() == nil && ctx.Err() == nil {
		c.ops++
		g := consensus.GroupID(1 + c.rng.IntN(c.a.opts.groups))
		if c.guess[g] == 0 {
			c.guess[g] = consensus.NodeID(1 + c.rng.IntN(len(c.a.nodes)))
		}
		s := c.session(ctx, g)
		if s == nil {
			c.guess[g] = 0
			time.Sleep(time.Millisecond)
			continue
		}
		s.sequence++
		key := fmt.Sprintf("%s.%d.%d", c.incarnation, c.id, c.ops)
		c.ledger.book(g, key, c.insist(ctx, g, key, s))
	}
}

func (c *ledgerClient) insist(ctx context.Context, g consensus.GroupID, key string, s *clientSession) commandOutcome {
	command := consensus.Command{Session: s.id, Sequence: s.sequence, Data: kv.EncodeAdd(nil, []byte(key), 1)}
	for {
		res, err := c.attempt(ctx, g, command)
		if err == nil {
			c.answer(key, res) // a retry gets the result of the first attempt
			return applied
		}
		if errors.Is(err, consensus.ErrNoSession) || errors.Is(err, consensus.ErrSequenceExpired) {
			c.tb.Errorf("%s: %v", key, err)
			return outcomeUnknown
		}
		if ctx.Err() != nil {
			return outcomeUnknown
		}
		time.Sleep(time.Millisecond)
	}
}

// An outcomeLedger detects wrong outcomes.
func TestLedgerDetectsWrongOutcomes(t *testing.T) {
	m, err := kv.New(kv.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := m.Open(); err != nil {
		t.Fatal(err)
	}
	commands := [][]byte{
		kv.EncodeAdd(nil, []byte("once"), 1), kv.EncodeAdd(nil, []byte("twice"), 1), kv.EncodeAdd(nil, []byte("twice"), 1),
	}
	if err := m.Apply(&consensus.Batch{Index: 1, Term: 1, Commands: commands}, make([]consensus.Result, 3)); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		key  string
		end  commandOutcome
		want string
	}{
		{"once", applied, ""}, {"once", outcomeUnknown, ""}, {"never", outcomeUnknown, ""}, {"never", certainlyNot, ""},
		{"once", certainlyNot, "rejected"}, {"never", applied, "acknowledged"},
		{"twice", applied, "acknowledged"}, {"twice", outcomeUnknown, "applied 2 times"}, {"other", applied, "no client proposed once"},
	} {
		l, heard := newOutcomeLedger(), &errorRecorder{TB: t}
		l.book(1, "once", outcomeUnknown)
		l.book(1, "twice", outcomeUnknown)
		if c.key == "other" {
			delete(l.ends[1], "once")
		}
		l.book(1, c.key, c.end)
		if c.key != "twice" {
			delete(l.ends[1], "twice")
			l.book(1, "twice", outcomeUnknown)
		}
		l.check(heard, 1, m)
		if said := heard.said.String(); c.want != "" && !strings.Contains(said, c.want) {
			t.Errorf("%s %d: the ledger said %q", c.key, c.end, said)
		} else if c.want == "" && strings.Contains(said, c.key) {
			t.Errorf("%s %d: the ledger said %q", c.key, c.end, said)
		}
	}
}

// An errorRecorder counts errors instead of failing the test.
type errorRecorder struct {
	testing.TB
	said strings.Builder
}

func (l *errorRecorder) Errorf(format string, v ...any) { fmt.Fprintf(&l.said, format+"\n", v...) }

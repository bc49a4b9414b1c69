package isolation_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/verify/isolation"
)

// A bruteForce checker tries all orders in which a few transactions can have begun and committed.
// At the snapshot level, each reads the state at its begin, and commits if no other has written
// its keys since. At higher levels, begin and commit are one step.
type bruteForce struct {
	txns   []isolation.Txn
	level  isolation.Level
	orders map[string][]uint64 // all values of a register, the oldest first, if known

	values map[string][]uint64 // committed values by key, the oldest first
	begun  []map[string]int    // how many values of each key a transaction sees, nil: it has not begun
	ended  []bool
}

// explainable reports whether some order of the transactions explains all reads.
func explainable(txns []isolation.Txn, level isolation.Level, orders map[string][]uint64) bool {
	o := &bruteForce{txns: txns, level: level, orders: orders, values: map[string][]uint64{}, begun: make([]map[string]int, len(txns)), ended: make([]bool, len(txns))}
	return o.search()
}

func (o *bruteForce) search() bool {
	left := false
	for i := range o.txns {
		t := &o.txns[i]
		switch {
		case o.ended[i] || t.Outcome == isolation.Aborted:
			continue
		case t.Outcome == isolation.Committed:
			left = true
		}
		if o.begun[i] != nil {
			if o.commit(i) {
				return true
			}
			continue
		}
		if o.level == isolation.StrictSerializable && o.mustWait(t) {
			continue
		}
		o.begun[i] = map[string]int{}
		for key, list := range o.values {
			o.begun[i][key] = len(list)
		}
		if o.level > isolation.Snapshot && o.commit(i) || o.level <= isolation.Snapshot && o.readsMatch(i) && o.search() {
			return true
		}
		o.begun[i] = nil
	}
	if left {
		return false
	}
	for key, want := range o.orders {
		if !slices.Equal(want, o.values[key]) {
			return false
		}
	}
	return true
}

// mustWait reports whether a transaction that ended before t began has not committed in this order yet.
func (o *bruteForce) mustWait(t *isolation.Txn) bool {
	for i := range o.txns {
		if x := &o.txns[i]; x.Outcome == isolation.Committed && x.End < t.Begin && !o.ended[i] {
			return true
		}
	}
	return false
}

// readsMatch reports whether a transaction's reads returned its snapshot and its own writes.
func (o *bruteForce) readsMatch(i int) bool {
	own := map[string][]uint64{}
	for _, op := range o.txns[i].Ops {
		all := append(slices.Clone(o.values[op.Key][:o.begun[i][op.Key]]), own[op.Key]...)
		switch op.Kind {
		case isolation.Append, isolation.Write:
			own[op.Key] = append(own[op.Key], op.Value)
		case isolation.ReadList:
			if !slices.Equal(all, op.List) {
				return false
			}
		case isolation.Read:
			if now := append([]uint64{0}, all...); now[len(now)-1] != op.Value {
				return false
			}
		}
	}
	return true
}

// commit commits a transaction if it has no conflict, and continues the search. It undoes the commit if that fails.
func (o *bruteForce) commit(i int) bool {
	if !o.readsMatch(i) {
		return false
	}
	own := map[string][]uint64{}
	for _, op := range o.txns[i].Ops {
		switch op.Kind {
		case isolation.Append:
			own[op.Key] = append(own[op.Key], op.Value)
		case isolation.Write:
			own[op.Key] = []uint64{op.Value}
		}
	}
	for key := range own {
		if len(o.values[key]) > o.begun[i][key] {
			return false // another transaction has written it since
		}
	}
	for key, list := range own {
		o.values[key] = append(o.values[key][:len(o.values[key]):len(o.values[key])], list...)
	}
	o.ended[i] = true
	if o.search() {
		return true
	}
	o.ended[i] = false
	for key, list := range own {
		o.values[key] = o.values[key][:len(o.values[key])-len(list)]
	}
	return false
}

// randomHistory returns a random history of two to four transactions on two keys, whose reads return any
// written values. orders has the order of each register's values if withOrders is set.
func randomHistory(r *rand.Rand, lists, withOrders bool) (txns []isolation.Txn, orders map[string][]uint64) {
	next := uint64(0)
	written := map[string][]uint64{}
	for i := range 2 + r.IntN(3) {
		t := isolation.Txn{Client: i, Begin: time.Duration(r.IntN(6)), Outcome: isolation.Committed}
		t.End = t.Begin + time.Duration(r.IntN(6))
		if r.IntN(8) == 0 {
			t.Outcome = isolation.Outcome(r.IntN(3))
		}
		for range 1 + r.IntN(3) {
			op := isolation.Op{Key: string(rune('x' + r.IntN(2))), Kind: isolation.Read}
			if r.IntN(2) == 0 {
				next++
				op.Kind, op.Value = isolation.Write, next
				written[op.Key] = append(written[op.Key], next)
			}
			if lists {
				op.Kind -= isolation.Write
			}
			t.Ops = append(t.Ops, op)
		}
		txns = append(txns, t)
	}
	// Choose an order for the writers of each key, and a prefix of it for each reader.
	for _, key := range []string{"x", "y"} {
		var order []uint64
		for _, i := range r.Perm(len(txns)) {
			if txns[i].Outcome == isolation.Aborted {
				continue
			}
			var own []uint64
			for _, op := range txns[i].Ops {
				if op.Key == key && (op.Kind == isolation.Append || op.Kind == isolation.Write) {
					own = append(own, op.Value)
				}
			}
			if !lists && len(own) > 1 {
				own = own[len(own)-1:]
			}
			order = append(order, own...)
		}
		for i := range txns {
			var own []uint64
			from := r.IntN(len(order) + 1)
			for j := range txns[i].Ops {
				op := &txns[i].Ops[j]
				switch {
				case op.Key != key:
				case op.Kind == isolation.Append || op.Kind == isolation.Write:
					own = append(own, op.Value)
				case op.Kind == isolation.ReadList:
					op.List = append(slices.Clone(order[:from]), own...)
				case len(own) > 0:
					op.Value = own[len(own)-1]
				case from > 0:
					op.Value = order[from-1]
				}
			}
		}
		if withOrders && len(order) > 0 {
			if orders == nil {
				orders = map[string][]uint64{}
			}
			orders[key] = order
		}
	}
	return txns, orders
}

// Check reports violations only for histories that no order of the transactions explains. It finds all of them
// if lists or the order of values determine the dependencies, at the serializable levels; else, most of them.
func TestCheckAgainstBruteForce(t *testing.T) {
	seed := harness.Seed()
	t.Logf("seed %d (PHANTOM_SEED)", seed)
	for _, c := range []struct {
		name        string
		lists, tell bool
	}{{"lists", true, false}, {"registers", false, false}, {"registers in order", false, true}} {
		for _, level := range []isolation.Level{isolation.Snapshot, isolation.Serializable, isolation.StrictSerializable} {
			t.Run(fmt.Sprint(c.name, "/", level), func(t *testing.T) {
				fine, found, missed := 0, 0, 0
				for round := range uint64(slowtest.Rounds(1000, 4000)) {
					txns, orders := randomHistory(rand.New(rand.NewPCG(seed, round)), c.lists, c.tell)
					h := &isolation.History{}
					for _, x := range txns {
						h.Add(x)
					}
					for key, order := range orders {
						h.Order(key, order)
					}
					report, err := isolation.Check(h, level)
					require.NoError(t, err)
					switch err := report.Err(); {
					case explainable(txns, level, orders):
						require.NoError(t, err, "round %d, order %v:%v", round, orders, listed(txns))
						fine++
					case err != nil:
						found++
					default:
						require.False(t, (c.lists || c.tell) && level > isolation.Snapshot, "nothing is found wrong with round %d, order %v:%v", round, orders, listed(txns))
						missed++
					}
				}
				t.Logf("%d possible, %d found, %d missed", fine, found, missed)
				require.Less(t, 20*missed, found)
			})
		}
	}
}

// listed formats transactions only when a message is printed.
type listed []isolation.Txn

func (l listed) String() (text string) {
	for i := range l {
		text += "\n" + l[i].String()
	}
	return text
}

package tablelock

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/consensus/account"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/catalogedit"
	"github.com/phantomdb/phantomdb/query/internal/state/lockwait"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// A Database is what table locks need of a database on a node.
type Database struct {
	Runner *runner.Runner
	Gates  Gates
	Root   func() *catalog.Root
	// AbortWriters aborts the open transactions of some nodes that use tables of the database.
	AbortWriters func(ctx context.Context, nodes []txn.NodeID) error
}

// A Request is a lock on a table.
type Request = catalogedit.TableLock

// Of returns the request for a table in a mode.
func Of(t *catalog.Table, mode lock.Mode) Request {
	return Request{ObjectLock: txn.ObjectLock{Key: t.LockKey(), Mode: mode}, Table: t.QualifiedName()}
}

// OfSequence returns the request for a sequence in a mode.
func OfSequence(q *catalog.Sequence, mode lock.Mode) Request {
	return Request{ObjectLock: txn.ObjectLock{Key: q.LockKey(), Mode: mode}, Table: q.QualifiedName()}
}

// A Holder takes the locks of DDL and LOCK TABLE for a transaction. End must follow the end of that. It is for one goroutine.
type Holder struct {
	DB *Database
	Tx *txn.Tx

	// KeyShares counts the rows that the transaction's foreign keys have locked.
	KeyShares int

	gates []string // the keys of those that it has stored
}

// Lacks returns the requests whose locks the transaction does not have yet.
func (h *Holder) Lacks(list []Request) (missing []Request) {
	for _, r := range list {
		if held := h.Tx.ObjectMode(r.Key); r.Key == "" || held.Join(r.Mode) == held {
			continue
		}
		if i := slices.IndexFunc(missing, func(o Request) bool { return o.Key == r.Key }); i >= 0 {
			missing[i].Mode = missing[i].Mode.Join(r.Mode)
		} else {
			missing = append(missing, r)
		}
	}
	return missing
}

// Lock takes locks in their order, and waits for them unless noWait is set. acquired is true if one is new. The transaction then needs a
// new snapshot to see what the earlier holders have done.
func (h *Holder) Lock(ctx context.Context, list []Request, noWait bool) (acquired bool, err error) {
	if list = h.Lacks(list); len(list) == 0 {
		return false, nil
	}
	defer account.Begin(ctx).End(account.Locks)
	mark := h.Tx.MarkLocks()
	o, err := h.openGate(ctx, list)
	if err != nil {
		return false, err
	}
	for pause := time.Millisecond; ; {
		failed, err := h.lockEach(ctx, list, noWait)
		aborted, _ := errors.AsType[*txn.AbortedError](err)
		yields := aborted != nil && aborted.Reason == txn.Deadlock && failed > 0
		if err == nil && o.conflicts && noWait {
			err = o.announce(ctx)
		} else if err == nil && o.conflicts {
			err = lockwait.Watch(ctx, o.confirm)
		}
		if err != nil && !yields {
			return false, err
		}
		if !yields && !o.conflicts {
			break
		}
		// Either a transaction that has the failed table wants an earlier one, and goes first. Or the shard has lost a transferred lock.
		if yields {
			sometimes("table locks are released to end a deadlock")
			list = slices.Concat(list[failed:], list[:failed])
		} else {
			pause = min(2*pause, 100*time.Millisecond)
		}
		if err := cmp.Or(h.Tx.ReleaseLocks(ctx, mark), runner.Sleep(ctx, pause), o.announce(ctx)); err != nil {
			return false, err
		}
	}
	if len(o.silent) > 0 { // only now, so that the other nodes' writers have ended
		sometimes("table lock aborts the writers of a silent node")
		return true, h.DB.AbortWriters(ctx, o.silent)
	}
	return true, nil
}

// lockEach takes locks one after the other. After an error it returns the index of the one that has failed.
func (h *Holder) lockEach(ctx context.Context, list []Request, noWait bool) (failed int, err error) {
	for i, r := range list {
		if isWeak(r.Mode) && h.Tx.LockLocally(r.ObjectLock, h.DB.Gates.Blocks) {
			continue
		}
		var busy bool
		err := lockwait.Watch(ctx, func(ctx context.Context) (err error) {
			busy, err = h.Tx.LockObject(ctx, r.ObjectLock, txn.LockOptions{NoWait: noWait, Yield: i > 0})
			return err
		})
		if busy {
			_, name := catalog.SplitName(r.Table)
			err = sqlstate.New(sqlstate.LockNotAvailable, "could not obtain lock on relation %q", name).On(r.Table, "", "")
		}
		if err != nil {
			return i, err
		}
	}
	return 0, nil
}

// An opening is the announcement of a gate to all nodes.
type opening struct {
	runner  *runner.Runner
	request gateRequest // without a Gate if no lock needs one
	nodes   []txn.NodeID

	conflicts bool         // the last announcement has found weak locks
	silent    []txn.NodeID // the nodes that have missed one
}

// openGate stores and announces a gate for those locks that conflict with weak ones.
func (h *Holder) openGate(ctx context.Context, list []Request) (*opening, error) {
	r, open := h.DB.Runner, gate{Owner: h.Tx.ID().Key}
	for _, l := range list {
		if l.Mode.Conflicts(lock.Add) {
			open.Locks = append(open.Locks, l.ObjectLock)
		}
	}
	o := &opening{runner: r}
	if len(open.Locks) == 0 {
		return o, nil
	}
	key := h.DB.Root().Key(fmt.Sprintf("%s%016x%016x", catalog.GateKeys, r.Client.ClusterTime().UnixNano(), rand.Uint64())) // ordered like lease barriers
	b, err := json.Marshal(open)
	if err != nil {
		return nil, err
	}
	h.gates = append(h.gates, key) // also if the outcome stays unknown
	// Strict, so that a node that joins from now on reads above it.
	if err := r.Run(ctx, txn.TxOptions{Level: txn.Strict, Set: true}, func(tx *txn.Tx) error { return tx.Put(key, b) }); err != nil {
		return nil, runner.ErrOfPreparation(ctx, err)
	}
	state, err := r.Node.Latest(ctx)
	if err != nil {
		return nil, err
	}
	now, err := r.Now(ctx)
	if err != nil {
		return nil, err
	}
	o.request, o.nodes = gateRequest{Database: h.DB.Root().ID(), Keys: []string{key}, At: now, Gate: &open}, r.CommittingNodes(state)
	h.DB.Gates.change(o.request.apply)
	return o, o.announce(ctx)
}

// announce makes the nodes that have answered so far install the gate and transfer their weak locks.
func (o *opening) announce(ctx context.Context) error {
	if o.request.Gate == nil {
		return nil
	}
	conflicts, silent, err := gateTopic.Ask(ctx, o.runner, o.nodes, gatePatience, o.request)
	o.conflicts, o.silent = slices.Contains(conflicts, true), append(o.silent, silent...)
	o.nodes = slices.DeleteFunc(o.nodes, func(n txn.NodeID) bool { return slices.Contains(silent, n) })
	return err
}

// confirm asks the nodes again after the shard has granted the locks. A shard may release a writer's lock before the writer's node learns of
// the commit. The holder keeps its locks for that long: otherwise the next writers would pass it each time.
func (o *opening) confirm(ctx context.Context) error {
	for pause := time.Millisecond; ; pause *= 2 {
		if err := o.announce(ctx); err != nil || !o.conflicts || pause > maxConfirmPause {
			return err
		}
		if err := runner.Sleep(ctx, pause); err != nil {
			return err
		}
	}
}

// maxConfirmPause exceeds the time of a commit. A weak lock that lasts longer counts as lost by the shard.
const maxConfirmPause = 256 * time.Millisecond

// LockNames takes the locks of catalog.Schema.NameLocks, and reports whether one is new. With noWait it fails with ErrBusy instead of
// waiting.
func (h *Holder) LockNames(ctx context.Context, exclusive, shared []string, noWait bool) (acquired bool, err error) {
	for _, part := range []struct {
		keys []string
		mode lock.Mode
	}{{exclusive, lock.Exclusive}, {shared, lock.Shared}} {
		keys := slices.DeleteFunc(slices.Clone(part.keys), func(key string) bool { return h.Tx.LockMode(key).Join(part.mode) == h.Tx.LockMode(key) })
		if len(keys) == 0 {
			continue
		}
		var busy map[string]bool
		err := lockwait.Watch(ctx, func(ctx context.Context) (err error) {
			busy, err = h.Tx.Lock(ctx, keys, txn.LockOptions{Mode: part.mode, NoWait: noWait})
			return err
		})
		if acquired = true; err == nil && len(busy) > 0 {
			err = ErrBusy
		}
		if err != nil {
			return false, err
		}
	}
	return acquired, nil
}

// ErrBusy reports that another transaction has a lock.
var ErrBusy = errors.New("tablelock: another transaction has the lock")

// End removes the holder's gates, after its transaction has ended. It may be called again.
func (h *Holder) End(ctx context.Context) {
	if h.Tx, h.KeyShares = nil, 0; len(h.gates) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), removalTimeout)
	defer cancel()
	_ = h.DB.removeGates(ctx, h.gates) // otherwise Sweep does
	h.gates = nil
}

// removalTimeout bounds how long the end of a transaction waits for the removal of its gates.
const removalTimeout = 2 * time.Second

type holderKey struct{}

// WithHolder returns a context in which changes of the catalog that commit on their own leave their locks to h.
func WithHolder(ctx context.Context, h *Holder) context.Context {
	return context.WithValue(ctx, holderKey{}, h)
}

// Holding calls fn with the holder of ctx, or with a new one if there is none. The locks that fn takes end when it returns. If
// the policy lock.WoundWait aborts a new holder, it calls fn again.
func (d *Database) Holding(ctx context.Context, fn func(ctx context.Context, h *Holder) error) error {
	if h, ok := ctx.Value(holderKey{}).(*Holder); ok {
		mark := h.Tx.MarkLocks()
		defer func() { _ = h.Tx.ReleaseLocks(ctx, mark) }() // otherwise they end with the holder
		return fn(ctx, h)
	}
	for {
		err := d.withNewHolder(ctx, fn)
		if aborted, ok := errors.AsType[*txn.AbortedError](err); !ok || aborted.Reason != txn.Wounded || ctx.Err() != nil {
			return err
		}
	}
}

func (d *Database) withNewHolder(ctx context.Context, fn func(ctx context.Context, h *Holder) error) error {
	tx, err := d.Runner.Client.Begin(ctx, txn.TxOptions{Level: txn.ReadCommitted, Session: runner.SessionOf(ctx)})
	if err != nil {
		return err
	}
	h := &Holder{DB: d, Tx: tx}
	defer h.End(ctx)
	defer tx.Rollback(ctx)
	return fn(WithHolder(ctx, h), h)
}

package sequence

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/txn"
)

// The leaseholder of an ordered sequence's key reserves a block, and serves all nodes from it. For each request it reads the newest state
// of the sequence from its own store, under its lease. It uses the block only if that is still the state which its reservation wrote.
// Whoever else has given out a number, or has reset the sequence, has changed the state before. So the order depends neither on
// announcements nor on who holds the lease, and a block survives a split.

const (
	// minSharedBlock is the size of the leaseholder's first block. PostgreSQL logs as many numbers ahead, and loses them in a crash.
	minSharedBlock = 32
	// servePatience bounds the waits for a request. The caller then waits for the sequence itself.
	servePatience = time.Second

	// releaseTopic makes a former leaseholder give its block back.
	releaseTopic    runner.Topic[[]byte, bool] = "sequence block"
	releasePatience                            = servePatience / 2
)

// An action is what a request asks of the leaseholder. Repeating it leaves at most a gap.
type action byte

const (
	actionDraw    action = iota // consume numbers
	actionLast                  // name the last consumed number, if the block has more
	actionRelease               // give the unused numbers back to the sequence
)

// rules are the parts of a sequence's definition that decide its numbers.
type rules struct {
	id                  uint32
	incarnation         uint64
	increment, min, max int64
	cycle               bool
}

func rulesOf(q *catalog.Sequence) rules {
	return rules{q.ID, q.Incarnation, q.Increment, q.Min, q.Max, q.Cycle}
}

func (r rules) sequence() *catalog.Sequence {
	return &catalog.Sequence{ID: r.id, Incarnation: r.incarnation, Increment: r.increment, Min: r.min, Max: r.max, Cycle: r.cycle}
}

// A request is a message to the leaseholder. It has the definition, which that node may not have read yet.
type request struct {
	action   action
	database uint32
	rules
	needed int64
	former txn.NodeID // the last leaseholder that the sender knows; may be 0
}

func (r *request) encode() []byte {
	b := codec.AppendBool(append(make([]byte, 0, 48), byte(r.action)), r.cycle)
	for _, n := range [...]int64{int64(r.database), int64(r.id), int64(r.incarnation), r.increment, r.min, r.max, r.needed, int64(r.former)} {
		b = binary.AppendVarint(b, n)
	}
	return b
}

func parseRequest(b []byte) (r request, err error) {
	in := codec.Read(b)
	r.action, r.cycle = action(in.Byte()), in.Bool()
	r.database, r.id, r.incarnation = uint32(in.Varint()), uint32(in.Varint()), uint64(in.Varint())
	r.increment, r.min, r.max = in.Varint(), in.Varint(), in.Varint()
	r.needed, r.former = in.Varint(), txn.NodeID(in.Varint())
	if r.increment == 0 {
		in.Fail()
	}
	return r, in.End()
}

// An answer has count numbers from first on. It has none if the caller must use the state of the sequence itself.
type answer struct {
	first, count int64
	resets       uint64
	server       txn.NodeID
}

func (a answer) encode() []byte {
	b := binary.AppendVarint(binary.AppendVarint(make([]byte, 0, 16), a.first), a.count)
	return binary.AppendUvarint(binary.AppendUvarint(b, a.resets), uint64(a.server))
}

// askLeaseholder sends a request for the sequence with a key. Before the cluster's format allows that, the answer has no numbers.
func (c *Cache) askLeaseholder(ctx context.Context, queue *callQueue, key string, r request) (answer, error) {
	if !c.runner.SupportsFormat(meta.FormatOrderedSequences) {
		return answer{}, nil
	}
	r.former = txn.NodeID(queue.server.Load())
	b, err := c.runner.Client.CallLeaseholder(ctx, key, r.encode())
	if err != nil || len(b) == 0 {
		return answer{}, err
	}
	in := codec.Read(b)
	a := answer{in.Varint(), in.Varint(), in.Uvarint(), txn.NodeID(in.Uvarint())}
	queue.server.Store(uint64(a.server))
	return a, in.End()
}

// serveRequest implements txn.LeaseholderFunc.
func (c *Cache) serveRequest(ctx context.Context, body []byte, newest func() ([]byte, error)) ([]byte, error) {
	r, err := parseRequest(body)
	if err != nil {
		return nil, err
	}
	root, q := catalog.RootOf(r.database), r.sequence()
	b, err := c.lock(ctx, root.SequenceKey(q)) // another request holds it for servePatience at most
	if err != nil {
		return nil, err
	}
	defer b.unlock()

	// 1. Read the state, unless a transaction is committing it. Only a transaction can wait for that one, so step 3 then does.
	stored, err := newest()
	if err != nil {
		return nil, err
	}
	if b.rules != r.rules || (stored != nil && !bytes.Equal(stored, b.stored.Append(make([]byte, 0, 32)))) {
		b.revoke()
		b.rules = r.rules
	}
	self := c.runner.Node.ID()
	if r.action != actionDraw || stored == nil || b.left < r.needed {
		ctx, cancel := context.WithTimeout(ctx, servePatience)
		defer cancel()

		// 2. After a transfer of the lease, the unused numbers of the former leaseholder would be a gap.
		if former := cmp.Or(r.former, txn.NodeID(b.calls.server.Load())); b.left == 0 && former != 0 && former != self {
			_, _, _ = releaseTopic.Ask(ctx, c.runner, []txn.NodeID{former}, releasePatience, body)
		}
		b.calls.server.Store(uint64(self))

		// 3. Change the state. After an error the caller meets that itself.
		switch {
		case r.action == actionRelease:
			_ = c.release(ctx, root, q, b)
		case r.action == actionDraw && c.extendBlock(ctx, root, q, b, r.needed) != nil:
			return nil, nil
		}
	}

	// 4. The block was the newest reservation at some time during this request, so no later number had been given out then.
	a := answer{resets: b.stored.Resets, server: self}
	switch {
	case r.action == actionDraw:
		a.first, a.count = b.next, min(r.needed, b.left)
		b.skip(a.count, q.Increment)
	case b.left > 0 && stored != nil:
		a.first, a.count = b.last, 1
	}
	return a.encode(), nil
}

// extendBlock revokes a locked block if the state of its sequence has changed. It then reserves numbers after it, unless it has the needed
// ones or reaches the end of the sequence.
func (c *Cache) extendBlock(ctx context.Context, root *catalog.Root, q *catalog.Sequence, b *block, needed int64) error {
	size := max(b.nextSize(needed), minSharedBlock)
	var more reservation
	err := c.runner.Run(ctx, txn.TxOptions{Level: txn.Serializable, Set: true}, func(tx *txn.Tx) error {
		state, err := root.SequenceState(ctx, tx, q, true)
		if err != nil {
			return err
		}
		if state != b.stored {
			b.revoke()
		}
		more = reservation{state: state}
		if b.left >= needed || (b.left > 0 && numbersAfter(q, state.Last) == 0) {
			return nil
		}
		more, err = reserveAfter(tx, root, q, state, max(size, needed))
		return err
	})
	if err != nil { // if it has committed after all, the state differs from b.stored
		return err
	}
	b.extend(more.next, more.left, q.Increment)
	b.size, b.stored, b.taken = size, more.state, time.Now()
	b.isShared = true
	return nil
}

// serveRelease answers releaseTopic. After an error the numbers are a gap.
func (c *Cache) serveRelease(ctx context.Context, body []byte) (isReleased bool, _ error) {
	r, err := parseRequest(body)
	if err != nil {
		return false, nil
	}
	ctx, cancel := context.WithTimeout(ctx, releasePatience)
	defer cancel()
	return c.releaseOwn(ctx, catalog.RootOf(r.database), r.sequence()) == nil, nil
}

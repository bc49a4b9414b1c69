package sequence

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/consensus/account"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// Nodes reserve the numbers of a sequence in blocks: a transaction on the sequence's key reserves a block, and
// the sessions of the node then get its numbers without one. The first block has one number, and each
// one that is soon used up doubles the next, so that a sequence that is rarely used has no gaps, and a
// busy one costs next to nothing. On one node numbers ascend in the order of the calls. In a cluster this file serves the
// sequences with CACHE above 1, and ordered.go the others.
//
// setval and ALTER SEQUENCE take effect on all nodes when they return. They make all nodes give up their
// blocks. If a node does not answer, they wait until its block has expired: a node uses a block only for
// blockLease after it began to read the sequence's state, and then reads it again.

const (
	// blockLease is how long a node uses a block without checking whether the sequence was reset.
	blockLease = 2 * time.Second
	// maxBlock is the maximum size of a block.
	maxBlock = 1 << 12
	// busyBlock is how soon a block must be used up for the next one to be larger.
	busyBlock = time.Second
)

// A block holds the numbers of a sequence that a node may give out.
type block struct {
	// locked holds a token while a session uses the block. That can take as long as another transaction has locked the sequence, so it is
	// not a mutex, whose waiters could not be canceled.
	locked chan struct{}
	numberRange
	size   int64                 // the size of the last block
	stored catalog.SequenceState // as its reservation has written it
	rules  rules                 // by which it was reserved
	lease  lease
	taken  time.Time
	// checkedIn is the meta.State.Changed in which a single node has last compared the block with the state.
	checkedIn uint64
	calls     callQueue // needs no lock of the block
	// ahead has the numbers that follow: see Keep. renewed gets the result of the running renewal, and is nil if there is none.
	ahead   numberRange
	renewed chan renewalResult
	// epoch counts how often the numbers were revoked. Lent numbers return only within their epoch.
	epoch uint64
	// announced is the timestamp of the last announcement of a reset. It needs no lock.
	announced atomic.Uint64
	// isShared is true if the node has reserved the numbers as the leaseholder, which compares them with the state for each request.
	isShared bool
	// removed is true if the Cache has evicted the block.
	removed bool
}

// A lease says when the node last read the state of a sequence.
type lease struct {
	began time.Time
	at    hlc.Timestamp // it has seen all resets up to here
}

func (k *block) tryLock() bool {
	select {
	case k.locked <- struct{}{}:
		return true
	default:
		return false
	}
}

// revoke gives up all numbers, including lent ones and those that a running renewal reserves.
func (k *block) revoke() {
	k.left, k.ahead, k.renewed = 0, numberRange{}, nil
	k.epoch++
}

// useAhead continues with the numbers that were reserved ahead, if the others are used up.
func (k *block) useAhead() {
	if k.left == 0 && k.ahead.left > 0 {
		k.numberRange, k.size, k.taken, k.ahead = k.ahead, k.ahead.left, time.Now(), numberRange{}
	}
}

func (k *block) unlock() { <-k.locked }

// A numberRange is a run of numbers of a sequence: left numbers from next on.
type numberRange struct{ next, left, last int64 }

// take removes up to n numbers and appends them to list.
func (r *numberRange) take(list []int64, n int, increment int64) []int64 {
	for ; n > 0 && r.left > 0; n-- {
		list, r.last = append(list, r.next), r.next
		if r.left--; r.left > 0 { // otherwise it may overflow
			r.next += increment
		}
	}
	return list
}

// skip removes n numbers, which r must have.
func (r *numberRange) skip(n, increment int64) {
	r.last = r.next + (n-1)*increment
	r.next = r.last + increment // overflows only if none are left
	r.left -= n
}

// extend appends n numbers from first on. If they do not follow those of r, they replace them.
func (r *numberRange) extend(first, n, increment int64) {
	if n > 0 && (r.left == 0 || r.next+r.left*increment != first) {
		r.next, r.left = first, 0
	}
	r.left += n
}

// A Cache holds the blocks of numbers that a node has reserved, by the key of the sequence. It is safe for concurrent use.
type Cache struct {
	runner   *runner.Runner
	renewals chan renewal // has a receiver only while Keep runs

	loansMu sync.Mutex
	loans   map[uint64]*Loan // guarded by loansMu; the open ones, by their ID

	mu     sync.Mutex
	blocks map[string]*block
	limit  int // the number of blocks at which unused ones are removed
	// known returns the keys of the sequences that exist, as far as the node knows.
	known func() map[string]bool
}

// fewBlocks is the number of blocks below which a node evicts none.
const fewBlocks = 1 << 10

// lock returns the locked block of a sequence, an empty one if the node has none. The caller unlocks it. It only fails if
// ctx ends.
func (c *Cache) lock(ctx context.Context, key string) (*block, error) {
	for {
		k := c.blockFor(key)
		if !k.tryLock() { // ctx.Done allocates
			wait := account.Begin(ctx)
			select {
			case k.locked <- struct{}{}:
				wait.End(account.Locks)
			case <-ctx.Done():
				return nil, ctx.Err()
			}
		}
		if !k.removed {
			return k, nil
		}
		k.unlock()
	}
}

// blockFor returns the block of numbers that this node has reserved for a sequence, an empty one on first use.
func (c *Cache) blockFor(key string) *block {
	c.mu.Lock()
	defer c.mu.Unlock()
	if k := c.blocks[key]; k != nil {
		return k
	}
	if len(c.blocks) >= max(c.limit, fewBlocks) {
		c.removeUnused()
	}
	c.blocks[key] = &block{locked: make(chan struct{}, 1), calls: callQueue{requests: make(chan struct{}, maxRequests)}}
	return c.blocks[key]
}

// removeUnused removes the blocks of dropped sequences, and those that have no numbers left and no influence on the size of the next one.
// The caller holds mu.
func (c *Cache) removeUnused() {
	known := c.known()
	for key, k := range c.blocks {
		if !k.tryLock() {
			continue
		}
		isIdle := time.Since(k.taken) > busyBlock && time.Since(hlc.Timestamp(k.announced.Load()).Time()) > blockLease // see Cache.IsValid
		if k.removed = (k.left == 0 || !known[key]) && isIdle; k.removed {
			delete(c.blocks, key)
		}
		k.unlock()
	}
	c.limit = 2 * len(c.blocks)
}

// DropBlock gives up the block of a sequence. at is the timestamp of the announcement of its reset, or 0.
func (c *Cache) DropBlock(key string, at hlc.Timestamp) {
	k, _ := c.lock(context.Background(), key) // this context never ends
	defer k.unlock()
	k.announced.Store(max(k.announced.Load(), uint64(at)))
	if !k.isShared || c.runner.IsSingleNode() { // a leaseholder's block may follow the reset already
		k.revoke()
	}
}

// Next consumes the next n numbers of a sequence. It takes them from the node's block, which it refills in a
// transaction of its own, or from the leaseholder's. If tx, which may be nil, has written the sequence, it reserves them there instead.
func (c *Cache) Next(ctx context.Context, tx *txn.Tx, root *catalog.Root, q *catalog.Sequence, n int) ([]int64, error) {
	key := root.SequenceKey(q)
	if hasWritten(tx, key) { // the transaction has created or reset it
		var list []int64
		for len(list) < n { // a range stops at the end of the sequence
			r, err := reserveNumbers(ctx, tx, root, q, int64(n-len(list)))
			if err != nil {
				return nil, err
			}
			list = r.take(list, n-len(list), q.Increment)
		}
		return list, nil
	}
	if c.IsOrderedAcrossNodes(q) {
		d, err := c.drawOrdered(ctx, key, root, q, n)
		return d.numbers, err
	}
	b, err := c.lock(ctx, key)
	if err != nil {
		return nil, err
	}
	defer b.unlock()
	return c.takeNumbers(ctx, root, q, b, n, 0)
}

// takeNumbers consumes the needed numbers of a locked block, and up to extra more of those that the node has reserved already.
func (c *Cache) takeNumbers(ctx context.Context, root *catalog.Root, q *catalog.Sequence, b *block, needed, extra int) (list []int64, err error) {
	if b.rules != rulesOf(q) {
		b.revoke()
		b.rules = rulesOf(q)
	}
	for b.pollRenewal(); len(list) < needed+extra; {
		if b.left+b.ahead.left == 0 && len(list) < needed { // the numbers of a refill would follow those of the renewal, which would be lost
			if err := b.awaitRenewal(ctx); err != nil {
				return nil, err
			}
		}
		if b.useAhead(); b.left > 0 && !c.isBlockValid(ctx, root, q, b) {
			b.revoke()
		}
		if b.left == 0 && len(list) >= needed {
			break
		}
		if b.left == 0 {
			if err := c.refillBlock(ctx, root, q, b, int64(needed-len(list))); err != nil {
				return nil, err
			}
		}
		list = b.take(list, needed+extra-len(list), q.Increment)
	}
	if len(list) > 0 {
		c.renewIfDue(root, q, b)
	}
	return list, nil
}

// isBlockValid reports whether the node may still give out the numbers of a block. After blockLease it reads the sequence,
// and extends the lease unless the sequence was reset. A single node makes all resets itself. It reads the sequence only after a change of
// the cluster, which may have had other nodes meanwhile.
func (c *Cache) isBlockValid(ctx context.Context, root *catalog.Root, q *catalog.Sequence, b *block) bool {
	view, _ := c.runner.Node.View()
	isSingle := c.runner.IsSingleNode()
	if (isSingle && b.checkedIn == view.Changed) || (!isSingle && !b.isShared && time.Since(b.lease.began) < blockLease) {
		return true
	}
	var state catalog.SequenceState
	read := lease{began: time.Now()}
	err := c.runner.Run(ctx, txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) (err error) {
		state, err = root.SequenceState(ctx, tx, q, false)
		read.at = tx.At()
		return err
	})
	b.lease, b.checkedIn, b.isShared = read, view.Changed, false
	return err == nil && state.Resets == b.stored.Resets && (state == b.stored || !q.IsOrdered())
}

// nextSize returns the size of the block that follows: larger if the sequence is busy.
func (k *block) nextSize(needed int64) int64 {
	if time.Since(k.taken) < busyBlock {
		return min(2*max(k.size, needed), maxBlock)
	}
	return 1
}

// refillBlock reserves new numbers for a block: as many as are needed, more for a busy sequence, and fewer at its end.
func (c *Cache) refillBlock(ctx context.Context, root *catalog.Root, q *catalog.Sequence, b *block, needed int64) error {
	view, _ := c.runner.Node.View()
	size, began := b.nextSize(needed), time.Now()
	r, err := c.reserve(ctx, root, q, max(size, needed))
	if err != nil {
		return err
	}
	if r.state.Resets != b.stored.Resets { // the node may have missed the announcement
		b.epoch++
	}
	b.numberRange, b.size, b.stored, b.taken = r.numberRange, size, r.state, time.Now()
	b.lease, b.checkedIn, b.isShared = lease{began, r.at}, view.Changed, false
	return nil
}

// A reservation has the numbers that a transaction has reserved.
type reservation struct {
	numberRange
	state catalog.SequenceState // after them
	at    hlc.Timestamp         // of the transaction's reads
}

// reserve is reserveNumbers in a transaction of its own.
func (c *Cache) reserve(ctx context.Context, root *catalog.Root, q *catalog.Sequence, n int64) (r reservation, err error) {
	err = c.runner.Run(ctx, txn.TxOptions{Level: txn.Serializable, Set: true}, func(tx *txn.Tx) (err error) {
		r, err = reserveNumbers(ctx, tx, root, q, n)
		return err
	})
	if errors.Is(err, catalog.ErrSequenceDropped) {
		err = sqlstate.New(sqlstate.UndefinedTable, "relation %q does not exist", q.Name)
	}
	return r, runner.ErrOfPreparation(ctx, err)
}

// reserveNumbers reserves the next numbers of a sequence, up to n, and at least one.
func reserveNumbers(ctx context.Context, tx *txn.Tx, root *catalog.Root, q *catalog.Sequence, n int64) (r reservation, err error) {
	state, err := root.SequenceState(ctx, tx, q, true)
	if err != nil {
		return r, err
	}
	return reserveAfter(tx, root, q, state, n)
}

// reserveAfter is reserveNumbers for a state that tx has locked.
func reserveAfter(tx *txn.Tx, root *catalog.Root, q *catalog.Sequence, state catalog.SequenceState, n int64) (r reservation, err error) {
	r.next = state.Last
	if state.Called {
		if numbersAfter(q, state.Last) == 0 {
			if !q.Cycle {
				return r, errSequenceEnd(q)
			}
			if r.next = q.Min; q.Increment < 0 {
				r.next = q.Max
			}
			if q.IsOrdered() { // or a former leaseholder could find the state again that its block has written
				state.Resets++
			}
		} else {
			r.next += q.Increment
		}
	}
	r.left = n
	if after := numbersAfter(q, r.next); uint64(n-1) > after {
		r.left = int64(after) + 1
	}
	state.Last, state.Called = r.next+(r.left-1)*q.Increment, true
	r.state, r.at = state, tx.At()
	return r, root.SetSequence(tx, q, state)
}

// numbersAfter returns how many numbers follow one until the end of the sequence.
func numbersAfter(q *catalog.Sequence, n int64) uint64 {
	if q.Increment > 0 {
		if n >= q.Max {
			return 0
		}
		return (uint64(q.Max) - uint64(n)) / uint64(q.Increment)
	}
	if n <= q.Min {
		return 0
	}
	return (uint64(n) - uint64(q.Min)) / -uint64(q.Increment)
}

// errSequenceEnd returns the error of nextval at the maximum of an ascending sequence, or the minimum of a descending one.
func errSequenceEnd(q *catalog.Sequence) error {
	if q.Increment > 0 {
		return sqlstate.New(sqlstate.SequenceLimitExceeded, "nextval: reached maximum value of sequence %q (%d)", q.Name, q.Max)
	}
	return sqlstate.New(sqlstate.SequenceLimitExceeded, "nextval: reached minimum value of sequence %q (%d)", q.Name, q.Min)
}

// Set implements setval. It commits the new state in a transaction of its own and revokes the blocks of all
// nodes, unless tx, which may be nil, has written the sequence: then it writes there.
func (c *Cache) Set(ctx context.Context, tx *txn.Tx, root *catalog.Root, q *catalog.Sequence, last int64, called bool) error {
	if last < q.Min || last > q.Max {
		return sqlstate.New(sqlstate.NumericOutOfRange, "setval: value %d is out of bounds for sequence %q (%d..%d)", last, q.Name, q.Min, q.Max)
	}
	key := root.SequenceKey(q)
	write := func(tx *txn.Tx) error {
		state, err := root.SequenceState(ctx, tx, q, true)
		if err != nil {
			return err
		}
		return root.SetSequence(tx, q, catalog.SequenceState{Last: last, Called: called, Resets: state.Resets + 1})
	}
	if hasWritten(tx, key) {
		return write(tx)
	}
	if err := c.runner.Run(ctx, txn.TxOptions{Level: txn.Serializable, Set: true}, write); err != nil {
		return err
	}
	return c.RevokeBlocks(ctx, key)
}

// RevokeBlocks makes all nodes give up their blocks of the sequences with these keys. If a node does not answer, it
// waits until blockLease has passed.
func (c *Cache) RevokeBlocks(ctx context.Context, keys ...string) error {
	began := time.Now()
	due := began.Add(blockLease)
	for _, key := range keys { // before any wait, which may be cancelled: the blocks of a single node do not expire
		c.DropBlock(key, 0)
	}
	for _, key := range keys {
		if c.runner.IsSingleNode() && !c.runner.MayMissRemovedNode(began, blockLease) {
			continue
		}
		tx, err := c.runner.Client.Begin(ctx, txn.TxOptions{ReadOnly: true})
		if err != nil {
			return err
		}
		at := tx.At()
		tx.Rollback(ctx)
		short, cancel := context.WithDeadline(ctx, due)
		_, err = c.runner.Client.AnnounceSubject(short, key, at)
		cancel()
		if err == nil && !c.runner.MayMissRemovedNode(began, blockLease) {
			continue
		}
		t := time.NewTimer(time.Until(due))
		select {
		case <-t.C:
		case <-ctx.Done():
			t.Stop()
			return ctx.Err()
		}
	}
	return nil
}

// Last returns the last number that a sequence has given out, or its first one and false if it was never called.
// With several nodes and CACHE above 1 it is the end of the last reserved block.
func (c *Cache) Last(ctx context.Context, tx *txn.Tx, root *catalog.Root, q *catalog.Sequence) (last int64, called bool, err error) {
	var state catalog.SequenceState
	read := func(tx *txn.Tx) (err error) {
		state, err = root.SequenceState(ctx, tx, q, false)
		return err
	}
	key := root.SequenceKey(q)
	own := hasWritten(tx, key)
	if !own && c.IsOrderedAcrossNodes(q) {
		a, err := c.askLeaseholder(ctx, &c.blockFor(key).calls, key, request{action: actionLast, database: root.ID(), rules: rulesOf(q)})
		if err != nil || a.count > 0 {
			return a.first, true, err
		}
	}
	if own {
		err = read(tx)
	} else {
		err = c.runner.Run(ctx, txn.TxOptions{ReadOnly: true}, read)
	}
	if err != nil || !state.Called || own {
		return state.Last, state.Called, err
	}
	if c.runner.IsSingleNode() { // the state has the end of the block
		b, err := c.lock(ctx, key)
		if err != nil {
			return 0, false, err
		}
		defer b.unlock()
		if b.left > 0 && b.stored == state {
			return b.last, true, nil
		}
	}
	return state.Last, true, nil
}

// ReturnUnused empties the block from which this node gets its numbers. It gives the unused ones back to the sequence, unless that was
// reset or other nodes have reserved some since.
func (c *Cache) ReturnUnused(ctx context.Context, root *catalog.Root, q *catalog.Sequence) error {
	if !c.IsOrderedAcrossNodes(q) {
		return c.releaseOwn(ctx, root, q)
	}
	key := root.SequenceKey(q)
	_, err := c.askLeaseholder(ctx, &c.blockFor(key).calls, key, request{action: actionRelease, database: root.ID(), rules: rulesOf(q)})
	return err
}

// releaseOwn is ReturnUnused for this node's own block.
func (c *Cache) releaseOwn(ctx context.Context, root *catalog.Root, q *catalog.Sequence) error {
	b, err := c.lock(ctx, root.SequenceKey(q))
	if err != nil {
		return err
	}
	defer b.unlock()
	return c.release(ctx, root, q, b)
}

// release is ReturnUnused for a locked block.
func (c *Cache) release(ctx context.Context, root *catalog.Root, q *catalog.Sequence, b *block) error {
	if err := b.awaitRenewal(ctx); err != nil {
		return err
	}
	unused := b.numberRange
	unused.extend(b.ahead.next, b.ahead.left, q.Increment)
	if unused.left == 0 || b.rules != rulesOf(q) {
		return nil
	}
	err := c.unreserve(ctx, root, q, unused, b.stored.Resets)
	b.revoke()
	return runner.ErrOfPreparation(ctx, err)
}

// unreserve gives numbers back to their sequence, if they are the last ones that it has given out, and its count of resets is the same.
func (c *Cache) unreserve(ctx context.Context, root *catalog.Root, q *catalog.Sequence, unused numberRange, resets uint64) error {
	end := unused.next + (unused.left-1)*q.Increment
	previous := unused.next - q.Increment
	overflows := (previous < unused.next) != (q.Increment > 0)
	return c.runner.Run(ctx, txn.TxOptions{Level: txn.Serializable, Set: true}, func(tx *txn.Tx) error {
		state, err := root.SequenceState(ctx, tx, q, true)
		if err != nil || state.Resets != resets || state.Last != end {
			return err
		}
		state.Last = previous
		if overflows || previous < q.Min || previous > q.Max {
			state.Last, state.Called = unused.next, false
		}
		return root.SetSequence(tx, q, state)
	})
}

// NewCache returns an empty cache. known returns the keys of the sequences that exist, as far as the node knows.
func NewCache(r *runner.Runner, known func() map[string]bool) *Cache {
	return &Cache{runner: r, known: known, renewals: make(chan renewal), blocks: map[string]*block{}, loans: map[uint64]*Loan{}}
}

// KeepDrawn calls undo, which rolls tx back to a savepoint. The numbers that tx has drawn since from its own write of one of some sequences
// stay consumed.
func KeepDrawn(ctx context.Context, tx *txn.Tx, root *catalog.Root, list []*catalog.Sequence, undo func() error) error {
	ownState := func(q *catalog.Sequence) (catalog.SequenceState, bool) {
		if !hasWritten(tx, root.SequenceKey(q)) {
			return catalog.SequenceState{}, false
		}
		state, err := root.SequenceState(ctx, tx, q, false) // fails if tx has dropped the sequence, or is aborted
		return state, err == nil
	}
	drawn := map[*catalog.Sequence]catalog.SequenceState{}
	for _, q := range list {
		if state, ok := ownState(q); ok {
			drawn[q] = state
		}
	}
	err := undo()
	for _, q := range list {
		latest, isDrawn := drawn[q]
		if state, ok := ownState(q); isDrawn && ok && state.Resets == latest.Resets && state != latest {
			err = errors.Join(err, root.SetSequence(tx, q, latest))
		}
	}
	return err
}

// hasWritten reports whether a transaction has created or reset the sequence with a key. tx may be nil.
func hasWritten(tx *txn.Tx, key string) bool { return tx != nil && tx.Wrote(key, key+"\x00") }

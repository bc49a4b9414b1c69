package sequence

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// A session's numbers come from the blocks of its own node, also when its work runs at another one. Otherwise they would have gaps, and
// go back. So a node takes numbers out of a block before it knows whether they are needed, records them in a Loan, and takes the unused
// ones back. An ordered sequence has no such block: its loan has only the numbers that the work has drawn before it left.

const (
	// MaxSpare bounds the numbers that a node lends before they are needed.
	MaxSpare = 256
	// spareFactor is how many spare numbers a borrower gets for each one that it has used. They become a gap if other sessions draw
	// meanwhile, so a borrower that needs few gets few.
	spareFactor = 4

	lendingTopic runner.Topic[loanRequest, Spare] = "numbers"
	// lendingPatience is how long Borrow waits.
	lendingPatience = 5 * time.Second
	// cancelPatience is how long Cancel waits. DDL may have locked the sequence.
	cancelPatience = time.Second
)

// A Spare has lent numbers of a sequence, in their order. See Cache.IsValid.
type Spare struct {
	Sequence int64 // the OID
	Numbers  []int64
	// Taken is when the first number left its block, and Expires the end of the block's lease, both by the lender's clock.
	Taken, Expires hlc.Timestamp
	// Read is the timestamp up to which the lender has seen the resets of the sequence.
	Read hlc.Timestamp
}

// Take removes and returns up to n numbers.
func (s *Spare) Take(n int) (list []int64) {
	n = min(n, len(s.Numbers))
	list, s.Numbers = s.Numbers[:n:n], s.Numbers[n:]
	return list
}

// IsValid reports whether the node may use numbers that another one has lent: as for a block, their lease lasts, and no reset has been
// announced since. now is the time of the lender.
func (c *Cache) IsValid(root *catalog.Root, q *catalog.Sequence, s *Spare, now time.Time) bool {
	return hlc.At(now) < s.Expires && c.blockFor(root.SequenceKey(q)).announced.Load() <= uint64(s.Read)
}

// A Draw sums up the calls of nextval for one sequence in some work.
type Draw struct {
	Sequence, Last int64 // the OID, and the last result
	Count          int
}

// DrawOf returns the element of a list for the sequence with an OID. Its Count is 0 if there is none.
func DrawOf(list []Draw, oid int64) Draw {
	if i := slices.IndexFunc(list, func(d Draw) bool { return d.Sequence == oid }); i >= 0 {
		return list[i]
	}
	return Draw{Sequence: oid}
}

// AddDraw adds results of nextval to a list, in which the sequence of the last call comes last.
func AddDraw(list []Draw, oid int64, numbers []int64) []Draw {
	if len(numbers) == 0 {
		return list
	}
	sum := Draw{oid, numbers[len(numbers)-1], DrawOf(list, oid).Count + len(numbers)}
	return append(slices.DeleteFunc(list, func(d Draw) bool { return d.Sequence == oid }), sum)
}

// A Loan records the numbers that a node lends to one piece of work. The zero value is empty. It is safe for concurrent use.
type Loan struct {
	mu       sync.Mutex
	id       uint64         // guarded by mu; 0 unless it is open
	expected []Draw         // guarded by mu
	accounts []sequenceLoan // guarded by mu
}

// A sequenceLoan is the part of a Loan for one sequence.
type sequenceLoan struct {
	spare     Spare // what Open hands out
	increment int64
	block     *block
	epoch     uint64 // of the block
	// lent are the last consecutive numbers that the work has got. Earlier ones could not return to the block.
	lent numberRange
	// minUsed is how many numbers the work has used by its next request at least. A request with fewer is a duplicate.
	minUsed int
	// uncached is the sequence if its numbers come from no block of this node, and then root is its database and resets its SequenceState.Resets.
	uncached *catalog.Sequence
	root     *catalog.Root
	resets   uint64
}

// accountOf returns the account of a sequence, which it adds if necessary. The caller holds mu.
func (l *Loan) accountOf(oid int64) *sequenceLoan {
	i := slices.IndexFunc(l.accounts, func(a sequenceLoan) bool { return a.spare.Sequence == oid })
	if i < 0 {
		i, l.accounts = len(l.accounts), append(l.accounts, sequenceLoan{spare: Spare{Sequence: oid}})
	}
	return &l.accounts[i]
}

// A portion has the numbers that were taken for a loan at one time.
type portion struct {
	drawn
	block *block // nil if they come from the leaseholder
	epoch uint64 // of the block, or else the resets
	lease lease
	taken time.Time
}

// takePortion consumes the needed numbers like Next, and up to extra more of those that the node has reserved already.
func (c *Cache) takePortion(ctx context.Context, root *catalog.Root, q *catalog.Sequence, needed, extra int) (p portion, err error) {
	key := root.SequenceKey(q)
	if c.IsOrderedAcrossNodes(q) {
		p.taken = time.Now()
		p.drawn, err = c.drawOrdered(ctx, key, root, q, needed)
		p.epoch, p.lease = p.resets, lease{time.Now(), hlc.At(time.Now())}
		return p, err
	}
	if p.block, err = c.lock(ctx, key); err != nil {
		return p, err
	}
	defer p.block.unlock()
	p.taken = time.Now()
	p.numbers, err = c.takeNumbers(ctx, root, q, p.block, needed, extra)
	p.epoch, p.lease = p.block.epoch, p.block.lease
	return p, err
}

// record adds numbers that were just taken.
func (a *sequenceLoan) record(root *catalog.Root, q *catalog.Sequence, p *portion) {
	if a.increment == 0 || a.block != p.block || a.epoch != p.epoch { // the earlier ones are revoked
		a.block, a.epoch, a.increment, a.lent, a.spare.Numbers = p.block, p.epoch, q.Increment, numberRange{}, nil
	}
	if len(a.spare.Numbers) == 0 {
		a.spare.Taken = hlc.At(p.taken)
	}
	a.spare.Numbers, a.spare.Expires, a.spare.Read = append(a.spare.Numbers, p.numbers...), hlc.At(p.lease.began.Add(blockLease)), p.lease.at
	if p.block == nil {
		a.uncached, a.root, a.resets = q, root, p.resets
	}
	for _, n := range p.numbers {
		a.lent.extend(n, 1, a.increment)
	}
}

// returnUnused gives the numbers after the last used one back to their block, unless that has given out later ones.
func (a *sequenceLoan) returnUnused(used Draw) {
	unused := a.lent
	if unused.left == 0 || a.uncached != nil {
		return
	}
	a.lent.left = 0
	// The work uses numbers in their order. Distances are unsigned, so that they cannot overflow.
	distance, step, isReached := uint64(used.Last)-uint64(unused.next), uint64(a.increment), used.Last >= unused.next
	if a.increment < 0 {
		distance, step, isReached = -distance, -step, used.Last <= unused.next
	}
	if used.Count > 0 && isReached {
		a.lent.left = int64(min(distance/step, uint64(unused.left-1))) + 1
		unused.next, unused.left = used.Last+a.increment, unused.left-a.lent.left
	}
	b := a.block
	if unused.left == 0 || !b.tryLock() { // another session takes later ones
		return
	}
	defer b.unlock()
	last := unused.next + (unused.left-1)*a.increment
	if b.epoch == a.epoch && (b.left > 0 && b.next == last+a.increment || b.left == 0 && b.last == last) {
		b.numberRange = numberRange{next: unused.next, left: unused.left + b.left, last: unused.next - a.increment}
	}
}

// Lend consumes the needed numbers of the sequence with an OID like Next, and up to extra more of those that the node has reserved already.
// It adds them to a loan that is not open yet.
func (c *Cache) Lend(ctx context.Context, l *Loan, root *catalog.Root, oid int64, q *catalog.Sequence, needed, extra int) ([]int64, error) {
	p, err := c.takePortion(ctx, root, q, needed, extra)
	if len(p.numbers) > 0 {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.accountOf(oid).record(root, q, &p)
	}
	return p.numbers, err
}

// Open lets other nodes Borrow for a loan until Close. expected are the numbers that the work will probably use. It returns the ID of the
// loan, and its numbers so far.
func (c *Cache) Open(l *Loan, expected []Draw) (id uint64, list []Spare) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.id, l.expected = rand.Uint64()|1, expected
	c.loansMu.Lock()
	c.loans[l.id] = l
	c.loansMu.Unlock()
	for i := range l.accounts {
		list = append(list, l.accounts[i].spare)
	}
	return l.id, list
}

// Cancel ends the loan of work that has had no effect, and takes back all its numbers. Ordered ones return to the sequence itself,
// after the rest of the leaseholder's block.
func (c *Cache) Cancel(ctx context.Context, l *Loan) {
	l.mu.Lock()
	accounts := slices.Clone(l.accounts)
	l.mu.Unlock()
	c.Close(l, nil)
	ctx, cancel := context.WithTimeout(ctx, cancelPatience)
	defer cancel()
	for _, a := range accounts {
		if a.uncached != nil && a.lent.left > 0 && c.ReturnUnused(ctx, a.root, a.uncached) == nil {
			_ = c.unreserve(ctx, a.root, a.uncached, a.lent, a.resets) // otherwise they are a gap
		}
	}
}

// Close ends a loan, and takes back the numbers that are not used.
func (c *Cache) Close(l *Loan, used []Draw) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range l.accounts {
		a := &l.accounts[i]
		a.returnUnused(DrawOf(used, a.spare.Sequence))
	}
	c.forget(l)
}

// WriteOff ends a loan whose work may have used any of its numbers.
func (c *Cache) WriteOff(l *Loan) {
	l.mu.Lock()
	defer l.mu.Unlock()
	c.forget(l)
}

// forget empties a loan. The caller holds its mu.
func (c *Cache) forget(l *Loan) {
	if l.id != 0 {
		c.loansMu.Lock()
		delete(c.loans, l.id)
		c.loansMu.Unlock()
	}
	l.id, l.expected, l.accounts = 0, nil, l.accounts[:0]
}

// A loanRequest is a request of Borrow.
type loanRequest struct {
	Loan     uint64
	Database uint32
	Sequence *catalog.Sequence
	Used     Draw
	Needed   int
}

// Borrow returns at least the needed numbers of a sequence, for the open loan with an ID at another node. used are those that the work has
// used so far. It gives up its other ones, and must use some of the new ones before it borrows again.
func (c *Cache) Borrow(ctx context.Context, from txn.NodeID, loan uint64, root *catalog.Root, q *catalog.Sequence, used Draw, needed int) (Spare, error) {
	answers, _, err := lendingTopic.Ask(ctx, c.runner, []txn.NodeID{from}, lendingPatience, loanRequest{loan, root.ID(), q, used, needed})
	if err != nil {
		return Spare{}, err
	}
	if i := slices.IndexFunc(answers, func(s Spare) bool { return len(s.Numbers) >= needed }); i >= 0 {
		return answers[i], nil
	}
	return Spare{}, fmt.Errorf("sequence: node %d has lent no numbers of %q", from, q.Name)
}

// Serve makes the node answer the requests of other nodes. It refuses Borrow by an answer without numbers: after an error the borrower
// would ask again.
func (c *Cache) Serve() {
	lendingTopic.Handle(c.runner, func(ctx context.Context, r loanRequest) (Spare, error) { return c.serveLoan(ctx, &r), nil })
	releaseTopic.Handle(c.runner, c.serveRelease)
	c.runner.Client.OnLeaseholderCall(c.serveRequest)
}

func (c *Cache) serveLoan(ctx context.Context, r *loanRequest) Spare {
	c.loansMu.Lock()
	l := c.loans[r.Loan]
	c.loansMu.Unlock()
	if l == nil {
		return Spare{}
	}
	extra, ok := l.admit(r)
	if !ok {
		return Spare{}
	}
	root := catalog.RootOf(r.Database)
	p, err := c.takePortion(ctx, root, r.Sequence, r.Needed, extra)
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil || l.id != r.Loan { // the Loan may belong to the session's next work by now
		return Spare{}
	}
	a := l.accountOf(r.Used.Sequence)
	a.record(root, r.Sequence, &p)
	return a.spare
}

// admit takes back the numbers that a request gives up, and returns how many spare ones it gets. It returns false for a late or repeated
// request, which would give up numbers that are in use.
func (l *Loan) admit(r *loanRequest) (extra int, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.id != r.Loan {
		return 0, false
	}
	a, used := l.accountOf(r.Used.Sequence), r.Used.Count
	if used < a.minUsed {
		return 0, false
	}
	a.returnUnused(r.Used)
	a.minUsed, a.spare.Numbers = used+1, nil
	if missing := DrawOf(l.expected, r.Used.Sequence).Count - used - r.Needed; missing >= 0 {
		return min(missing, MaxSpare), true
	}
	return min(spareFactor*used, MaxSpare), true
}

// Guess returns n numbers that Next would probably return after skip others. It consumes none, and never waits. Without a block it
// continues after the session's number in a History.
func (c *Cache) Guess(root *catalog.Root, oid int64, q *catalog.Sequence, h *History, skip, n int) []int64 {
	r := numberRange{next: q.Start, left: int64(n)}
	if last, found := h.Current(oid); found && q.IsOrdered() {
		r.next, skip = last+q.Increment, 0 // it has the guesses too
	} else if b := c.blockFor(root.SequenceKey(q)); b.tryLock() {
		if b.left > 0 {
			r.next = b.next
		} else if b.size > 0 {
			r.next = b.last + q.Increment
		}
		b.unlock()
	}
	r.next += int64(skip) * q.Increment
	return r.take(nil, n, q.Increment)
}

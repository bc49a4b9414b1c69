package admission

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// More concurrent transactions complete fewer in two cases: they wait for each other's locks while they hold some, or they take longer
// than their clients wait, so that their work is lost. A fixed limit would also hold back transactions that wait for a distant node or
// for their client. So the gate has no limits until it sees one of the two, and then adapts them.

const (
	// period is the time between two changes of a limit. A transaction counts against it until the end of the next period, so that a
	// blocked one cannot keep others out, nor deadlock with them.
	period = 100 * time.Millisecond
	// leastLimit keeps a hot row busy while earlier commits are replicated.
	leastLimit = 8
	// calmAfter is the time without waiters after which a limit is lifted, and without cancellations after which the order is fair again.
	calmAfter = time.Second
	// kinds is the number of lanes into which the kinds of transactions are hashed.
	kinds = 64
)

// A Gate limits the concurrent transactions of a node while more of them would complete fewer. The zero Gate is open. It is safe for
// concurrent use.
type Gate struct {
	mu sync.Mutex // guards all fields
	// A kind of transaction has a limit while most of its transactions spend most of their time on conflicts, which is the half-and-half
	// rule of Carey, Krishnamurthi and Livny (PODS 1990). Other kinds do not wait for it. Those without a limit share that of general, which
	// has one while clients give up.
	byKind  [kinds]lane
	general lane

	period      uint32
	periodBegan time.Time
	timer       *time.Timer // ends periods while there are waiters; nil otherwise

	// Of the general lane: the sum over its ended transactions, the least mean since it has a limit, and when that was last halved.
	runTime, leastRunTime time.Duration
	halvedAt              time.Time

	patience   time.Duration // after which the last client has given up
	lastGaveUp time.Time
	stats      Stats
}

// A lane is a limit with its queue.
type lane struct {
	limit    int    // 0: none
	kind     uint32 // the hash of the kind whose transaction was last contended; others with the same lane ignore it
	running  [2]int // admitted in this period, and in the one before
	waiters  []*arrival
	lastWait time.Time
	// ended counts transactions since the limit was last adapted, and wasted those among them that were contended. The general lane
	// counts the completed and the abandoned ones instead.
	ended, wasted int
}

func (l *lane) hasRoom() bool { return l.limit == 0 || l.running[0]+l.running[1] < l.limit }

func (l *lane) raise(by int) { l.limit = min(l.limit+max(by, 1), math.MaxInt32) }

// liftIfCalm removes the limit if no transaction has waited for a while.
func (l *lane) liftIfCalm(now time.Time) {
	if len(l.waiters) > 0 {
		l.lastWait = now
	} else if now.Sub(l.lastWait) > calmAfter {
		l.limit = 0
	}
}

type arrival struct {
	at       time.Time
	period   uint32 // of its admission
	admitted chan struct{}
}

// A Ticket is the place of one session's transaction. The zero Ticket has none. It is for one goroutine.
type Ticket struct {
	arrived   time.Time
	waited    time.Duration // at the gate
	conflicts time.Duration
	period    uint32
	kind      uint32
	isGeneral bool // its lane
	isInside  bool
}

// IsInside reports whether the transaction has passed the gate, and has not left it.
func (t *Ticket) IsInside() bool { return t.isInside }

// WaitedSince returns the time at the gate if the transaction has arrived since a time, and otherwise 0.
func (t *Ticket) WaitedSince(at time.Time) time.Duration {
	if t.arrived.Before(at) {
		return 0
	}
	return t.waited
}

// AddConflicts records time that the transaction has lost to locks and retries.
func (t *Ticket) AddConflicts(d time.Duration) { t.conflicts += d }

func (g *Gate) laneOf(t *Ticket) *lane {
	if t.isGeneral {
		return &g.general
	}
	return &g.byKind[t.kind%kinds]
}

// TryEnter admits a transaction that need not wait. Otherwise it returns false, and Enter must follow. kind is a hash of its first
// statement, without the constants.
func (g *Gate) TryEnter(t *Ticket, kind uint64) bool {
	*t = Ticket{arrived: time.Now(), kind: uint32(kind)}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.advance(t.arrived)
	t.isGeneral = g.byKind[t.kind%kinds].limit == 0 || g.byKind[t.kind%kinds].kind != t.kind
	l := g.laneOf(t)
	if t.isInside = len(l.waiters) == 0 && l.hasRoom(); t.isInside {
		l.running[0]++
		t.period = g.period
	}
	return t.isInside
}

// Enter waits until a transaction may begin. It fails with the cause of ctx, or after timeout with SQLSTATE 53000. A timeout of 0 means no
// limit.
func (g *Gate) Enter(ctx context.Context, t *Ticket, timeout time.Duration) error {
	a, l := &arrival{at: t.arrived, admitted: make(chan struct{})}, g.laneOf(t)
	g.enqueue(l, a)
	err := await(ctx, a.admitted, timeout, func() error {
		return sqlstate.New(sqlstate.InsufficientResources, "the node is overloaded").With(
			fmt.Sprintf("The transaction has waited %v for its turn, and has not begun.", timeout),
			"Try again later, use fewer connections, or raise admission_timeout.")
	})
	if err != nil && g.dequeue(l, a, err) {
		return err
	}
	t.waited, t.period, t.isInside = time.Since(a.at), a.period, true
	return nil
}

func (g *Gate) enqueue(l *lane, a *arrival) {
	g.mu.Lock()
	defer g.mu.Unlock()
	l.waiters, l.lastWait = append(l.waiters, a), a.at
	g.stats.Queued++
	g.stats.Waiting++
	if g.admit(l, a.at); g.timer == nil {
		g.timer = time.AfterFunc(period, g.tick)
	}
}

// dequeue removes a waiter that has failed with err, and returns false if it was admitted meanwhile.
func (g *Gate) dequeue(l *lane, a *arrival, err error) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	i := slices.Index(l.waiters, a)
	if i < 0 {
		return false
	}
	g.stats.Waiting--
	if l.waiters = slices.Delete(l.waiters, i, i+1); sqlstate.Of(err) == sqlstate.InsufficientResources {
		g.stats.Refused++
	}
	g.lastGaveUp, g.patience = time.Now(), time.Since(a.at)
	return true
}

// Leave ends a transaction that is inside. isAbandoned says that its client has canceled it or gone away.
func (g *Gate) Leave(t *Ticket, isAbandoned bool) {
	now, l, kind := time.Now(), g.laneOf(t), &g.byKind[t.kind%kinds]
	took := now.Sub(t.arrived) - t.waited
	t.isInside = false
	g.mu.Lock()
	defer g.mu.Unlock()
	g.advance(now)
	isCounted, isContended := g.period-t.period < 2, t.conflicts > took/2
	if isCounted {
		l.running[g.period-t.period]--
	}
	if isContended && kind.limit > 0 && kind.kind == t.kind && (t.isGeneral || !isCounted) {
		// A queue has formed at the locks, beyond the limit. It would stay if transactions entered as fast as these leave.
		kind.running[0]++
	}
	if isContended && kind.limit == 0 && kind.kind != t.kind {
		kind.kind, kind.ended, kind.wasted = t.kind, 0, 0
	}
	if kind.kind == t.kind {
		if kind.ended++; isContended {
			kind.wasted++
		}
	}
	if isAbandoned {
		g.lastGaveUp, g.patience = now, now.Sub(t.arrived)
	}
	switch {
	case !t.isGeneral:
	case !isAbandoned:
		l.ended, g.runTime = l.ended+1, g.runTime+took
	case took > t.waited && now.Add(-took).After(g.halvedAt):
		// The limit is not to blame if the queue has used up the time, or if the transaction began under an earlier one.
		l.wasted++
	}
	g.admit(l, now)
}

func (g *Gate) tick() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.advance(time.Now()); g.stats.Waiting == 0 {
		g.timer = nil
		return
	}
	g.timer.Reset(time.Until(g.periodBegan.Add(period)))
}

// advance begins the next period if that is due.
func (g *Gate) advance(now time.Time) {
	passed := now.Sub(g.periodBegan)
	if passed < period {
		return
	}
	periods := min(passed/period, 2)
	g.periodBegan, g.period = now, g.period+uint32(periods)
	g.adaptToDeadlines(now)
	g.beginPeriod(&g.general, periods, now)
	for i := range g.byKind {
		g.byKind[i].adaptToConflicts(now)
		g.beginPeriod(&g.byKind[i], periods, now)
	}
}

func (g *Gate) beginPeriod(l *lane, periods time.Duration, now time.Time) {
	for range periods {
		l.running = [2]int{0, l.running[0]}
	}
	l.liftIfCalm(now)
	g.admit(l, now)
}

// adaptToConflicts lowers the limit of a kind while three quarters of its transactions are contended, and raises it below half.
func (l *lane) adaptToConflicts(now time.Time) {
	const leastEnded = 16
	switch {
	case l.ended < leastEnded:
		return
	case 4*l.wasted > 3*l.ended:
		l.limit, l.lastWait = max(leastLimit, l.limit-l.limit/4), now
	case 2*l.wasted < l.ended && len(l.waiters) > 0:
		l.raise(l.limit / 4)
	}
	l.ended, l.wasted = 0, 0
}

// adaptToDeadlines halves the limit of the general lane when clients abandon running transactions. It then keeps their time a third of the
// way from its least to the clients' patience: transactions that are long by nature do not get faster by a limit.
func (g *Gate) adaptToDeadlines(now time.Time) {
	const leastAbandoned, abandonedShare = 4, 10 // single timeouts have other causes
	l := &g.general
	mean := g.runTime / time.Duration(max(l.ended, 1))
	isDraining := mean < g.leastRunTime-g.leastRunTime/32
	if l.limit == 0 {
		g.leastRunTime = cmp.Or(mean, g.patience)
	} else if l.ended > 0 && mean < g.leastRunTime {
		g.leastRunTime = mean
	}
	switch delay, slack := mean-g.leastRunTime, max(0, g.patience-g.leastRunTime); {
	// If those that complete are fast, the others wait for a lock or for a lost shard, and a limit would only hold up the former.
	case l.wasted >= leastAbandoned && l.wasted*abandonedShare > l.ended && (l.ended == 0 || mean > g.patience/4):
		l.limit, l.lastWait, g.halvedAt = max(leastLimit, cmp.Or(l.limit, l.running[0]+l.running[1])/2), now, now
	case len(l.waiters) == 0 || l.ended == 0 || isDraining:
	case delay > slack/3:
		l.limit = max(leastLimit, l.limit-l.limit/16)
	case delay < slack/16 && mean < g.patience-g.patience/4:
		l.raise(l.limit / 8)
	default:
		l.raise(l.limit / 32)
	}
	g.general.ended, g.general.wasted, g.runTime = 0, 0, 0
}

// admit lets in as many waiters of a lane as fit.
func (g *Gate) admit(l *lane, now time.Time) {
	for len(l.waiters) > 0 && l.hasRoom() {
		a := l.waiters[0]
		// While clients give up, the oldest one would do so before it completes. The newest has all its time (Maurer, "Fail at Scale",
		// 2015). One that has waited far longer has no such deadline, and must not starve.
		if age := now.Sub(a.at); now.Sub(g.lastGaveUp) < calmAfter && age > g.patience/4 && age < 2*g.patience {
			a, l.waiters = l.waiters[len(l.waiters)-1], l.waiters[:len(l.waiters)-1]
		} else {
			l.waiters = l.waiters[1:]
		}
		l.running[0]++
		g.stats.Waiting--
		a.period = g.period
		close(a.admitted)
	}
}

// Stats returns the counts so far.
func (g *Gate) Stats() Stats {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.stats
}

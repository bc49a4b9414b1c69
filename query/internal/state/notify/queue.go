package notify

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// Notifications are rows of the catalog, which the transaction of NOTIFY writes. So they exist if it has committed, even if the
// sender's node dies then. After the commit, the sender announces the key to all nodes, and those with listeners read the
// new rows. A message can be lost, so such a node also reads the rows of the last notificationWindow, 20 times in each
// window.
//
// A node that could not do so for half of that time ends its sessions that listen: they could miss notifications.

const (
	notificationWindow = 20 * time.Second
	// notificationAge is the age at which Sweep removes notifications.
	notificationAge = time.Minute
	// sweepPause is how long Sweep does nothing after it has found none to remove.
	sweepPause = 10 * time.Second
	// notificationWake bounds how long the sender's node waits for a node that does not answer before it announces later ones.
	notificationWake = 250 * time.Millisecond
)

// storedNotifications is a stored row with the notifications that one transaction has sent in a database.
type storedNotifications struct {
	Database string
	Backend  uint32
	List     []channelPayload
}

type channelPayload struct{ Channel, Payload string }

// A Queue announces the notifications of a node's sessions, and delivers those of all nodes. It is safe for concurrent use.
type Queue struct {
	runner *runner.Runner
	window time.Duration // notificationWindow, or less in a test

	mu        sync.Mutex
	listeners map[*inbox]bool    // sessions that listen, or are about to
	lowestNew string             // the lowest key that was announced to the node since its last read; may be empty
	stop      context.CancelFunc // ends watch; nil if it does not run
	last      hlc.Timestamp      // the timestamp of the last key that the node generated
	// pending is the lowest key whose announcement has not reached all nodes; may be empty. announcing is set while a goroutine
	// announces, and more if there are new ones.
	pending          string
	announcing, more bool

	wake    chan struct{}
	reading chan struct{}   // holds a token while a goroutine reads; it guards seen and complete
	seen    map[string]bool // keys of the last notificationWindow whose notifications were delivered
	// complete is when the last read of the whole window began.
	complete time.Time

	sweeping  hlc.Timestamp // Sweep removes notifications up to here; 0 if there are none
	foundNone time.Time     // when Sweep last had nothing to remove
}

// NewQueue returns the queue of a node. It starts no goroutine until a session listens.
func NewQueue(r *runner.Runner) *Queue {
	return &Queue{
		runner: r, window: notificationWindow, listeners: map[*inbox]bool{}, seen: map[string]bool{},
		wake: make(chan struct{}, 1), reading: make(chan struct{}, 1),
	}
}

// oldestKey returns the lowest key that nodes still look for.
func (n *Queue) oldestKey() string {
	return catalog.NotificationKey(hlc.At(n.runner.Client.ClusterTime().Add(-n.window)), 0)
}

// isLate reports whether a commit has taken so long that nodes may have stopped looking for its keys.
func (n *Queue) isLate(began time.Time) bool { return time.Since(began) > n.window/4 }

// SignalNew records that there are new notifications from a key on, and wakes watch to read them. It does nothing
// if no session listens.
func (n *Queue) SignalNew(key string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.listeners) == 0 {
		return
	}
	if n.lowestNew == "" || key < n.lowestNew {
		n.lowestNew = key
	}
	select {
	case n.wake <- struct{}{}:
	default:
	}
}

// addListener registers a session that is about to listen, and starts watch if it is not running. It reads
// the existing notifications, so that earlier commits are not delivered to the session.
func (n *Queue) addListener(ctx context.Context, b *inbox) error {
	n.mu.Lock()
	n.listeners[b] = true
	if n.stop == nil {
		var watch context.Context
		watch, n.stop = context.WithCancel(context.Background())
		go n.watch(watch)
	}
	n.mu.Unlock()
	return n.read(ctx, "")
}

// removeListener unregisters a session, and stops watch after the last one.
func (n *Queue) removeListener(b *inbox) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if delete(n.listeners, b); len(n.listeners) == 0 && n.stop != nil {
		n.stop()
		n.stop = nil
	}
}

// watch reads and delivers notifications after each announcement and periodically, until ctx ends or
// the node stops. If reads fail for too long, it ends the sessions that listen.
func (n *Queue) watch(ctx context.Context) {
	tick := time.NewTicker(n.window / 20)
	defer tick.Stop()
	for {
		from := ""
		select {
		case <-ctx.Done():
			return
		case <-n.runner.Node.Done():
			return
		case <-n.wake:
			n.mu.Lock()
			from, n.lowestNew = n.lowestNew, ""
			n.mu.Unlock()
		case <-tick.C:
		}
		short, cancel := context.WithTimeout(ctx, n.window/4)
		err := n.read(short, from)
		if cancel(); err != nil && ctx.Err() == nil {
			n.endLaggingListeners()
		}
	}
}

// endLaggingListeners ends the sessions that listen if notifications may have been missed.
func (n *Queue) endLaggingListeners() {
	n.reading <- struct{}{}
	behind := time.Since(n.complete) > n.window/2
	<-n.reading
	if !behind {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	for b := range n.listeners {
		if b.end != nil {
			b.end()
		}
	}
}

// read delivers the notifications from a key on that are new, or all new ones if it is empty.
func (n *Queue) read(ctx context.Context, from string) error {
	select {
	case n.reading <- struct{}{}:
		defer func() { <-n.reading }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	began := time.Now()
	oldest := n.oldestKey()
	var rows []txn.Row
	err := n.runner.Run(ctx, txn.TxOptions{Level: txn.Strict, Set: true, ReadOnly: true}, func(tx *txn.Tx) (err error) {
		rows, err = tx.Scan(ctx, max(from, oldest), catalog.NotificationsEnd(), 0)
		return err
	})
	if err != nil {
		return err
	}
	maps.DeleteFunc(n.seen, func(key string, _ bool) bool { return key < oldest })
	for _, r := range rows {
		if n.seen[r.Key] {
			continue
		}
		n.seen[r.Key] = true
		var sent storedNotifications
		if err := json.Unmarshal(r.Value, &sent); err != nil {
			return fmt.Errorf("query: notifications at %q: %w", r.Key, err)
		}
		n.deliver(&sent)
	}
	if from <= oldest {
		n.complete = began
	}
	return nil
}

// deliver passes the notifications of a transaction to all sessions on this node that listen in the same
// database.
func (n *Queue) deliver(sent *storedNotifications) {
	n.mu.Lock()
	listeners := slices.Collect(maps.Keys(n.listeners))
	n.mu.Unlock()
	for _, b := range listeners {
		b.receive(sent)
	}
}

// nextKey returns a key for notifications whose transaction is about to commit.
func (n *Queue) nextKey() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.last = max(n.last.Next(), hlc.At(n.runner.Client.ClusterTime()))
	return catalog.NotificationKey(n.last, uint64(n.runner.Node.ID()))
}

// announce announces to all nodes that there are notifications from a key on. It does not wait for them. A key
// that did not reach all is announced again with the next one, so that no node delivers a later notification of the session
// before it.
func (n *Queue) announce(key string) {
	if n.runner.IsSingleNode() {
		n.SignalNew(key)
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.pending == "" || key < n.pending {
		n.pending = key
	}
	n.more = true
	if n.announcing {
		return
	}
	n.announcing = true
	go func() {
		for n.announcePending() {
		}
	}()
}

// announcePending announces the lowest pending key to all nodes, and keeps it pending if that fails. It returns
// false, without announcing, if no new key has arrived since the last call.
func (n *Queue) announcePending() bool {
	n.mu.Lock()
	if !n.more {
		n.announcing = false
		n.mu.Unlock()
		return false
	}
	key := n.pending
	n.pending, n.more = "", false
	n.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), notificationWake)
	defer cancel()
	_, err := n.runner.Client.AnnounceSubject(ctx, key, 0)
	if err != nil && key >= n.oldestKey() {
		n.mu.Lock()
		defer n.mu.Unlock()
		if n.pending == "" || key < n.pending {
			n.pending = key
		}
	}
	return true
}

// Sweep removes old notifications.
func (n *Queue) Sweep(ctx context.Context) error {
	if time.Since(n.foundNone) < sweepPause {
		return nil
	}
	start := catalog.NotificationKey(0, 0)
	var rows []txn.Row
	var at hlc.Timestamp
	err := n.runner.Run(ctx, txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) (err error) {
		at = tx.At()
		if n.sweeping == 0 {
			n.sweeping = at.Add(-notificationAge)
		}
		rows, err = tx.Scan(ctx, start, catalog.NotificationKey(n.sweeping, 0), 1)
		return err
	})
	done := len(rows) == 0
	if err == nil && done {
		n.foundNone = time.Now()
	} else if err == nil {
		done, err = n.runner.Client.Clear(ctx, start, catalog.NotificationKey(n.sweeping, 0), n.sweeping, at)
	}
	if done {
		n.sweeping = 0
	}
	return err
}

// SetWindow sets how far back nodes look for notifications. It is for tests, and must precede the first session.
func (n *Queue) SetWindow(d time.Duration) { n.window = d }

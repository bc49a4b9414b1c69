package notify

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// A Client is the session of a mailbox.
type Client interface {
	// Sender returns the session's database, "" for the first one, and its process ID.
	Sender() (database string, backend uint32)
	// ReserveMemory counts more bytes of pending notifications. It fails if the node lacks the memory.
	ReserveMemory(bytes int64) error
	// WarnAfterCommit reports a failure that must not be an error, because the transaction has committed.
	WarnAfterCommit(message string, err error)
}

// Mark returns the current position, for RollbackTo.
func (m *Mailbox) Mark() Mark {
	if m.outbox == nil {
		return Mark{}
	}
	return Mark{len(m.outbox.list), len(m.outbox.changes)}
}

// RollbackTo discards the notifications and the changes by LISTEN and UNLISTEN that were added after a mark.
func (m *Mailbox) RollbackTo(mark Mark) {
	o := m.outbox
	if o == nil {
		return
	}
	if mark.changes == 0 && len(o.changes) > 0 && len(m.Channels()) == 0 { // a failed commit may have called PrepareToListen
		m.queue.removeListener(&m.inbox)
	}
	for _, n := range o.list[mark.notifications:] {
		delete(o.seen, n)
		o.bytes -= n.memoryBytes()
	}
	o.key = "" // of a failed commit
	o.list, o.changes = o.list[:mark.notifications], o.changes[:mark.changes]
}

// Notify queues a notification for the commit of the transaction. It drops duplicates within the transaction.
func (m *Mailbox) Notify(channel, payload string) error {
	switch {
	case channel == "":
		return sqlstate.New(sqlstate.InvalidParameterValue, "channel name cannot be empty")
	case len(channel) > maxChannelBytes:
		return sqlstate.New(sqlstate.InvalidParameterValue, "channel name too long")
	case len(payload) >= maxPayloadBytes:
		return sqlstate.New(sqlstate.InvalidParameterValue, "payload string too long")
	}
	n := channelPayload{channel, payload}
	if m.ownOutbox().seen[n] {
		return nil
	}
	if m.outbox.bytes >= minReservedBytes {
		if err := m.client.ReserveMemory(n.memoryBytes()); err != nil {
			return err
		}
	}
	if m.outbox.bytes += n.memoryBytes(); m.outbox.seen == nil {
		m.outbox.seen = map[channelPayload]bool{}
	}
	m.outbox.seen[n], m.outbox.list = true, append(m.outbox.list, n)
	return nil
}

// Write writes the notifications as a part of a transaction that is about to commit. It skips a read-only
// transaction: Flush writes them then.
func (m *Mailbox) Write(tx *txn.Tx) error {
	if m.outbox == nil || len(m.outbox.list) == 0 || tx.ReadOnly() {
		return nil
	}
	m.outbox.key, m.outbox.began = "", time.Now()
	database, backend := m.client.Sender()
	for list := m.outbox.list; len(list) > 0; {
		n := 0
		for bytes := 0; n < len(list) && bytes < notificationRowBytes; n++ {
			bytes += len(list[n].Channel) + len(list[n].Payload)
		}
		b, err := json.Marshal(storedNotifications{database, backend, list[:n]})
		if err != nil {
			return err
		}
		key := m.queue.nextKey()
		if m.outbox.key == "" {
			m.outbox.key = key
		}
		if err := tx.Put(key, b); err != nil {
			return err
		}
		list = list[n:]
	}
	return nil
}

// PrepareToListen registers the session as a listener if its transaction has a LISTEN. That can fail, so it precedes
// the commit.
func (m *Mailbox) PrepareToListen(ctx context.Context) error {
	if m.outbox == nil || !slices.ContainsFunc(m.outbox.changes, func(c listenChange) bool { return c.begins }) {
		return nil
	}
	m.inbox.mu.Lock()
	m.inbox.database, _ = m.client.Sender()
	m.inbox.mu.Unlock()
	return m.queue.addListener(ctx, &m.inbox)
}

// Flush runs after a commit: it applies LISTEN and UNLISTEN, and announces the notifications to all nodes. It
// writes the notifications in a new transaction if the committed one could not, or took too long. It only fails in the first
// case, in which nothing else was written.
func (m *Mailbox) Flush(ctx context.Context) error {
	o := m.outbox
	if o == nil {
		return nil
	}
	m.changeChannels(o.changes) // first, so that they decide which of its own notifications the session receives
	switch {
	case len(o.list) == 0:
	case o.key == "":
		if err := m.queue.runner.Run(ctx, txn.TxOptions{}, m.Write); err != nil {
			return err
		}
	case m.queue.isLate(o.began):
		m.rewrite(ctx)
	}
	if len(o.list) > 0 {
		m.queue.announce(o.key)
		if len(m.Channels()) > 0 { // the client gets its own notifications with the result of the statement
			_ = m.queue.read(ctx, o.key) // otherwise watch reads them
		}
	}
	m.outbox = nil
	return nil
}

// rewrite writes the notifications of a committed transaction again, under keys that nodes still look for.
// The slow commit may have used up the statement's time, so it has a limit of its own.
func (m *Mailbox) rewrite(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), notificationWindow)
	defer cancel()
	committed := m.outbox.key
	if err := m.queue.runner.Run(ctx, txn.TxOptions{}, m.Write); err != nil {
		m.outbox.key = committed
		m.client.WarnAfterCommit("the transaction is committed, but listeners may miss its notifications", err)
	}
}

// Finish flushes the outbox after a statement outside a transaction block, or drops it if the statement has failed with err.
func (m *Mailbox) Finish(ctx context.Context, err error) error {
	if err == nil {
		err = m.PrepareToListen(ctx)
	}
	if err == nil {
		err = m.Flush(ctx)
	}
	m.Discard()
	return err
}

// Discard discards the pending LISTEN, UNLISTEN and NOTIFY of a transaction. If that leaves the session without
// channels, it also undoes the registration of PrepareToListen.
func (m *Mailbox) Discard() {
	m.RollbackTo(Mark{})
	m.outbox = nil
}

// changeChannels applies LISTEN and UNLISTEN, and unregisters a session that has no channels left.
func (m *Mailbox) changeChannels(changes []listenChange) {
	b := &m.inbox
	if len(changes) == 0 {
		return
	}
	b.mu.Lock()
	for _, c := range changes {
		switch {
		case !c.begins && c.channel == "":
			b.channels = nil
		case !c.begins:
			b.channels = slices.DeleteFunc(b.channels, func(name string) bool { return name == c.channel })
		case !slices.Contains(b.channels, c.channel):
			b.channels = append(b.channels, c.channel)
		}
	}
	none := len(b.channels) == 0
	b.mu.Unlock()
	if none {
		m.queue.removeListener(&m.inbox)
	}
}

// A Mailbox is one session's part of LISTEN and NOTIFY. It is for one goroutine.
type Mailbox struct {
	queue  *Queue
	client Client
	outbox *outbox // nil unless the transaction has used it, as most sessions never do
	inbox  inbox
}

// OnArrival makes the mailbox receive notifications. Another goroutine calls arrived when there are new ones; it must not block.
func (m *Mailbox) OnArrival(arrived func()) { m.inbox.arrived = arrived }

// Take removes and returns the notifications that have arrived.
func (m *Mailbox) Take() []Notification {
	m.inbox.mu.Lock()
	defer m.inbox.mu.Unlock()
	list := m.inbox.list
	m.inbox.list, m.inbox.bytes = nil, 0
	return list
}

// Channels returns the channels on which the session listens.
func (m *Mailbox) Channels() []string {
	m.inbox.mu.Lock()
	defer m.inbox.mu.Unlock()
	return slices.Clone(m.inbox.channels)
}

// Listen makes the session listen on a channel from the commit on.
func (m *Mailbox) Listen(channel string) {
	o := m.ownOutbox()
	o.changes = append(o.changes, listenChange{channel, true})
}

// Unlisten undoes Listen at the commit. An empty name means all channels.
func (m *Mailbox) Unlisten(channel string) {
	o := m.ownOutbox()
	o.changes = append(o.changes, listenChange{channel, false})
}

// UnlistenAllNow stops listening on all channels, without waiting for a commit.
func (m *Mailbox) UnlistenAllNow() { m.changeChannels([]listenChange{{}}) }

// PendingBytes returns the memory of the notifications that wait for the commit.
func (m *Mailbox) PendingBytes() int64 {
	if m.outbox == nil {
		return 0
	}
	return m.outbox.bytes
}

// HasPending reports whether the transaction has run LISTEN, UNLISTEN or NOTIFY.
func (m *Mailbox) HasPending() bool { return m.outbox != nil }

// ownOutbox returns the outbox, which it creates on first use.
func (m *Mailbox) ownOutbox() *outbox {
	if m.outbox == nil {
		m.outbox = new(outbox)
	}
	return m.outbox
}

// NewMailbox returns the mailbox of a new session. Another goroutine calls end if the session would miss notifications; it may be
// nil, and must not block. The mailbox must not be copied after its first use.
func (n *Queue) NewMailbox(client Client, end func()) Mailbox {
	return Mailbox{queue: n, client: client, inbox: inbox{end: end}}
}

// An outbox holds the pending effects of a transaction's LISTEN, UNLISTEN and NOTIFY, which apply at its commit.
type outbox struct {
	list    []channelPayload
	seen    map[channelPayload]bool
	changes []listenChange
	bytes   int64 // the memory of list: see memoryBytes

	key   string    // of the notifications in the transaction; empty if they are not part of one
	began time.Time // when the commit began
}

// A listenChange begins or ends listening on a channel. An empty name ends all.
type listenChange struct {
	channel string
	begins  bool
}

// A Mark is a position to which an outbox can be rolled back.
type Mark struct{ notifications, changes int }

// maxPayloadBytes bounds a payload in bytes: it must be shorter.
const maxPayloadBytes = 8000

// memoryBytes estimates the memory of a notification in an outbox, with its entries in the list and the set.
func (n channelPayload) memoryBytes() int64 { return int64(len(n.Channel) + len(n.Payload) + 128) }

// notificationRowBytes is the size at which Write begins a new row. A row may exceed it by one notification.
const notificationRowBytes = 64 << 10

const (
	// maxChannelBytes bounds the name of a channel, like all names.
	maxChannelBytes = 63
	// minReservedBytes is the size from which pending notifications count against the node's memory.
	minReservedBytes = 8 << 10
)

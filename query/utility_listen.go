package query

import (
	"cmp"
	"context"

	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/value"
)

// A Notification is what a session has received after LISTEN.
type Notification struct {
	// Backend is the Client.Backend of the sender.
	Backend          uint32
	Channel, Payload string
}

// OnNotification makes the session call arrived when there are new notifications. It must be called before the first
// statement. Another goroutine calls arrived, which must not block. Without it the session receives no notifications.
func (s *Session) OnNotification(arrived func()) { s.mailbox.OnArrival(arrived) }

// Notifications removes and returns all notifications that have arrived, even within a transaction. PostgreSQL sends
// them only between transactions, so the caller should wait until the transaction has ended.
func (s *Session) Notifications() (list []Notification) {
	for _, n := range s.mailbox.Take() {
		list = append(list, Notification(n))
	}
	return list
}

// A notifyClient is a session as its mailbox sees it.
type notifyClient Session

func (c *notifyClient) Sender() (database string, backend uint32) {
	return (*Session)(c).sharedStateDatabase(), c.Client.Backend
}

func (c *notifyClient) ReserveMemory(bytes int64) error { return (*Session)(c).countRetained(bytes) }

func (c *notifyClient) WarnAfterCommit(message string, err error) {
	(*Session)(c).warnAfterCommit(message, err)
}

// listenOrNotify runs LISTEN, UNLISTEN and NOTIFY: it queues their effect in the outbox until the commit.
func (st *statement) listenOrNotify(ctx context.Context) (*Result, error) {
	s, n := st.session, st.node
	var command string
	var err error
	switch listen, unlisten, send := n.GetListenStmt(), n.GetUnlistenStmt(), n.GetNotifyStmt(); {
	case listen != nil:
		command = "LISTEN"
		s.mailbox.Listen(listen.Conditionname)
	case unlisten != nil:
		command = "UNLISTEN"
		s.mailbox.Unlisten(unlisten.Conditionname)
	case send != nil:
		command, err = "NOTIFY", cmp.Or(s.keepCallInPlace(function.Notify), s.mailbox.Notify(send.Conditionname, send.Payload))
	}
	if err == nil {
		err = s.beginShared(ctx)
	}
	if err != nil {
		return nil, err
	}
	return &Result{Command: command}, nil
}

// notifyFunction implements pg_notify(channel, payload): it queues a notification for the commit of the transaction.
func (s *Session) notifyFunction(args []value.Value) (value.Value, error) {
	var texts [2]string
	for i, v := range args {
		if !v.IsNull() {
			texts[i] = v.Text()
		}
	}
	return value.NewText(""), s.mailbox.Notify(texts[0], texts[1])
}

package notify_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/testnodes"
	"github.com/phantomdb/phantomdb/query/internal/state/notify"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// A session is a notify.Client with its mailbox.
type session struct {
	notify.Mailbox
	node        testnodes.Node
	database    string
	memoryError error
	warnings    []error
}

func (s *session) Sender() (string, uint32) { return s.database, 7 }

func (s *session) ReserveMemory(int64) error { return s.memoryError }

func (s *session) WarnAfterCommit(_ string, err error) { s.warnings = append(s.warnings, err) }

// window is how far back the queues of the tests look for notifications.
const window = 4 * time.Second

// startMailboxes starts a cluster that loses all announcements, and returns a function that opens a session on a node.
func startMailboxes(t *testing.T, count int) (open func(node int, database string) *session) {
	_, nodes := testnodes.StartRunners(t, count, nil)
	queues := make([]*notify.Queue, count)
	for i, n := range nodes {
		queues[i] = notify.NewQueue(n.Runner)
		queues[i].SetWindow(window)
	}
	return func(node int, database string) *session {
		s := &session{node: nodes[node], database: database}
		s.Mailbox = queues[node].NewMailbox(s, nil)
		s.OnArrival(func() {})
		t.Cleanup(func() {
			s.UnlistenAllNow()
			require.Empty(t, s.warnings)
		})
		return s
	}
}

func (s *session) listen(t *testing.T, channel string) {
	t.Helper()
	s.Listen(channel)
	s.commit(t)
}

func (s *session) commit(t *testing.T) {
	t.Helper()
	require.NoError(t, s.PrepareToListen(t.Context()))
	s.node.Commit(t, s.Write)
	require.NoError(t, s.Flush(t.Context()))
	s.Discard()
}

// received waits until the node has polled several times, and returns the payloads that have arrived.
func (s *session) received() (payloads []string) {
	time.Sleep(window / 4)
	for _, n := range s.Take() {
		payloads = append(payloads, n.Payload)
	}
	return payloads
}

func TestCommitAloneDeliversExactlyOnce(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		open := startMailboxes(t, 2)
		sender, listener, otherChannel, otherDatabase := open(0, ""), open(1, ""), open(1, ""), open(1, "shop")
		listener.listen(t, "c")
		otherChannel.listen(t, "d")
		otherDatabase.listen(t, "c")

		require.NoError(t, sender.Notify("c", "rolled back"))
		tx, err := sender.node.Client.Begin(t.Context(), txn.TxOptions{})
		require.NoError(t, err)
		require.NoError(t, sender.Write(tx))
		tx.Rollback(t.Context())
		sender.Discard()

		require.NoError(t, sender.Notify("c", "committed"))
		sender.node.Commit(t, sender.Write) // and no Flush, as if the sender's node had died
		require.Equal(t, []string{"committed"}, listener.received())
		require.Empty(t, otherChannel.received())
		require.Empty(t, otherDatabase.received())
		time.Sleep(window) // the node forgets the keys that it has delivered
		require.Empty(t, listener.received())
	})
}

func TestNewListenerGetsNoEarlierNotification(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		open := startMailboxes(t, 1)
		sender, listener := open(0, ""), open(0, "")
		require.NoError(t, sender.Notify("c", "before"))
		sender.commit(t)
		require.NoError(t, listener.Notify("c", "own"))
		listener.listen(t, "c")
		require.Equal(t, []notify.Notification{{Backend: 7, Channel: "c", Payload: "own"}}, listener.Take())
		require.Empty(t, listener.received())
	})
}

func TestRollbackToMarkForgetsDuplicatesAndChannels(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := startMailboxes(t, 1)(0, "")
		s.Listen("c")
		require.NoError(t, s.Notify("c", "kept"))
		mark, bytes := s.Mark(), s.PendingBytes()
		for _, payload := range []string{"kept", "undone", "repeated"} {
			require.NoError(t, s.Notify("c", payload))
		}
		s.Unlisten("")
		s.Listen("d")
		s.RollbackTo(mark)
		require.Equal(t, bytes, s.PendingBytes())
		require.NoError(t, s.Notify("c", "repeated"))
		require.NoError(t, s.Notify("c", "kept"))
		s.commit(t)
		require.Equal(t, []string{"c"}, s.Channels())
		require.Equal(t, []string{"kept", "repeated"}, s.received())
	})
}

func TestNotificationsOfSeveralRowsKeepTheirOrder(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := startMailboxes(t, 1)(0, "")
		s.listen(t, "c")
		var want []string
		for i := range 30 {
			want = append(want, fmt.Sprintf("%7999d", -i))
			require.NoError(t, s.Notify("c", want[i]))
		}
		require.Equal(t, sqlstate.InvalidParameterValue, sqlstate.Of(s.Notify("c", want[0]+" ")))
		s.memoryError = errors.New("no memory")
		require.ErrorIs(t, s.Notify("c", "refused"), s.memoryError)
		s.commit(t)
		require.Equal(t, want, s.received())
	})
}

func TestCommitThatOutlastsWindowStillDelivers(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		open := startMailboxes(t, 1)
		sender, listener := open(0, ""), open(0, "")
		listener.listen(t, "c")
		require.NoError(t, sender.Notify("c", "late"))
		sender.node.Commit(t, func(tx *txn.Tx) error {
			defer time.Sleep(window + time.Second)
			return sender.Write(tx)
		})
		require.NoError(t, sender.Flush(t.Context()))
		require.Equal(t, []string{"late"}, listener.received())
	})
}

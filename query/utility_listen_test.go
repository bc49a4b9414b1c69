package query_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
)

// A session on another node receives what was committed, in the order of the sender's commits, also if the sender's node dies right
// after the commit. If its node cannot find out whether there are notifications, the session ends.
func TestNoNotificationIsLost(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, 1)
		for _, e := range w.Engines {
			e.KeepNotifications(2 * time.Second)
		}
		var ended atomic.Bool
		to, err := w.Engines[2].Connect(t.Context(), query.Client{}, nil, func() { ended.Store(true) })
		require.NoError(t, err)
		defer to.Close(t.Context())
		arrived := make(chan struct{}, 100)
		to.OnNotification(func() { arrived <- struct{}{} })
		var got []string
		receive := func(want ...string) {
			t.Helper()
			for len(got) < len(want) {
				select {
				case <-arrived:
				case <-time.After(20 * time.Second):
					require.Equal(t, want, got)
				}
				for _, n := range to.Notifications() {
					got = append(got, n.Channel+n.Payload)
				}
			}
			require.Equal(t, want, got)
			got = nil
		}

		from := w.Engines[0].Session()
		defer from.Close(t.Context())
		play(t, from, []step{{"create table t (i int primary key)", nil}, {"notify c, 'before'", nil}})
		play(t, to, []step{{"listen c", nil}, {"listen d", nil}})
		play(t, from, []step{
			{"notify c, '1'", nil},
			{"begin", nil}, {"notify c, '2'", nil}, {"select pg_notify('d', '3') from generate_series(1, 3)", nil}, {"notify other", nil}, {"commit", nil},
			{"begin", nil}, {"notify c, 'no'", nil}, {"rollback", nil},
			{"insert into t select 1 from (select pg_notify('c', '4')) x", nil},
			{"insert into t select 1 from (select pg_notify('c', 'no')) x", []string{"!23505"}},
			{"notify d, '5'", nil},
		})
		receive("c1", "c2", "d3", "c4", "d5")
		require.NoError(t, from.NotifyAndDie(t.Context(), "c", "6"))
		receive("c6")

		require.False(t, ended.Load())
		w.Crash(1)
		w.Crash(2)
		require.Eventually(t, ended.Load, 20*time.Second, 20*time.Millisecond)
	})
}

// The LISTEN and UNLISTEN of a transaction apply to its own notifications.
func TestListenPrecedesOwnNotifications(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := boot(t, 1, 1).Engines[0].Session()
		defer s.Close(t.Context())
		s.OnNotification(func() {})
		play(t, s, []step{{"listen a", nil}})
		play(t, s, []step{{"begin", nil}, {"listen b", nil}, {"notify b, '1'", nil}, {"commit", nil}})
		require.Equal(t, []query.Notification{{Backend: s.Client.Backend, Channel: "b", Payload: "1"}}, s.Notifications())
	})
}

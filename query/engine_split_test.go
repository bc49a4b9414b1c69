package query_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/testnodes"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

const (
	tinyShardBytes = 256 << 10
	tinyRetention  = time.Minute
)

// A tinyShards is a node that splits and merges its shards at tinyShardBytes.
type tinyShards struct {
	t      *testing.T
	node   *cluster.Node
	client *txn.Client
	e      *query.Engine
	s      *query.Session
}

func bootTinyShards(t *testing.T) *tinyShards {
	c := testnodes.Start(t, 1, func(o *cluster.Options, po *txn.Options) {
		o.LoadWindow = 200 * time.Millisecond
		po.Programs, po.Store.MemTableBytes, po.Retention = query.Programs(), 4<<20, tinyRetention
	})
	client, err := txn.NewClient(c.Node(1), c.Participants[0], txn.ClientOptions{})
	require.NoError(t, err)
	e, err := query.New(c.Node(1), client, query.Options{Tended: true})
	require.NoError(t, err)
	w := &tinyShards{t, c.Node(1), client, e, e.Session()}
	run(t, w.s, "create function noise(seed int, bytes int) returns text language sql as "+
		"'select string_agg(md5((seed * 100000 + i)::text), $$$$) from generate_series(1, bytes / 32) i'")
	return w
}

// save writes the same rows of doc several times, each with a new body.
func (w *tinyShards) save(times, rows, bodyBytes int) {
	for i := range times {
		run(w.t, w.s, fmt.Sprintf("insert into doc select g %% 3, g, noise(%d + g, %d) from generate_series(1, %d) g "+
			"on conflict on constraint doc_pkey do update set body = excluded.body", i*rows, bodyBytes, rows))
	}
}

// rest runs maintenance until no shard has split or merged for a while. It returns the sizes of the shards.
func (w *tinyShards) rest() (sizes []int64) {
	w.t.Helper()
	const quietRounds, maxRounds = 4, 25
	for _, h := range w.client.LedShards() { // only in files do replaced values weigh on their neighbours
		r, err := w.node.Replica(h.Shard)
		require.NoError(w.t, err)
		store := r.Store().(*mvcc.Store)
		require.NoError(w.t, store.Flush(w.t.Context(), store.Applied()))
	}
	var last []cluster.Route
	for round, quiet := 0, 0; quiet < quietRounds; round++ {
		require.Less(w.t, round, maxRounds, "%d shards do not come to rest", len(last))
		require.NoError(w.t, w.e.Maintain(w.t.Context(), tinyShardBytes))
		time.Sleep(2 * time.Second) // long enough for the catalog's shard to count as cold
		shards := w.node.Parts(meta.Span{Start: catalog.Home})
		quiet++
		if !slices.EqualFunc(shards, last, func(a, b cluster.Route) bool { return a.Shard == b.Shard && a.Span == b.Span }) {
			quiet = 0
		}
		last = shards
	}
	for _, h := range w.client.LedShards() {
		require.False(w.t, mvcc.IsAttachment(h.Span.Start))
		sizes = append(sizes, h.Bytes("", ""))
	}
	return sizes
}

// requireAbout requires that the shards come to rest with about so many bytes, none too large, and not many more than these need.
func (w *tinyShards) requireAbout(bytes int64) {
	w.t.Helper()
	sizes, total := w.rest(), int64(0)
	for _, size := range sizes {
		total += size
	}
	require.InEpsilon(w.t, bytes, total, 0.25, "%d", sizes)
	require.LessOrEqual(w.t, slices.Max(sizes), int64(tinyShardBytes), "%d", sizes)
	require.LessOrEqual(w.t, int64(len(sizes)), 3*total/tinyShardBytes+2, "%d", sizes)
}

func withTinyShards(t *testing.T, name string, test func(t *testing.T, w *tinyShards)) {
	virtualtime.Run(t, name, func(t *testing.T) {
		w := bootTinyShards(t)
		defer w.s.Close(t.Context())
		test(t, w)
	})
}

// The shards of replaced large values stop splitting, and merge again as the old versions and then the rows go.
func TestShardsComeToRest(t *testing.T) {
	slowtest.Mark(t)
	const saves, rows, bodyBytes = 4, 24, 16 << 10
	for name, key := range map[string]string{
		"ordered":    "primary key (id))",
		"hashed":     "primary key (tenant, id))",
		"one bucket": "primary key (id)) shard by reference",
	} {
		withTinyShards(t, name, func(t *testing.T, w *tinyShards) {
			run(t, w.s, "create table doc (tenant int, id int, body text, "+key)
			w.save(saves, rows, bodyBytes)
			w.requireAbout(saves * rows * bodyBytes)
			time.Sleep(tinyRetention + 10*time.Second)
			w.requireAbout(rows * bodyBytes)
			play(t, w.s, []step{{"select count(*), sum(length(body)) from doc", []string{fmt.Sprint(rows, "|", rows*bodyBytes)}}, {"delete from doc", nil}})
			time.Sleep(tinyRetention + 10*time.Second)
			require.Len(t, w.rest(), 1)
		})
	}
}

func TestShardsOfIndexesComeToRest(t *testing.T) {
	const rows, bodyBytes = 800, 512
	withTinyShards(t, "index", func(t *testing.T, w *tinyShards) {
		sqltest.RunEach(t, w.s, "create table doc (tenant int, id int primary key, body text)", "create index on doc (body)")
		w.save(1, rows, bodyBytes)
		w.requireAbout(2 * rows * (bodyBytes + 50))
		run(t, w.s, "drop table doc")
		time.Sleep(tinyRetention + 10*time.Second)
		w.rest()
		require.Len(t, w.rest(), 1)
	})
}

// A row that exceeds the limit stays whole, and does not keep its neighbours in its shard.
func TestHugeRowIsLeftAlone(t *testing.T) {
	const rows, bodyBytes, hugeBytes = 40, 8 << 10, 16 * tinyShardBytes
	withTinyShards(t, "huge", func(t *testing.T, w *tinyShards) {
		run(t, w.s, "create table doc (tenant int, id int primary key, body text)")
		w.save(1, rows, bodyBytes)
		for seed := range 16 {
			run(t, w.s, fmt.Sprintf("update doc set body = repeat(noise(%d, %d), 16) where id = 20", seed, hugeBytes/16/16))
		}
		sizes := w.rest()
		require.Len(t, sizes, 3, "%d", sizes)
		require.InDelta(t, hugeBytes, slices.Max(sizes), tinyShardBytes/4)
	})
}

// 0.5.0 has cut off spans without a row, and has split rows from their attachments.
func TestSliversMerge(t *testing.T) {
	const saves, rows, bodyBytes = 2, 4, 12 << 10
	withTinyShards(t, "slivers", func(t *testing.T, w *tinyShards) {
		run(t, w.s, "create table doc (tenant int, id int primary key, body text)")
		w.save(saves, rows, bodyBytes)
		rowKeys, ok, err := w.client.LedShards()[0].Recount(t.Context())
		require.NoError(t, err)
		require.True(t, ok)
		key := rowKeys[len(rowKeys)-2]
		for range 12 {
			key += "\x00"
			_, err := w.node.SplitUnpinned(t.Context(), key)
			require.NoError(t, err)
		}
		sizes := w.rest()
		require.Len(t, sizes, 1)
		require.InEpsilon(t, saves*rows*bodyBytes, sizes[0], 0.25)
		play(t, w.s, []step{{"select sum(length(body)) from doc", []string{fmt.Sprint(rows * bodyBytes)}}})
	})
}

// The rows that were written since the recount may be on either side of a key.
func TestSplitWithOverlappingHalvesIsRefused(t *testing.T) {
	withTinyShards(t, "outdated", func(t *testing.T, w *tinyShards) {
		run(t, w.s, "create table doc (tenant int, id int primary key, body text)")
		w.save(1, 8, 4<<10)
		h := w.client.LedShards()[0]
		time.Sleep(time.Second) // until the node's own first recount has ended
		rowKeys, ok, err := h.Recount(t.Context())
		require.NoError(t, err)
		require.True(t, ok)
		require.NotEmpty(t, query.BestSplitKey(h, rowKeys, 0))
		w.save(4, 8, 4<<10)
		require.Empty(t, query.BestSplitKey(h, rowKeys, 0))
	})
}

// An engine that knows nothing of the full shards, as after a restart or a change of leader, does not read them.
func TestFullShardsAreNotReadAgain(t *testing.T) {
	const rows, bodyBytes = 200, 1 << 10
	for name, batches := range map[string]int{"split at the end": 4, "never split": 1} {
		withTinyShards(t, name, func(t *testing.T, w *tinyShards) {
			run(t, w.s, "create table doc (id int primary key, body text)")
			for i := range batches {
				run(t, w.s, fmt.Sprintf("insert into doc select g, noise(g, %d) from generate_series(%d, %d) g", bodyBytes, i*rows, (i+1)*rows-1))
				w.rest()
			}
			// A recount shows in that it places these writes in the histogram.
			run(t, w.s, "update doc set body = '' where id % 50 = 25")
			time.Sleep(time.Second) // until its intents are resolved
			unread := func() (count int) {
				for _, h := range w.client.LedShards() {
					if h.Bytes("", "") > tinyShardBytes/4*3 && h.Bytes("", "\x00") > 0 {
						count++
					}
				}
				return count
			}
			full := unread()
			require.Positive(t, full)
			restarted, err := query.New(w.node, w.client, query.Options{Tended: true})
			require.NoError(t, err)
			require.NoError(t, restarted.Maintain(t.Context(), tinyShardBytes))
			require.Equal(t, full, unread())
		})
	}
}

// A deadlineHook runs a function when its deadline is read.
type deadlineHook struct {
	context.Context //nolint:containedctx // it is one

	run func()
}

func (c deadlineHook) Deadline() (time.Time, bool) {
	c.run()
	return c.Context.Deadline()
}

// The rest of a bulk load arrives between a recount and its command, which has a timeout. No key halves the shard then, but one does later.
func TestWritesDuringRecountPreventNoSplit(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootTinyShards(t)
		defer w.s.Close(t.Context())
		run(t, w.s, "create table doc (tenant int, id int primary key, body text)")
		time.Sleep(time.Second) // until the node's own first recount has ended
		w.save(1, 40, 8<<10)
		ctx := deadlineHook{t.Context(), sync.OnceFunc(func() {
			run(t, w.s, "insert into doc select 0, g, noise(g, 8192) from generate_series(41, 160) g")
		})}
		require.NoError(t, query.SplitLargeShards(w.e, ctx, w.client.LedShards(), tinyShardBytes))
		w.requireAbout(160 * 8 << 10)
	})
}

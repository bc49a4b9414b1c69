package sqltest

import (
	"context"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/internal/schema/mirror"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/testnodes"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowsource"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// A Cluster is a cluster with an engine on each node.
type Cluster struct {
	*testnodes.Cluster
	Engines []*query.Engine // of node i at i-1
	Clients []*txn.Client
}

// DefaultMemTable is for tests with many megabytes, which the small memtables of the others would compact again and again.
func DefaultMemTable(o *txn.Options) { o.Store.MemTableBytes = 0 }

// Boot starts a cluster whose tables have a given number of buckets. The caller can change the options of their transactions.
func Boot(t testing.TB, nodes, buckets int, but ...func(o *txn.Options)) *Cluster {
	t.Helper()
	return BootWith(t, nodes, buckets, func(*cluster.Options) {}, but...)
}

// BootWith is Boot for nodes with other options.
func BootWith(t testing.TB, nodes, buckets int, with func(o *cluster.Options), but ...func(o *txn.Options)) *Cluster {
	t.Helper()
	var started atomic.Int64
	l := testnodes.Start(t, nodes, func(o *cluster.Options, po *txn.Options) {
		po.Store.MemTableBytes = 1 << 20
		if _, isTest := t.(*testing.T); isTest { // large, tiny and off
			po.Store.RowCacheBytes = []int64{0, 4 << 10, -1}[(started.Add(1)-1)%3]
		}
		po.Programs = query.Programs()
		for _, change := range but {
			change(po)
		}
		with(o)
	})
	w := &Cluster{Cluster: l}
	for i, p := range l.Participants {
		c, err := txn.NewClient(l.Node(i+1), p, txn.ClientOptions{Level: txn.Strict})
		require.NoError(t, err)
		e, err := query.New(l.Node(i+1), c, query.Options{Buckets: buckets})
		require.NoError(t, err)
		w.Engines, w.Clients = append(w.Engines, e), append(w.Clients, c)
	}
	return w
}

// BootWaiting boots nodes on which transactions wait for a locked row instead of aborting.
func BootWaiting(t *testing.T, nodes, buckets int) *Cluster {
	return Boot(t, nodes, buckets, func(o *txn.Options) { o.Policy = lock.Detect })
}

// ProgramsOf are Programs whose fragments reserve their memory from a given limit.
func ProgramsOf(m *exec.Memory) map[string]txn.Program {
	return rowsource.Programs(m, mirror.New(rowsource.MirrorBytes), new(sqlstate.Defects))
}

// Sessions returns a session on each node, which ends with the test.
func (w *Cluster) Sessions(t *testing.T) (list []*query.Session) {
	for _, e := range w.Engines {
		s := e.Session()
		t.Cleanup(func() { s.Close(context.WithoutCancel(t.Context())) })
		list = append(list, s)
	}
	return list
}

// LogIn returns a session of a user in the first database.
func LogIn(t *testing.T, e *query.Engine, user string) *query.Session {
	t.Helper()
	s, err := e.Connect(t.Context(), query.Client{User: user}, func(*sqlstate.Error) {}, nil)
	require.NoError(t, err)
	t.Cleanup(func() { s.Close(context.Background()) })
	return s
}

// RaiseFormat raises the format of the cluster, and waits until the first node knows it.
func (w *Cluster) RaiseFormat(t *testing.T, format uint64) {
	require.NoError(t, w.Node(1).Raise(t.Context(), format))
	_, err := w.Node(1).Await(t.Context(), func(s *meta.State) bool { return s.Format == format })
	require.NoError(t, err)
}

// Rounds returns how long a random test runs: the full length with PHANTOM_MODE=standard.
func Rounds(quick, standard int) int {
	if harness.CurrentMode() == harness.ModeStandard {
		return standard
	}
	return quick
}

// Pause lets a background client wait for some round trips. Work takes no virtual time, so without it the client's
// statements would far outnumber those of the test.
func Pause(rng *rand.Rand) { time.Sleep(time.Duration(rng.IntN(30)) * testnodes.Latency) }

// ChangeCatalog calls change with the first database, and waits until the leases of its earlier schema have ended.
// It needs virtual time.
func (w *Cluster) ChangeCatalog(t *testing.T, change func(*txn.Tx, *catalog.Schema) error) {
	c, err := txn.NewClient(w.Node(1), w.Participants[0], txn.ClientOptions{Level: txn.Serializable})
	require.NoError(t, err)
	require.NoError(t, c.Run(t.Context(), txn.TxOptions{}, func(tx *txn.Tx) error {
		schema, err := catalog.Load(t.Context(), tx, nil)
		if err != nil {
			return err
		}
		return change(tx, schema)
	}))
	time.Sleep(time.Minute) // of virtual time, until the leases of the former schema have expired
}

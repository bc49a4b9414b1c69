package backup_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/backup"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/testnodes"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// A doomedCluster shows what its disks would have after a crash. It keeps dropped tables and old versions.
type doomedCluster struct {
	*testnodes.Cluster
	t       *testing.T
	engines []*query.Engine
	clients []*txn.Client
	disks   []vfs.FS
}

func bootDoomed(t *testing.T, nodes int) *doomedCluster {
	c := &doomedCluster{t: t}
	var disks sync.Map // nodes start concurrently
	c.Cluster = testnodes.Start(t, nodes, func(o *cluster.Options, po *txn.Options) {
		po.Programs, po.Store.MemTableBytes = query.Programs(), 1<<20
		o.LoadWindow = time.Hour
		disks.Store(o.FS, nil)
	})
	for i, p := range c.Participants {
		client, err := txn.NewClient(c.Node(i+1), p, txn.ClientOptions{Level: txn.Serializable})
		require.NoError(t, err)
		e, err := query.New(c.Node(i+1), client, query.Options{Buckets: 3, Tended: true})
		require.NoError(t, err)
		c.engines, c.clients = append(c.engines, e), append(c.clients, client)
		for disk := range disks.Range {
			if _, owner, _, _ := cluster.Owner(disk.(vfs.FS), c.Dirs()[i]); owner == c.Node(i+1).ID() {
				c.disks = append(c.disks, disk.(vfs.FS))
			}
		}
	}
	return c
}

// spreadLeaders waits until all shards have three voters, and makes the first two nodes lead them alternately.
func (c *doomedCluster) spreadLeaders() {
	view, err := c.Node(1).Await(c.t.Context(), func(s *meta.State) bool {
		return len(s.Moves()) == 0 && !slices.ContainsFunc(s.Shards(), func(sh *meta.Shard) bool {
			return len(sh.Members) < 3 || slices.ContainsFunc(sh.Members, func(m meta.Member) bool { return m.Learner })
		})
	})
	require.NoError(c.t, err)
	for i, sh := range view.Shards() {
		g, to := consensus.GroupID(sh.ID), c.Node(1+i%2)
		require.Eventually(c.t, func() bool {
			status, err := to.Host().Status(g)
			for _, n := range c.Nodes() {
				_ = n.Host().Transfer(c.t.Context(), g, status.Replica) // only the leader can
			}
			return err == nil && to.Host().Leader(g).Node == to.ID()
		}, time.Minute, 20*time.Millisecond)
	}
}

// crashImages copies the directories of all nodes at one instant.
func (c *doomedCluster) crashImages() (dirs []string) {
	synctest.Wait()
	for i, disk := range c.disks {
		dirs = append(dirs, c.t.TempDir())
		_, err := vfs.Clone(disk, vfs.Default, c.Dirs()[i], dirs[i])
		require.NoError(c.t, err)
	}
	return dirs
}

func openSurvivors(t *testing.T, dirs ...string) *backup.Survivors {
	s, err := backup.OpenSurvivors(t.Context(), dirs...)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Close()) })
	return s
}

// salvage restores the backup of some directories to a new node. One directory is backed up as of its last commit. More are a majority,
// and their backup must be consistent.
func salvage(t *testing.T, dirs ...string) *query.Engine {
	s, dir := openSurvivors(t, dirs...), t.TempDir()
	var o backup.CreateOptions
	if len(dirs) == 1 {
		o.AsOf = s.Newest().Add(time.Millisecond)
	}
	m, err := backup.Create(t.Context(), s, dir, o)
	require.NoError(t, err)
	gaps, err := s.Gaps(m)
	require.NoError(t, err)
	require.Equal(t, len(dirs) == 1, len(gaps) > 0, "%v", gaps)
	require.NoError(t, s.Close())
	e := boot(t, 1, 0)[0]
	_, err = backup.Restore(t.Context(), e, open(t, dir), backup.RestoreOptions{})
	require.NoError(t, err)
	return e
}

// Clients move money between shards until all nodes crash. Shortly before, node 3 stops hearing one of the two leaders.
func TestSurvivorsHaveAcknowledgedCommitsWhole(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		seed := harness.Seed()
		t.Logf("seed %d (PHANTOM_SEED)", seed)
		c := bootDoomed(t, 3)
		ask(t, c.engines[0], "create table accounts (id int primary key, balance int)", "insert into accounts select g, 0 from generate_series(0, 199) g",
			"create table transfers (id int primary key, payer int, payee int)")
		c.spreadLeaders()
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		const clients = 6
		var running sync.WaitGroup
		var mu sync.Mutex
		var ids []string
		for client := range clients {
			running.Go(func() {
				r, s := rand.New(rand.NewPCG(seed, uint64(client))), c.engines[client%2].Session()
				defer s.Close(context.WithoutCancel(ctx))
				for id := client; ctx.Err() == nil; id += clients {
					_, err := s.Run(ctx, fmt.Sprintf(`with logged as (insert into transfers values (%d, %d, %d))
						update accounts set balance = balance + case id when %[2]d then -1 else 1 end where id in (%[2]d, %[3]d)`, id, r.IntN(100), 100+r.IntN(100)))
					if err == nil {
						mu.Lock()
						ids = append(ids, fmt.Sprint(id))
						mu.Unlock()
					}
				}
			})
		}
		acknowledged := func() []string {
			synctest.Wait()
			mu.Lock()
			defer mu.Unlock()
			return slices.Clone(ids)
		}
		for len(acknowledged()) < 50 {
			time.Sleep(10 * time.Millisecond)
		}
		early := acknowledged()
		time.Sleep(10 * testnodes.Latency) // in which node 3 gets their intents
		c.Network().Cut(c.Node(2).ID(), c.Node(3).ID())
		time.Sleep(400 * time.Millisecond) // in which some records are removed
		all, dirs := acknowledged(), c.crashImages()
		stop()
		c.Network().Heal()
		running.Wait()

		for _, survivors := range []struct{ dirs, due []string }{{dirs, all}, {dirs[1:], all}, {dirs[:1], early}, {dirs[2:], early}} {
			e := salvage(t, survivors.dirs...)
			require.Empty(t, ask(t, e, "select unnest(array["+strings.Join(survivors.due, ",")+"]) except select id from transfers"), "lost in %s", survivors.dirs)
			require.Empty(t, ask(t, e, `select id from (select id, balance from accounts union all select payer, 1 from transfers union all select payee, -1 from transfers) s
				group by id having sum(balance) <> 0`), "torn in %s", survivors.dirs)
		}
	})
}

// The nodes crash while a transaction has provisional versions: before its commit, and when only its anchor knows of that.
func TestSurvivorsRecoverLargeTransaction(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c := bootDoomed(t, 3)
		ask(t, c.engines[0], "create table t (id int primary key)", "insert into t values (0)")
		c.spreadLeaders()
		// progress returns whether the first node has provisional versions, and a commit record of their transaction.
		progress := func() (isOpen, isDecided bool) {
			synctest.Wait()
			for _, g := range c.Node(1).Host().Groups() {
				if r, err := c.Node(1).Replica(meta.ShardID(g)); err == nil {
					store := r.Store().(*mvcc.Store)
					isOpen = isOpen || store.HasOpenProvisional()
					store.Records(func(r *mvcc.Record) bool {
						isDecided = isDecided || (r.Status == mvcc.Committed && len(r.Promised) == 0)
						return true
					})
				}
			}
			return isOpen, isDecided
		}
		s := c.engines[0].Session()
		defer s.Close(t.Context())
		done := make(chan error, 1)
		go func() {
			_, err := s.Run(t.Context(), "insert into t select generate_series(1, 9000)")
			done <- err
		}()
		images := map[bool][]string{}
		for began := time.Now(); len(images) < 2; time.Sleep(testnodes.Latency / 2) {
			require.Less(t, time.Since(began), 5*time.Second, "the transaction is not large")
			if isOpen, isDecided := progress(); isOpen && images[isDecided] == nil {
				images[isDecided] = c.crashImages()
			}
		}
		require.NoError(t, <-done)
		require.Equal(t, "1", ask(t, salvage(t, images[false][:2]...), "select count(*) from t"))
		require.Equal(t, "9001", ask(t, salvage(t, images[true][:2]...), "select count(*) from t"))
		require.Contains(t, []string{"1", "9001"}, ask(t, salvage(t, images[true][0]), "select count(*) from t"))
	})
}

// The logs of idle shards close no timestamps. A lone survivor still has a recent snapshot, also right after a split and a merge.
func TestLoneSurvivorOfIdleShardsIsRecent(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c := bootDoomed(t, 3)
		ask(t, c.engines[0], "create table t (id int primary key)", "insert into t select generate_series(1, 30)")
		c.spreadLeaders()
		time.Sleep(40 * time.Second) // until the idle shards have closed a later timestamp
		parts := c.Node(1).Parts(meta.Span{Start: catalog.Prefix})
		require.NoError(t, c.Node(1).Merge(t.Context(), parts[0].Shard))
		_, err := c.Node(1).Split(t.Context(), parts[2].Span.Start+"x")
		require.NoError(t, err)
		lost := time.Now()
		s := openSurvivors(t, c.crashImages()[2])
		m, err := backup.Create(t.Context(), s, t.TempDir(), backup.CreateOptions{})
		require.NoError(t, err)
		gaps, err := s.Gaps(m)
		require.NoError(t, err)
		require.Empty(t, gaps)
		require.WithinDuration(t, lost, m.Time, 20*time.Second)
	})
}

//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli/clitest"
	"github.com/phantomdb/phantomdb/harness/slowtest"
)

// A doomedCluster is about to lose its majority.
type doomedCluster struct {
	*testCluster
	database string
}

func launchDoomed(t *testing.T, nodes int) *doomedCluster {
	f := launchIn(t, t.TempDir(), false, nodes)
	return &doomedCluster{f, string(f.query(1, "select current_database()")[0][0])}
}

// salvaged backs up the directories of some nodes, and restores that into a new node. It returns what the backup has printed.
func (f *doomedCluster) salvaged(t *testing.T, flags []string, nodes ...int) (address, out string, status int) {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "backup")
	args := append([]string{"backup", dir}, flags...)
	for _, i := range nodes {
		args = append(args, "--data", filepath.Join(f.Dir, fmt.Sprint("node", i)))
	}
	out, errs, status := phantom(t, clitest.NoGo, args...)
	if status == cli.StatusMiss {
		return "", errs, status
	}
	at, _ := serving(t)
	follow(t, "phantom restore "+dir+" "+at["sql"])
	return at["sql"] + "/" + f.database, out, status
}

// completeUpTo returns the time up to which a backup says that it has every commit.
func completeUpTo(t *testing.T, out string) time.Time {
	t.Helper()
	at, err := time.Parse("2006-01-02 15:04:05.000Z", regexp.MustCompile(`up to (.*Z),`).FindStringSubmatch(out)[1])
	require.NoError(t, err)
	return at
}

// awaitClosed waits until the directories of some running nodes have every commit up to a time. No node reports its closed timestamps,
// so it backs up copies of the directories.
func (f *doomedCluster) awaitClosed(t *testing.T, at time.Time, nodes ...int) {
	t.Helper()
	for deadline := time.Now().Add(2 * time.Minute); ; time.Sleep(time.Second) {
		dir := t.TempDir()
		args := []string{"backup", filepath.Join(dir, "backup")}
		var err error // a node may remove a file before the signal stops it
		for _, i := range nodes {
			name := fmt.Sprint("node", i)
			f.pause(i, true)
			err = errors.Join(err, os.CopyFS(filepath.Join(dir, name), os.DirFS(filepath.Join(f.Dir, name))))
			f.pause(i, false)
			args = append(args, "--data", filepath.Join(dir, name))
		}
		out, errs, status := phantom(t, clitest.NoGo, args...)
		require.NoError(t, os.RemoveAll(dir))
		if err == nil && status == cli.StatusOK && completeUpTo(t, out).After(at) {
			return
		}
		require.True(t, time.Now().Before(deadline), "nodes %d have not closed %v: %v\n%s%s", nodes, at, err, out, errs)
	}
}

// transferUntilKilled moves money in transactions of several shards, each of which also logs itself, and returns when each was acknowledged.
func (f *doomedCluster) transferUntilKilled(seed uint64, meanwhile func()) map[int]time.Time {
	var mu sync.Mutex
	var clients sync.WaitGroup
	acknowledged := map[int]time.Time{}
	for client := range 4 {
		conn, err := f.connect(f.t.Context(), 1+client%2)
		require.NoError(f.t, err)
		clients.Go(func() {
			defer func() { _ = conn.Close(context.Background()) }()
			r := rand.New(rand.NewPCG(seed, uint64(client)))
			for id := client; !conn.IsClosed(); id += 4 {
				err := conn.Exec(f.t.Context(), fmt.Sprintf("update accounts set balance = balance - 1 where id = %d; update accounts set balance = balance + 1 where id = %d;"+
					"insert into transfers values (%d, %[1]d)", r.IntN(25), 25+r.IntN(25), id)).Close()
				if mu.Lock(); err == nil {
					acknowledged[id] = time.Now()
				}
				mu.Unlock()
			}
		})
	}
	meanwhile()
	clients.Wait()
	return acknowledged
}

// Any one directory of three gives a consistent snapshot with all commits up to the time that it names, also if its node had fallen behind.
// Two have all commits.
func TestBackupOfSurvivors(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	seed := harness.Seed()
	t.Logf("seed %d (PHANTOM_SEED)", seed)
	f := launchDoomed(t, 3)
	f.query(1, `create table accounts (id int primary key, balance int); insert into accounts select g, 0 from generate_series(0, 49) g;
		create table transfers (id int primary key, payer int references accounts); create index on transfers (payer)`)
	require.NoError(t, f.AwaitReplicated(t.Context()))
	_, refusal, _ := f.salvaged(t, nil, 1)
	require.Contains(t, refusal, "must be stopped first")
	acknowledged := f.transferUntilKilled(seed, func() {
		require.Eventually(t, func() bool { return len(f.query(1, "select id from transfers limit 20")) == 20 }, time.Minute, 50*time.Millisecond)
		f.awaitClosed(t, time.Now(), 3)
		f.Kill(3)
		f.awaitClosed(t, time.Now(), 2) // so that node 3 is behind
		f.Kill(2)
		f.Kill(1)
	})
	before := follow(t, "cd "+f.Dir+" && find . -type f | sort | xargs cksum")
	var times []time.Time
	for _, nodes := range [][]int{{3}, {2}, {3, 1, 3}} {
		address, out, status := f.salvaged(t, nil, nodes...)
		require.Zero(t, status, out)
		at := completeUpTo(t, out)
		require.Equal(t, strings.Contains(out, "have later commits"), strings.Contains(out, "less than --clock-bound before that time"), out)
		due := []string{"-1"}
		for id, when := range acknowledged {
			if when.Add(testClockBound).Before(at) || len(nodes) > 1 {
				due = append(due, fmt.Sprint(id))
			}
		}
		require.Greater(t, len(due), 1, "no transfer is due")
		t.Logf("nodes %d: %d of %d transfers are due", nodes, len(due)-1, len(acknowledged))
		require.Equal(t, fmt.Sprint(len(due)-1), answerOf(t, address, "select count(*) from transfers where id in ("+strings.Join(due, ", ")+")"))
		require.Equal(t, "0", answerOf(t, address, "select abs(sum(balance)) + abs(sum(balance) filter (where id >= 25) - (select count(*) from transfers)) from accounts"))
		follow(t, "phantom verify "+address)
		times = append(times, at)
	}
	require.True(t, times[2].After(times[0]), "the later replicas count")

	_, refusal, _ = f.salvaged(t, []string{"--as-of", time.Now().AddDate(1, 0, 0).Format(time.RFC3339)}, 1)
	require.Contains(t, refusal, "is in the future")
	address, out, status := f.salvaged(t, []string{"--as-of", time.Now().Format(time.RFC3339Nano)}, 1)
	require.Equal(t, cli.StatusMissing, status)
	require.Contains(t, out, ".public.transfers: complete only up to ")
	require.NotEqual(t, "0", answerOf(t, address, "select count(*) from transfers"))
	require.Equal(t, before, follow(t, "cd "+f.Dir+" && find . -type f | sort | xargs cksum"), "the directories are unchanged")
}

// With five nodes a survivor lacks shards. Every table that it does not name is whole at the time that it names.
func TestBackupOfSurvivorsNamesMissingTables(t *testing.T) {
	slowtest.MarkLong(t)
	t.Parallel()
	f := launchDoomed(t, 5)
	const tables = 4
	for i := range tables {
		f.query(1, fmt.Sprintf("create table t%d (id int primary key) shard by hash (id) buckets %d; insert into t%[1]d select generate_series(1, 100)", i, 1+3*i))
	}
	written := time.Now()
	require.NoError(t, f.AwaitReplicated(t.Context()))
	f.awaitClosed(t, written, 1, 3, 5)
	for i := range 5 {
		f.Kill(i + 1)
	}
	require.NoError(t, os.MkdirAll(filepath.Join(f.Dir, "node6"), 0o700))
	_, refusal, _ := f.salvaged(t, nil, 6)
	require.Contains(t, refusal, "not the data directory of a node")
	named, whole := 0, 0
	for _, nodes := range [][]int{{1}, {2}, {3}, {4}, {5}, {1, 3, 5}} {
		address, out, status := f.salvaged(t, nil, nodes...)
		if status == cli.StatusMiss {
			require.Contains(t, out, "no directory has a replica of the catalog")
			continue
		}
		require.True(t, len(nodes) == 1 || status == cli.StatusOK, "three of five have every shard: %s", out)
		for i := range tables {
			if strings.Contains(out, fmt.Sprintf(".t%d: no directory has", i)) {
				named++
			} else if completeUpTo(t, out).After(written) { // a replica that was being moved away has an earlier time
				whole++
				require.Equal(t, "100", answerOf(t, address, fmt.Sprint("select count(*) from t", i)), out)
			}
		}
	}
	require.Positive(t, named)
	require.Positive(t, whole)
}

package phantomdb_test

import (
	"archive/tar"
	"compress/gzip"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/saga"
)

// unpack writes the files of an archive into a folder.
func unpack(t *testing.T, name, dir string) {
	t.Helper()
	f, err := os.Open(name)
	require.NoError(t, err)
	defer f.Close()
	z, err := gzip.NewReader(f)
	require.NoError(t, err)
	for files := tar.NewReader(z); ; {
		h, err := files.Next()
		if errors.Is(err, io.EOF) {
			return
		}
		require.NoError(t, err)
		at := filepath.Join(dir, filepath.FromSlash(h.Name))
		if h.Typeflag == tar.TypeDir {
			require.NoError(t, os.MkdirAll(at, 0o750))
			continue
		}
		b, err := io.ReadAll(files)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(at, b, 0o600))
	}
}

// answersOf are the rows of the queries of testdata/released, as its generate.go prints them.
func answersOf(t *testing.T, db *sql.DB) string {
	t.Helper()
	queries, err := os.ReadFile("testdata/released/queries.txt")
	require.NoError(t, err)
	var b strings.Builder
	for query := range strings.Lines(string(queries)) {
		rows, err := db.QueryContext(within(t, time.Minute), query)
		require.NoError(t, err, query)
		columns, err := rows.Columns()
		require.NoError(t, err)
		values, to := make([]any, len(columns)), make([]any, len(columns))
		for i := range values {
			to[i] = &values[i]
		}
		for rows.Next() {
			require.NoError(t, rows.Scan(to...))
			fmt.Fprintf(&b, "%v\n", values)
		}
		require.NoError(t, rows.Err())
		require.NoError(t, rows.Close())
	}
	return b.String()
}

// Data that the latest release wrote is read as it was, can be written to, and goes through the raise
// of the format. A saga that the release has left half-way is finished.
func TestDataOfTheRelease(t *testing.T) {
	expected, err := os.ReadFile("testdata/released/answers.txt")
	require.NoError(t, err)
	for _, total := range []int{1, 3} {
		t.Run(fmt.Sprint("nodes=", total), func(t *testing.T) {
			dir := t.TempDir()
			unpack(t, fmt.Sprintf("testdata/released/nodes%d.tar.gz", total), dir)
			nodes := make([]*phantomdb.Node, total)
			errs := make(chan error, total)
			for i := range nodes { // at once: one alone has no majority
				go func() {
					var err error
					nodes[i], err = phantomdb.Start(within(t, time.Minute), phantomdb.Options{
						Dir: filepath.Join(dir, fmt.Sprint("node", i+1)), Listen: fmt.Sprintf("127.74.%d.%d:7400", total, i+1),
						Buckets: 2, MemoryBytes: 256 << 20, ClockBound: 30 * time.Millisecond,
					})
					errs <- err
				}()
			}
			for range nodes {
				require.NoError(t, <-errs)
			}
			t.Cleanup(func() {
				for _, n := range nodes {
					_ = n.Close()
				}
			})
			last := nodes[total-1]
			state, _ := last.Cluster().View()
			require.EqualValues(t, meta.FirstFormat, state.Format)
			db := last.Engine().DB()
			t.Cleanup(func() { _ = db.Close() })
			require.Equal(t, string(expected), answersOf(t, db))
			finishSaga(t, last)
			run(t, db, "create table later (id int primary key, v text)")
			run(t, db, "insert into later select id, t from kinds where id < 100")
			before := queryValue(t, db, "select count(*) from later")
			require.Eventually(t, func() bool { // nodes that have just come back may be suspect yet
				err = last.Cluster().Raise(within(t, time.Minute), meta.Format)
				return err == nil
			}, time.Minute, 10*time.Millisecond, "%v", err)
			require.Equal(t, string(expected), answersOf(t, db))
			require.Equal(t, before, queryValue(t, db, "select count(*) from later"))
			run(t, db, "create table raised (id int primary key)")
			run(t, db, "insert into raised values (1)")
		})
	}
}

// finishSaga resumes the saga whose first step the released version has run.
func finishSaga(t *testing.T, n *phantomdb.Node) {
	t.Helper()
	client, err := txn.NewClient(n.Cluster(), n.Participant(), txn.ClientOptions{})
	require.NoError(t, err)
	step := saga.Data(func(_ context.Context, c *saga.Context) ([]byte, error) {
		return []byte("done by this version"), c.Tx.Put("\x01zsaga/"+c.Step, c.Input)
	})
	order := &saga.Definition{Name: "order", Version: 1, Steps: []saga.Step{
		{Name: "take", Do: step, Undo: step},
		{Name: "send", After: []string{"take"}, NoUndo: true, Do: step},
	}}
	o, err := saga.Open(within(t, time.Minute), client, saga.Options{Name: "new", Homes: []string{"\x01zsaga/"}, Definitions: []*saga.Definition{order}})
	require.NoError(t, err)
	s, err := o.Start(within(t, time.Minute), saga.ID{Home: "\x01zsaga/", Name: "half"}, "order", 1, []byte("a book"))
	require.NoError(t, err)
	r, err := s.Wait(within(t, time.Minute))
	require.NoError(t, err)
	require.Equal(t, saga.Done, r.State)
	require.Equal(t, "done by the release", string(r.Outputs["take"]))
	require.Equal(t, "done by this version", string(r.Outputs["send"]))
	require.NoError(t, o.Close(within(t, time.Minute)))
}

package processes

import (
	"context"
	_ "embed"
	"fmt"
	"maps"
	"math"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/pace"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
	"github.com/phantomdb/phantomdb/harness/internal/command/validate"
	"github.com/phantomdb/phantomdb/harness/internal/drive/faults"
	"github.com/phantomdb/phantomdb/harness/internal/drive/pgbench"
	"github.com/phantomdb/phantomdb/harness/internal/drive/serverusage"
	"github.com/phantomdb/phantomdb/harness/internal/drive/workload"
	"github.com/phantomdb/phantomdb/harness/internal/study/testbed"
)

// measureStorage measures what the size and the age of the data cost. Each benchmark has its own nodes, so a failure ends no other.
func (s *session) measureStorage(ctx context.Context) {
	benchmarks := map[string]func(context.Context) error{validate.ProcessSize: s.measureSize, validate.ProcessAge: s.measureAge, validate.ProcessIdle: s.measureIdle}
	for _, function := range validate.StorageBenchmarks {
		if !s.Includes(function) || ctx.Err() != nil {
			continue
		}
		s.begin(validate.Part(function))
		if err := benchmarks[function](ctx); err != nil {
			s.results.StorageFailures[function] = err
		}
	}
}

// writeStorageLine writes the values that are known, and keeps a sentence with the measurements behind them.
func (s *session) writeStorageLine(name string, values figures, evidence string) {
	maps.DeleteFunc(values, func(_ string, v float64) bool { return math.IsNaN(v) || math.IsInf(v, 0) })
	if len(values) == 0 {
		return
	}
	s.results.Evidence[name] = evidence
	fmt.Fprintf(&s.text, "# %s: %s\n", name, evidence)
	s.writeLine(name, 1, values)
}

// A storageBed is a new cluster, with a connection to its first node.
type storageBed struct {
	*bed

	conn *pgconn.PgConn
}

// withNodes calls f with a new cluster on the first hosts. flags are those of phantom serve.
func (s *session) withNodes(ctx context.Context, nodes int, flags []string, f func(*storageBed) error) error {
	l := s.Layout
	l.Nodes, l.Hosts = nodes, l.Hosts[:min(nodes, len(l.Hosts))]
	cluster, err := testbed.StartCluster(ctx, quiet, faults.Options{Layout: l, Generators: s.generators, Flags: flags}, s.Program)
	if err != nil {
		return fmt.Errorf("%w: %w", validate.ErrNotMeasured, err)
	}
	defer cluster.Close()
	defer context.AfterFunc(ctx, cluster.Hosts.Close)() // a restart does not heed ctx
	b := &storageBed{bed: &bed{session: s, Cluster: cluster}}
	if err := b.reconnect(ctx); err != nil {
		return b.blame(ctx, err)
	}
	defer func() { _ = b.conn.Close(ctx) }()
	return b.blame(ctx, f(b))
}

// reconnect opens the connection, or replaces it.
func (b *storageBed) reconnect(ctx context.Context) error {
	address, err := b.SQLAddress(1)
	if err != nil {
		return err
	}
	config, err := sqladdress.Parse(address)
	if err != nil {
		return err
	}
	conn, err := sqladdress.Connect(ctx, config)
	if err == nil {
		b.conn = conn
	}
	return err
}

// statementTimeout only ends a statement that hangs. The longest ones take minutes on a slow machine.
const statementTimeout = 30 * time.Minute

// expect runs a statement, and compares the first column of its rows with the lines of want.
func (b *storageBed) expect(ctx context.Context, sql, want string) error {
	ctx, cancel := context.WithTimeout(ctx, statementTimeout)
	defer cancel()
	got, err := sqlrows.Text(ctx, b.conn, sql)
	if err != nil {
		return fmt.Errorf("%s: %w", sql, err)
	}
	if got != want {
		return wrongResult(fmt.Sprintf("%s returned %q, expected %q", sql, got, want))
	}
	return nil
}

// exec runs statements that return no rows.
func (b *storageBed) exec(ctx context.Context, statements ...string) error {
	for _, sql := range statements {
		if err := b.expect(ctx, sql, ""); err != nil {
			return err
		}
	}
	return nil
}

//go:embed archive.load
var archiveText string

// An archive is a table of archive.load.
type archive struct {
	name string
	rows int
}

const archiveRowBytes, archiveRowsPerScale = 700, 1000

// newArchive describes a table of at least a size.
func newArchive(name string, bytes int) archive {
	return archive{name, (bytes/archiveRowBytes/archiveRowsPerScale + 1) * archiveRowsPerScale}
}

func (a archive) bytes() float64 { return float64(a.rows) * archiveRowBytes }

// fill creates the table with its rows.
func (b *storageBed) fill(ctx context.Context, a archive) error {
	w, err := workload.Parse(a.name+workload.Ending, strings.ReplaceAll(archiveText, "archive", a.name))
	if err != nil {
		return err
	}
	scale := int64(a.rows / archiveRowsPerScale)
	client := pgbench.NewClients(1, pgbench.Options{Scale: scale})[0]
	client.Connect(b.conn)
	if err := client.Define(w.Define); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, statementTimeout)
	defer cancel()
	return (&workload.Filler{Workload: w, Conn: b.conn, Client: client, Scale: scale, OnProgress: func(table string, share float64) {
		b.Progress(fmt.Sprintf("filling the table %s, %.0f %%", table, 100*share))
	}}).Fill(ctx)
}

// awaitBackgroundWork waits for the compactions, splits and leadership transfers that follow a change. If they do not end within
// some minutes, the measurements show it.
func (b *storageBed) awaitBackgroundWork(ctx context.Context) error {
	const window, patience, quietCoreShare, quietBytes = 10 * time.Second, 5 * time.Minute, 0.15, 1 << 20
	b.Progress("waiting for background work to end")
	for begin := time.Now(); time.Since(begin) < patience; {
		u, err := b.usageOf(ctx, func() error { return sleep(ctx, window) })
		if err != nil {
			return err
		}
		isBusy := u.coreShare() > quietCoreShare || u.increase(serverusage.WrittenMetric) > quietBytes || u.increase(serverusage.ElectionsMetric) > 0
		if !isBusy {
			break
		}
	}
	return nil
}

func sleep(ctx context.Context, d time.Duration) error {
	pace.Sleep(ctx, d)
	return context.Cause(ctx)
}

package bottleneck

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/machineload"
	"github.com/phantomdb/phantomdb/harness/internal/base/pace"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqllex"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
	"github.com/phantomdb/phantomdb/harness/internal/sqlload/statementtimes"
	"github.com/phantomdb/phantomdb/harness/internal/sqlload/trace"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// A Server is the target of a load.
type Server struct {
	// Config is that of the load's connections. Their application_name tells them from other sessions.
	Config *pgconn.Config
	// Metrics are the metrics addresses of PhantomDB's nodes, by their names.
	Metrics      map[string]string
	IsPostgreSQL bool
}

// An Observer samples a server during a load.
type Observer struct {
	server  Server
	conn    *pgconn.PgConn // nil if the server has refused it
	trips   trace.RoundTrips
	nodes   []*nodeObserver
	begin   time.Time
	cpu     time.Duration
	machine machineload.Reading

	stop     context.CancelFunc
	sampling sync.WaitGroup
	waits    Waits // owned by the sampling goroutine
}

const (
	// sampleInterval is the mean time between two samples of the sessions, each a query of about a millisecond. A long load is sampled
	// less often: the interval grows by this much after every samplesPerStep samples.
	sampleInterval = 150 * time.Millisecond
	samplesPerStep = 50
	// queryTimeout bounds each query of the observer.
	queryTimeout = 5 * time.Second
)

// Observe begins to sample a server. The caller must call Finish.
func Observe(ctx context.Context, s Server) *Observer {
	o := &Observer{server: s, waits: Waits{Locked: map[string]int{}}}
	config := s.Config.Copy()
	config.RuntimeParams["application_name"] = "phantom advice"
	starting, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	if conn, err := sqladdress.Connect(starting, config); err == nil {
		if o.conn = conn; !s.IsPostgreSQL {
			o.trips = trace.ReadRoundTrips(starting, conn)
		}
	}
	o.nodes = observeNodes(starting, s.Metrics)
	o.begin, o.cpu, o.machine = time.Now(), processCPU(), machineload.Read()
	sampling, stop := context.WithCancel(ctx)
	o.stop = stop
	o.sampling.Go(func() { o.sampleUntilDone(ctx, sampling) })
	return o
}

func processCPU() time.Duration {
	user, system, _ := measure.CPU()
	return user + system
}

// sampleUntilDone takes samples at random times, so that they do not keep step with a periodic load, until sampling ends. Only
// ctx cancels a query, because that closes the connection.
func (o *Observer) sampleUntilDone(ctx, sampling context.Context) {
	random := rand.New(rand.NewPCG(1, 1))
	for n := 0; pace.Sleep(sampling, time.Duration((0.5+random.Float64())*float64(1+n/samplesPerStep)*float64(sampleInterval))); n++ {
		asking, cancel := context.WithTimeout(ctx, queryTimeout)
		o.sampleSessions(asking)
		if n%3 == 0 { // a page of metrics costs more than the query
			for _, node := range o.nodes {
				node.sample(asking)
			}
		}
		cancel()
	}
}

const (
	sessionsQuery = `select state, wait_event_type, wait_event, query from pg_stat_activity
		where application_name = $1 and datname = current_database() and backend_type = 'client backend' and state <> 'idle'`
	blockerQuery = `select b.pid, b.application_name, b.query from pg_stat_activity w, pg_stat_activity b
		where w.application_name = $1 and w.wait_event_type = 'Lock' and b.application_name <> $1 and b.pid = any (pg_blocking_pids(w.pid)) limit 1`
)

// sampleSessions counts what the sessions of the load do now.
func (o *Observer) sampleSessions(ctx context.Context) {
	if o.conn == nil {
		return
	}
	w, name := &o.waits, []byte(o.server.Config.RuntimeParams["application_name"])
	rows, err := sqlrows.Query(ctx, o.conn, sessionsQuery, name)
	if err != nil {
		return
	}
	locked := w.RowLocks + w.OtherLocks
	for _, r := range rows {
		w.count(r[0], r[1], r[2], r[3])
	}
	if w.Samples++; w.RowLocks+w.OtherLocks == locked || w.Blocker != "" || w.Samples%4 != 1 { // pg_blocking_pids locks the lock table
		return
	}
	if rows, _ := sqlrows.Query(ctx, o.conn, blockerQuery, name); len(rows) > 0 {
		short := func(text string) string { return statementtimes.Key{Text: text}.Short(shownCharacters) }
		w.Blocker = fmt.Sprintf("session %s (%s) held the lock, last in: %s", rows[0][0], short(rows[0][1]), short(sqllex.WithoutValues(rows[0][2])))
	}
}

// count adds a row of pg_stat_activity.
func (w *Waits) count(state, class, event, query string) {
	switch {
	case state != "active" || class == "Client":
		w.Idle++
	case class == "":
		w.Running++
	case class == "Lock":
		w.Locked[statementtimes.Normalize(query)]++
		if event == "transactionid" || event == "tuple" {
			w.RowLocks++
		} else {
			w.OtherLocks++
		}
	case slices.Contains([]string{"walsync", "walwrite", "syncrep"}, strings.ToLower(event)): // PostgreSQL 17 writes Wal
		w.Syncs++
	case event == "DataFileRead" || strings.EqualFold(event, "BufferIO"):
		w.Reads++
	default:
		w.Other++
	}
}

// Finish ends the sampling, asks for the plans of the slowest statements unless ctx has ended, and returns all evidence.
func (o *Observer) Finish(ctx context.Context, load Load) *Evidence {
	elapsed := time.Since(o.begin)
	e := &Evidence{Load: load, CPUs: runtime.GOMAXPROCS(0), GeneratorCPUs: float64(processCPU()-o.cpu) / float64(max(elapsed, 1))}
	if sqladdress.IsLocal(o.server.Config) {
		e.OthersShare, _ = machineload.Read().OthersSince(o.machine)
	}
	for _, g := range load.Generators {
		if busy := float64(g.CPU) / float64(max(elapsed, 1)); g.IsLocal && e.OthersShare > 0 {
			e.GeneratorCPUs, e.OthersShare = e.GeneratorCPUs+busy, max(e.OthersShare-busy/float64(e.CPUs), math.SmallestNonzeroFloat64)
		}
	}
	o.stop()
	o.sampling.Wait()
	e.Waits, e.RoundTrips = o.waits, map[statementtimes.Key]float64{}
	ctx, cancel := context.WithTimeout(ctx, (maxPlans+1)*queryTimeout)
	defer cancel()
	for _, node := range o.nodes {
		if n, ok := node.finish(ctx); ok {
			e.Nodes = append(e.Nodes, n)
		}
	}
	if o.conn != nil {
		if o.trips != nil {
			now := trace.ReadRoundTrips(ctx, o.conn)
			for _, s := range e.Statements {
				e.RoundTrips[s.Key] = now.Mean(s.Example.SQL, o.trips)
			}
		}
		if e.isWorthExplaining() {
			e.Plans = o.explainSlowest(ctx, e)
		}
		_ = o.conn.Close(ctx)
	}
	return e
}

package bottleneck

import (
	"cmp"
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/google/pprof/profile"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/pace"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/drive/trace"
	"github.com/phantomdb/phantomdb/harness/internal/explain/accounting"
	"github.com/phantomdb/phantomdb/harness/internal/read/statementtimes"
)

// A Server is the target of a load.
type Server struct {
	// Nodes are the addresses of the load's connections. Their application names tell them from other sessions. The first is observed.
	Nodes        []*pgconn.Config
	IsPostgreSQL bool
	// AlwaysProfiles asks for the CPU profile of PhantomDB's nodes even if the load hardly needs CPUs.
	AlwaysProfiles bool
	// ShortLength, if set, is the length of a load that only runs for its account. The profile then fits into it, and no plans are asked for.
	ShortLength time.Duration
}

// An Observer collects the account of a server during a load.
type Observer struct {
	server    Server
	conn      *pgconn.PgConn // nil if the server has refused it
	roundTrip time.Duration  // the least of an empty request
	trips     trace.RoundTrips
	first     *clusterReading // nil unless the server keeps an account
	local     localReading

	stop     context.CancelFunc
	sampling sync.WaitGroup
	waits    Waits            // owned by the sampling goroutine
	profile  *profile.Profile // owned by the profiling goroutine
}

const (
	// sampleInterval is the mean time between two samples of the sessions, each a query of about a millisecond. A long load is sampled
	// less often: the interval grows by this much after every samplesPerStep samples. PhantomDB's samples only tell the kinds of locks
	// apart, and ask all nodes, so it gets fewer.
	sampleInterval, phantomSampleInterval = 50 * time.Millisecond, 300 * time.Millisecond
	samplesPerStep                        = 100
	// queryTimeout bounds each query of the observer.
	queryTimeout = 5 * time.Second
	// pings is the number of empty requests that find the round trip.
	pings = 3
)

// Observe begins to observe a server. The caller must call Finish.
func Observe(ctx context.Context, s Server) *Observer {
	o := &Observer{server: s, waits: Waits{Active: map[Activity]int{}}}
	starting, cancel := context.WithTimeout(ctx, 3*queryTimeout)
	defer cancel()
	if o.conn = o.connect(starting); o.conn != nil {
		o.roundTrip = leastRoundTrip(starting, o.conn)
		if !s.IsPostgreSQL {
			o.trips = trace.ReadRoundTrips(starting, o.conn)
			o.first = readCluster(starting, o.conn)
			if now := readNodes(starting, o.conn); now != nil && o.first != nil { // without the CPU time of that reading
				o.first.nodes = now.nodes
			}
		}
	}
	o.local = readLocal(o.localBackend())
	sampling, stop := context.WithCancel(ctx)
	o.stop = stop
	if o.conn != nil {
		o.sampling.Go(func() { o.sampleUntilDone(ctx, sampling) })
	}
	if o.first != nil {
		o.sampling.Go(func() {
			profiling, cancel := context.WithTimeout(ctx, profileDelay+profileLength+2*queryTimeout)
			defer cancel()
			if pace.Sleep(sampling, cmp.Or(s.ShortLength/8, profileDelay)) {
				o.profile = o.profileNodes(profiling)
			}
		})
	}
	return o
}

// connect returns nil if the server refuses a connection.
func (o *Observer) connect(ctx context.Context) *pgconn.PgConn {
	config := o.server.Nodes[0].Copy()
	config.RuntimeParams["application_name"] = "phantom advice"
	config.OnNotice = noteWarning
	conn, err := sqladdress.Connect(ctx, config)
	if err != nil {
		return nil
	}
	return conn
}

func leastRoundTrip(ctx context.Context, conn *pgconn.PgConn) (least time.Duration) {
	for i := range pings {
		began := time.Now()
		_ = conn.Ping(ctx) // the next query fails too
		if took := time.Since(began); i == 0 || took < least {
			least = took
		}
	}
	return least
}

// localBackend returns the observer's process of a PostgreSQL on this machine, or 0.
func (o *Observer) localBackend() int {
	if o.conn == nil || !o.server.IsPostgreSQL || !sqladdress.IsLocal(o.server.Nodes[0]) {
		return 0
	}
	return int(o.conn.PID())
}

// sampleUntilDone takes samples at random times, so that they do not keep step with a periodic load, until sampling ends. Only
// ctx cancels a query, because that closes the connection.
func (o *Observer) sampleUntilDone(ctx, sampling context.Context) {
	random, interval := rand.New(rand.NewPCG(1, 1)), phantomSampleInterval
	if o.server.IsPostgreSQL {
		interval = sampleInterval
	}
	for n := 0; pace.Sleep(sampling, time.Duration((0.5+random.Float64())*float64(1+n/samplesPerStep)*float64(interval))); n++ {
		asking, cancel := context.WithTimeout(ctx, queryTimeout)
		o.sampleSessions(asking)
		cancel()
	}
}

// Finish ends the sampling, asks for the plans of the slowest statements unless ctx has ended, and returns all evidence.
func (o *Observer) Finish(ctx context.Context, load Load) *Evidence {
	generator, postgreSQL := readLocal(o.localBackend()).since(o.local)
	ctx, cancel := context.WithTimeout(ctx, (maxPlans+3)*queryTimeout)
	defer cancel()
	o.stop()
	var last *clusterReading
	if o.first != nil { // at once, and so by another connection: the nodes' use of CPUs is a mean until now
		if conn := o.connect(ctx); conn != nil {
			last = readCluster(ctx, conn)
			_ = conn.Close(ctx)
		}
	}
	o.sampling.Wait()
	e := &Evidence{Load: load, Waits: o.waits, Profile: o.profile, Generator: generator, RoundTrips: map[statementtimes.Key]float64{}}
	for _, g := range load.Generators {
		if g.IsLocal {
			e.Generator.UsedCPUs += float64(g.CPU) / float64(max(load.Elapsed, 1))
		}
	}
	if o.conn == nil {
		return e
	}
	defer o.conn.Close(ctx)
	a := &accounting.Account{Elapsed: load.Elapsed, Operations: load.Transactions, Generator: &e.Generator, IsPostgreSQL: o.server.IsPostgreSQL}
	if o.localBackend() != 0 {
		a.Nodes = []accounting.Node{postgreSQL}
	}
	if last != nil {
		a.Nodes = last.nodesSince(o.first)
	}
	if (last != nil && e.fillFromNodes(a, last.statementsSince(o.first))) || (o.server.IsPostgreSQL && e.fillFromSamples(a)) {
		e.addClientTime(a, o.roundTrip)
		e.Account = a
	}
	if o.profile != nil {
		if sum := accounting.Summarize(o.profile); sum != nil {
			a.Functions = sum.Top
		}
	}
	if o.trips != nil {
		now := trace.ReadRoundTrips(ctx, o.conn)
		for _, s := range e.Statements {
			e.RoundTrips[s.Key] = now.Mean(s.Example.SQL, o.trips)
		}
	}
	if e.isWorthExplaining() && len(e.Statements) > 0 && o.server.ShortLength == 0 {
		e.Plans = o.explainSlowest(ctx, e)
	}
	return e
}

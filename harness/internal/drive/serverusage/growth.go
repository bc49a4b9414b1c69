package serverusage

import (
	"context"
	"fmt"
	"math"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/google/pprof/profile"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/artifact"
	"github.com/phantomdb/phantomdb/harness/internal/base/nodemetrics"
	"github.com/phantomdb/phantomdb/harness/internal/base/statistics"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/drive/dbserver"
)

// A Growth samples the memory and disk usage of servers during a run.
type Growth struct{ servers []*serverSeries }

// A serverSeries has the samples of one server.
type serverSeries struct {
	name    string
	read    func(context.Context) map[string]float64                         // by column name, without unknown ones
	profile func(ctx context.Context, name string) (*profile.Profile, error) // nil: it serves no profiles
	artifact.Series
	starts    []int   // where a new process begins in the series
	allocated float64 // by the process so far
	samples   []profileSample
}

// The columns of a series. Package drift looks for leaks in the columns with these names. The size of the data may grow.
const (
	memoryColumn     = "rss"
	heapColumn       = "heap-live"
	goroutinesColumn = "goroutines"
	dataColumn       = "data"
	freeColumn       = "disk-free"
)

var growthColumns = []artifact.Column{
	{Name: memoryColumn, Unit: "B"}, {Name: heapColumn, Unit: "B"}, {Name: goroutinesColumn, Unit: "1"}, {Name: dataColumn, Unit: "B"}, {Name: freeColumn, Unit: "B"},
}

// nodeMetrics are the columns by the metrics of a node.
var nodeMetrics = map[string]string{
	"phantomdb_rss_bytes": memoryColumn, "phantomdb_heap_live_bytes": heapColumn, "phantomdb_goroutines": goroutinesColumn,
	"phantomdb_data_bytes": dataColumn, "phantomdb_disk_free_bytes": freeColumn, "phantomdb_allocated_bytes_total": allocatedValue,
}

// allocatedValue is not a column. It only decreases when the process restarts, and so detects restarts.
const allocatedValue = "allocated"

// databaseSeries is the name of the series with the size of a database that has no metrics.
const databaseSeries = "database"

// NewGrowth returns a monitor with a series for each node. Without nodes it has one for pg_database_size, if the database has that
// function.
func NewGrowth(ctx context.Context, nodes []Node, database dbserver.Nodes) *Growth {
	g := &Growth{}
	var login *url.Userinfo
	if len(database) > 0 {
		login = url.UserPassword(database[0].User, database[0].Password)
	}
	for _, n := range nodes {
		s := g.addServer(n.Name, func(ctx context.Context) map[string]float64 { return scrapeSizes(ctx, n.Address()) })
		s.profile = func(ctx context.Context, name string) (*profile.Profile, error) {
			return nodemetrics.Profile(ctx, n.Address(), name, login)
		}
	}
	if len(nodes) == 0 && len(queryDatabaseSize(ctx, database)) > 0 {
		g.addServer(databaseSeries, func(ctx context.Context) map[string]float64 { return queryDatabaseSize(ctx, database) })
	}
	return g
}

// addServer adds an empty series for a server, and returns it. read takes one sample of the server.
func (g *Growth) addServer(name string, read func(context.Context) map[string]float64) *serverSeries {
	s := &serverSeries{name: name, read: read}
	for _, c := range growthColumns {
		c.Kind = artifact.Gauge
		s.Columns = append(s.Columns, c)
	}
	g.servers = append(g.servers, s)
	return s
}

// scrapeSizes reads a node's metrics, and returns those in nodeMetrics by column name.
func scrapeSizes(ctx context.Context, address string) map[string]float64 {
	values := map[string]float64{}
	for name, v := range nodemetrics.Read(ctx, address) {
		if column := nodeMetrics[name]; column != "" {
			values[column] = v
		}
	}
	return values
}

// queryDatabaseSize queries the size of the database, the only metric that is available by SQL.
func queryDatabaseSize(ctx context.Context, database dbserver.Nodes) (values map[string]float64) {
	_ = database.With(ctx, func(conn *pgconn.PgConn) error {
		v, err := strconv.ParseFloat(dbserver.QueryValue(ctx, conn, "select pg_database_size(current_database())"), 64)
		if err == nil {
			values = map[string]float64{dataColumn: v}
		}
		return err
	})
	return values
}

const (
	// growthSamples is the number of samples of a server's size in a run, at least minSampleInterval apart.
	growthSamples     = 500
	minSampleInterval = time.Second
	// sampleTimeout bounds one sample of a server.
	sampleTimeout = 5 * time.Second
)

// SampleUntilDone samples the sizes and the profiles of all servers until ctx ends. length is the expected duration.
func (g *Growth) SampleUntilDone(ctx context.Context, length time.Duration) {
	if len(g.servers) == 0 {
		return
	}
	begin, ticks := time.Now(), time.NewTicker(max(length/growthSamples, minSampleInterval))
	defer ticks.Stop()
	for {
		var reading sync.WaitGroup
		for _, s := range g.servers {
			reading.Go(func() {
				asking, cancel := context.WithTimeout(ctx, sampleTimeout)
				defer cancel()
				at := time.Since(begin)
				s.addValues(at, s.read(asking))
				s.sampleProfiles(asking, at, length/profileSamples)
			})
		}
		reading.Wait()
		select {
		case <-ticks.C:
		case <-ctx.Done():
			return
		}
	}
}

// addValues appends a sample to all columns, and notes if the process has restarted. It ignores an empty sample.
func (s *serverSeries) addValues(at time.Duration, values map[string]float64) {
	if len(values) == 0 {
		return
	}
	if now := values[allocatedValue]; len(s.starts) == 0 || now < s.allocated {
		s.starts = append(s.starts, len(s.Ends))
	}
	s.allocated = values[allocatedValue]
	s.Ends = append(s.Ends, at.Seconds())
	for i := range s.Columns {
		c := &s.Columns[i]
		v, ok := values[c.Name]
		if !ok {
			v = math.NaN()
		}
		c.Values = append(c.Values, v)
	}
}

// last returns the last value of a column, NaN if there is none.
func (s *serverSeries) last(column string) float64 {
	if c, _ := s.Column(column); len(c.Values) > 0 {
		return c.Values[len(c.Values)-1]
	}
	return math.NaN()
}

// A GrowthReport has the final size of a server, its growth, and when a limit is reached.
type GrowthReport struct {
	Server, Summary string
	Findings        []artifact.Observation
}

// Reports returns a report for each server. After an overload they have no findings: a server's queues then grow, with their memory and
// goroutines, and that is no leak.
func (g *Growth) Reports(wasOverloaded bool) (all []GrowthReport) {
	for _, s := range g.servers {
		var facts []string
		for _, x := range []struct{ column, text string }{{memoryColumn, "B of memory"}, {goroutinesColumn, " goroutines"}, {dataColumn, "B of data"}} {
			if v := s.last(x.column); !math.IsNaN(v) {
				facts = append(facts, textfmt.SI(v)+x.text)
			}
		}
		r := GrowthReport{Server: s.name, Summary: strings.Join(facts, ", ") + " at the end" + s.forecast()}
		switch {
		case facts == nil && s.name == databaseSeries: // that has answered before the run, which was then too short for a sample
			continue
		case facts == nil:
			r.Summary = "did not report its size"
		case !wasOverloaded:
			r.Findings = s.findings()
		}
		all = append(all, r)
	}
	return all
}

const day = 24 * 60 * 60

// forecast returns a clause on the daily growth of the data and on when the disk will be full, "" if the run was too
// short.
func (s *serverSeries) forecast() string {
	data, _ := s.Column(dataColumn)
	mean, margin, ok := growthRate(s.Ends, data.Values)
	if !ok {
		return ""
	}
	if mean <= margin {
		return "; the data shows no significant growth"
	}
	text := fmt.Sprintf("; with this load the data grows by %sB per day (%sB to %sB)", textfmt.SI(mean*day), textfmt.SI((mean-margin)*day), textfmt.SI((mean+margin)*day))
	if free := s.last(freeColumn); !math.IsNaN(free) {
		days := func(rate float64) string { return textfmt.Digits(free/rate/day, 3) }
		text += fmt.Sprintf(", and the disk is full in %s days (%s to %s)", days(mean), days(mean+margin), days(mean-margin))
	}
	return text
}

const (
	// growthParts is the number of parts of a run whose growth is compared, to estimate the error of the rate. A linear fit would fail for
	// loads that vary.
	growthParts = 10
	// growthConfidence is the confidence level of a forecast.
	growthConfidence = 0.95
)

// growthRate returns the mean growth of a value per second over the run, with its margin of error. It returns false if the run was too
// short.
func growthRate(at, values []float64) (mean, margin float64, ok bool) {
	last := len(values) - 1
	if last < 3*growthParts || at[last] <= at[0] {
		return 0, 0, false
	}
	var rates []float64
	for i := range growthParts {
		from, to := i*last/growthParts, (i+1)*last/growthParts
		rates = append(rates, (values[to]-values[from])/(at[to]-at[from]))
	}
	mean, margin = (values[last]-values[0])/(at[last]-at[0]), statistics.StudentMean(rates, growthConfidence).HalfWidth()
	return mean, margin, !math.IsNaN(mean + margin)
}

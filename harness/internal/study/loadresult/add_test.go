package loadresult

import (
	"errors"
	"fmt"
	"math/big"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/drive/datacheck"
	"github.com/phantomdb/phantomdb/harness/internal/drive/loadtest"
	"github.com/phantomdb/phantomdb/harness/internal/drive/pgmock"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/internal/read/statementtimes"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// An operation is a transaction of a made-up run.
type operation struct {
	second, kind int // in which it ended
	latency      time.Duration
	err          error
}

func randomOperations(random *rand.Rand, n, seconds int, failing float64) (all []operation) {
	for range n {
		o := operation{random.IntN(seconds), random.IntN(2), time.Duration(random.ExpFloat64() * 5e6), nil}
		if random.Float64() < failing {
			o.err = &pgconn.PgError{Code: []string{"40001", "23505"}[random.IntN(2)]}
		}
		all = append(all, o)
	}
	return all
}

// resultOf returns what a generator with some clients records of operations, if it runs in the seconds from first to last, exclusive.
func resultOf(operations []operation, clients, first, last int) *Result {
	length := time.Duration(last-first) * time.Second
	x := &loadtest.Result{Offered: int64(len(operations)), Scheduled: length, Elapsed: length, Latency: new(measure.Histogram), Lag: new(measure.Histogram)}
	r := &Result{
		Load: Load{Scripts: []string{"order", "read"}, Clients: clients}, Counts: map[string]datacheck.Counts{},
		Measurements: []Measurement{{Load: "100", Begin: time.Unix(int64(first), 0).UTC(), Result: x}},
	}
	for second := range time.Duration(last - first) {
		x.Slices = append(x.Slices, loadtest.Slice{Begin: second * time.Second, End: (second + 1) * time.Second})
	}
	times := statementtimes.Table{KeepsPercentiles: true}
	for kind, script := range r.Load.Scripts {
		pool, n := new(measure.Pool), datacheck.Counts{}
		pool.Watch()
		recorder := pool.Recorder()
		for i := range x.Slices {
			for _, o := range operations {
				if o.second != first+i || o.kind != kind {
					continue
				}
				x.Lag.Record(o.latency / 100)
				times.Add(statementtimes.Key{Script: script}, o.latency, o.err, nil)
				if n.Begun++; o.err != nil {
					recorder.Fail()
					x.Errors.Add(o.err)
					n.Failed, x.Slices[i].Retries, r.Retries = n.Failed+1, x.Slices[i].Retries+1, r.Retries+1
				} else {
					recorder.Record(o.latency)
					n.Acknowledged++
				}
			}
			recorder.Flush()
			c, failed := pool.Interval()
			x.Slices[i].Kinds = append(x.Slices[i].Kinds, loadtest.SliceKind{Capture: c, Failed: failed})
		}
		x.Kinds, r.Counts[script] = append(x.Kinds, loadtest.KindResult{Name: script, Latency: pool.Histogram(), Failed: pool.Failed()}), n
		x.Latency.Merge(x.Kinds[kind].Latency)
	}
	r.Statements = times.Take()
	return r
}

func encoded(t *testing.T, r *Result) string {
	data, err := r.Encode()
	require.NoError(t, err)
	return string(data)
}

// The operations of one run are divided among generators that begin and end at different times. Their sum is that run, also if each has
// come from another process.
func TestPartsAddUpToTheWhole(t *testing.T) {
	const seconds = 5
	random := rand.New(rand.NewPCG(1, 2))
	for range 5 {
		operations, n := randomOperations(random, 400, seconds, 0.1), 1+random.IntN(4)
		parts, spans := make([][]operation, n), make([][2]int, n)
		for i := range spans {
			spans[i] = [2]int{random.IntN(3), 3 + random.IntN(3)}
		}
		spans[random.IntN(n)] = [2]int{0, seconds}
		for _, o := range operations {
			i := random.IntN(n)
			for o.second < spans[i][0] || o.second >= spans[i][1] {
				i = random.IntN(n)
			}
			parts[i] = append(parts[i], o)
		}
		var sum, received Result
		for i := range parts {
			part := resultOf(parts[i], 1, spans[i][0], spans[i][1])
			before := encoded(t, part)
			copied, err := Decode([]byte(before))
			require.NoError(t, errors.Join(err, sum.Add(part)))
			require.NoError(t, received.Add(copied))
			defer func() { require.Equal(t, before, encoded(t, part), "a part has changed") }()
		}
		whole := resultOf(operations, n, 0, seconds)
		require.Equal(t, encoded(t, whole), encoded(t, &sum))
		require.Equal(t, encoded(t, whole), encoded(t, &received))
		a, b := whole.Measurements[0].Result, received.Measurements[0].Result
		require.Equal(t, []any{a.Done(), a.Latency.Mean(), a.Latency.Quantile(0.99)}, []any{b.Done(), b.Latency.Mean(), b.Latency.Quantile(0.99)})
	}
}

// No two generators begin in the same nanosecond.
func TestSlicesAlignDespiteSkew(t *testing.T) {
	operations := randomOperations(rand.New(rand.NewPCG(1, 2)), 100, 3, 0)
	for _, skew := range []time.Duration{-300 * time.Millisecond, time.Microsecond, 300 * time.Millisecond} {
		sum, other := resultOf(operations, 1, 0, 3), resultOf(operations, 1, 0, 3)
		other.Measurements[0].Begin = other.Measurements[0].Begin.Add(skew)
		require.NoError(t, sum.Add(other))
		require.Len(t, sum.Measurements[0].Result.Slices, 3)
		for i, s := range sum.Measurements[0].Result.Slices {
			require.Equal(t, 2*other.Measurements[0].Result.Slices[i].Kinds[0].Count(), s.Kinds[0].Count())
		}
	}
}

func TestResultsThatDoNotFit(t *testing.T) {
	r, other := resultOf(nil, 1, 0, 1), resultOf(nil, 1, 0, 1)
	other.Measurements[0].Phase = "rush"
	require.ErrorContains(t, r.Add(other), "100/s and rush, 100/s")
	other.Load.Scripts = []string{"order"}
	require.ErrorContains(t, r.Add(other), "different loads")
	require.Equal(t, 1, r.Load.Clients)

	text := encoded(t, r)
	for _, broken := range []string{text[:len(text)/2], "{}", strings.Replace(text, `"Histograms":[`, `"Histograms":["",`, 1), strings.Replace(text, `"AAAA`, `"BBBB`, 1)} {
		_, err := Decode([]byte(broken))
		require.ErrorContains(t, err, "the result of a load")
	}
}

// A field that JSON leaves out, or cannot read back, would be lost between processes.
func TestResultIsPlainData(t *testing.T) {
	var walk func(path string, of reflect.Type)
	walk = func(path string, of reflect.Type) {
		switch kind := of.Kind(); {
		case slices.Contains([]string{"measure.Histogram", "measure.Capture", "time.Time", "big.Rat"}, of.String()):
		case kind == reflect.Struct:
			for f := range of.Fields() {
				require.True(t, f.IsExported(), "%s.%s", path, f.Name)
				walk(path+"."+f.Name, f.Type)
			}
		case kind == reflect.Pointer || kind == reflect.Slice || kind == reflect.Map:
			walk(path, of.Elem())
		default:
			require.NotContains(t, []reflect.Kind{reflect.Func, reflect.Chan, reflect.Interface}, kind, path)
		}
	}
	walk("Result", reflect.TypeFor[Result]())
}

// Each generator sees the writes of the other. Only their sum gives a right answer, and it finds a lost write.
func TestChecksRunOverTheSum(t *testing.T) {
	operations := randomOperations(rand.New(rand.NewPCG(1, 2)), 100, 1, 0.1)
	first, sum := resultOf(operations[:40], 1, 0, 1), resultOf(operations[40:], 1, 0, 1)
	require.NoError(t, sum.Add(first))
	written := resultOf(operations, 1, 0, 1).Counts["order"].Acknowledged
	judge := func(r *Result, rows int64) verdict.Limit {
		check, err := datacheck.Parse("order = select count")
		require.NoError(t, err)
		check.Initial = new(big.Rat)
		c := datacheck.Checker{Checks: datacheck.List{check}, Timeout: time.Minute, Evaluated: func(datacheck.Check) {}}
		c.Counts = func(script string) datacheck.Counts { return r.Counts[script] }
		require.NoError(t, c.Nodes.Add(pgmock.ListenAnswering(t, map[string]string{"*": fmt.Sprint(rows)})))
		defer c.Close()
		c.EvaluateFinal(t.Context())
		return check.Judgement().State
	}
	require.Equal(t, []verdict.Limit{verdict.Miss, verdict.Pass, verdict.Miss}, []verdict.Limit{judge(first, written), judge(sum, written), judge(sum, written-1)})
}

package processes

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/command/validate"
	"github.com/phantomdb/phantomdb/harness/internal/drive/loadtest"
	"github.com/phantomdb/phantomdb/harness/internal/study/loadresult"
)

// A target is a database that gets the SQL load: a bed or a deployment.
type target interface {
	// Addresses returns the SQL address of each node.
	Addresses() []string
	// tables describes the tables of the load there.
	tables() shop
	// spreadLeaders runs transactions while the leaders of new tables move.
	spreadLeaders(ctx context.Context, transactions *sqlCase) error
	// meter runs a loop. The figures are those of the clients, and what the target can tell about its resources.
	meter(ctx context.Context, l loop) (*loadtest.Result, figures, error)
	// takeCensus returns what each node holds, or nothing if only SQL reaches the nodes.
	takeCensus(ctx context.Context) ([]census, error)
}

// figures are the values of a result line, by unit.
type figures map[string]float64

// sqlMixes has the mix in shop.load of each benchmark.
var sqlMixes = map[string]string{validate.ProcessTransactions: "transactions", validate.ProcessQueries: "queries", validate.ProcessCrossShard: "cross-shard"}

// measureSQL measures transactions and both mixes of queries, and checks the data.
func (s *session) measureSQL(ctx context.Context, t target) (err error) {
	loops := map[string]loop{}
	for _, function := range slices.Sorted(maps.Keys(sqlMixes)) {
		count := s.Queries
		if function == validate.ProcessTransactions {
			count = s.Transactions
		}
		c, failed := s.connect(ctx, t, sqlMixes[function], s.Clients, count)
		if failed != nil {
			return failed
		}
		defer c.Close()
		loops[s.CaseName(function)] = c.loop(s.sqlLength())
		defer func() {
			wrong := c.check(ctx)
			if _, isKnown := errors.AsType[wrongResult](err); !isKnown { // all mixes check the same sum
				err = errors.Join(err, wrong)
			}
		}()
		if function == validate.ProcessTransactions {
			if err := t.spreadLeaders(ctx, c); err != nil {
				return err
			}
		}
	}
	if s.Soak > 0 {
		return s.soak(ctx, t, loops)
	}
	return s.interleave(ctx, t, loops)
}

// sqlLength returns the length of a sample of measureSQL.
func (s *session) sqlLength() time.Duration {
	if s.Soak > 0 {
		return s.Soak / time.Duration(soakRounds*len(sqlMixes))
	}
	return s.Length
}

// warmUp is the time in which leaders are elected, and caches filled.
const warmUp = 500 * time.Millisecond

// interleave warms some cases up, and measures their samples interleaved, so that a short disturbance cannot reach all of one.
func (s *session) interleave(ctx context.Context, t target, cases map[string]loop) error {
	err := s.warm(ctx, cases)
	for i := 0; err == nil && len(cases) > 0; i++ {
		_, err = s.measureRound(ctx, t, cases, i, max(s.Samples, i+1))
		cases = maps.Clone(cases)
		maps.DeleteFunc(cases, func(name string, _ loop) bool { return !s.needsSample(name, i+1, s.Samples) })
	}
	return err
}

// needsSample reports whether a case that has some samples gets another one. It gets more than planned while it is near a limit.
func (s *session) needsSample(name string, taken, planned int) bool {
	return taken < planned || (taken < validate.MostSamples(planned) && s.IsNearLimit(name, s.text.String()))
}

func (s *session) warm(ctx context.Context, cases map[string]loop) error {
	for _, name := range slices.Sorted(maps.Keys(cases)) {
		s.Progress(name + ", warming up")
		if _, err := cases[name].run(ctx, min(warmUp, 2*cases[name].length)); err != nil {
			return err
		}
	}
	return nil
}

// measureRound writes a sample of each case, and returns their figures by name.
func (s *session) measureRound(ctx context.Context, t target, cases map[string]loop, round, rounds int) (map[string]figures, error) {
	all := map[string]figures{}
	for _, name := range slices.Sorted(maps.Keys(cases)) {
		s.Progress(fmt.Sprintf("%s, sample %d of %d", name, round+1, rounds))
		x, values, err := t.meter(ctx, cases[name])
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		s.noteErrors(name, x)
		s.writeLine(name, x.Done(), values)
		all[name] = values
	}
	return all, nil
}

func hasManyErrors(x *loadtest.Result) bool { return 100*x.Errors.Total() > x.Done() }

// noteErrors describes the errors of the first sample of a case that has many.
func (s *session) noteErrors(name string, x *loadtest.Result) {
	if hasManyErrors(x) && s.results.Errors[name] == "" {
		s.results.Errors[name] = loadresult.DescribeErrors(x.Errors)
	}
}

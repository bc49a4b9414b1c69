package statmix

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"strconv"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
	"github.com/phantomdb/phantomdb/harness/internal/drive/pgbench"
	"github.com/phantomdb/phantomdb/harness/internal/read/statementtimes"
)

// A choice settles what the view does not tell about the values of a statement. The zero value is the most common case.
type choice struct {
	// alternative selects among several indexes, JSON keys or guesses.
	alternative    int
	ignoresIndexes bool
	// growth is the logarithm of a factor for the sizes of ranges, lists and offsets.
	growth float64
	// rowsPerValue prefers values with about so many rows.
	rowsPerValue float64
	// trimmed makes a pattern of a whole value without its last trimmed-1 characters. flipsPattern swaps prefix and infix.
	trimmed      int
	flipsPattern bool
	// sharesPattern looks for one text in several columns, as a search box does.
	sharesPattern bool
	// followsJoins takes the values for joined tables from rows that belong together.
	followsJoins bool
	// isUnlimited says that LIMIT is not reached, isNarrow that a range is smaller than the gaps of a sample, and misses that no row is found.
	isUnlimited, isNarrow, misses bool
	// isOpen puts the bounds outside the values, as in the test that a session has not expired.
	isOpen bool
	// keepsRow writes a row as it is, which satisfies any constraint. removesChildren first deletes the rows that refer to a deleted one.
	keepsRow, removesChildren bool
}

// choicesFor returns the choices in the order of their trials. Those that make no difference for the statement cost no run.
func choicesFor(recorded work) []choice {
	const most, fewest = 1e12, 0.1
	all := []choice{
		{}, {followsJoins: true}, {keepsRow: true}, {keepsRow: true, removesChildren: true}, {isUnlimited: true}, {alternative: 1}, {alternative: 2}, {ignoresIndexes: true},
		{rowsPerValue: max(recorded.rows, fewest)}, {rowsPerValue: most}, {rowsPerValue: fewest}, {rowsPerValue: recorded.buffers}, {rowsPerValue: most, followsJoins: true},
		{isNarrow: true}, {isOpen: true}, {isOpen: true, followsJoins: true}, {flipsPattern: true},
	}
	for n := 1; n <= 3; n++ {
		all = append(all, choice{trimmed: n, isUnlimited: true}, choice{trimmed: n, isUnlimited: true, flipsPattern: true})
		all = append(all, choice{trimmed: n, isUnlimited: true, sharesPattern: true})
	}
	for n := 1; n <= 5; n++ {
		all = append(all, choice{alternative: n, ignoresIndexes: true})
	}
	if recorded.rows < 0.5 {
		all = append(all, choice{misses: true})
	}
	return all
}

// work is the mean of a call.
type work struct{ rows, buffers float64 }

const (
	// Rows may differ by rowsFactor. Buffers may differ by buffersFactor: the copy has no bloat, and its tables may have grown.
	rowsFactor, buffersFactor = 3, 4
	// spareBuffers keep small counts from deciding.
	spareBuffers = 8
	// The view also counts the catalog pages that a new session reads: coldBuffers once, or in each call that runs triggers or functions,
	// since an application may connect for each request.
	coldBuffers = 150

	// A trial has up to trialRuns, and begins none after trialTime. No trial of a statement begins after searchTime.
	trialRuns, trialTime, trialTimeout, searchTime = 12, 100 * time.Millisecond, 30 * time.Second, 10 * time.Second
)

// A deviation has the logarithms of the recorded over the measured work, in units of their tolerances.
type deviation work

func (d deviation) size() float64 { return max(math.Abs(d.rows), math.Abs(d.buffers)) }

// growth returns the logarithm of the factor by which the script should do more.
func (d deviation) growth() float64 {
	if math.Abs(d.rows) > 1 {
		return d.rows * math.Log(rowsFactor)
	}
	return d.buffers * math.Log(buffersFactor)
}

func (s *script) deviationOf(measured work) (d deviation) {
	recorded := s.typical.perCall()
	if !s.isCounted {
		return d
	}
	if firstWord(s.typical.Query) != "call" {
		d.rows = math.Log((recorded.rows+1)/(measured.rows+1)) / math.Log(rowsFactor)
	}
	// A write of no row meets no constraint and no trigger.
	if measured.rows == 0 && (recorded.rows >= 0.5 || (s.mayWrite && recorded.rows > 0)) {
		d.rows++
	}
	if recorded.buffers > 0 {
		cold := coldBuffers / max(s.typical.Calls, 1)
		if s.mayWrite {
			cold = coldBuffers
		}
		warm := min(recorded.buffers, max(recorded.buffers-cold, measured.buffers))
		d.buffers = math.Log((warm+spareBuffers)/(measured.buffers+spareBuffers)) / math.Log(buffersFactor)
	}
	return d
}

// search returns the first script that behaves as recorded, or else the closest with a doubt. If none runs, it returns the first error.
func (b *builder) search(ctx context.Context, f *family) (best *script, err error) {
	const corrections = 3
	recorded, least, tried, began := f.typical.perCall(), math.Inf(1), map[string]bool{}, time.Now()
	for _, c := range choicesFor(recorded) {
		for n := 0; n <= corrections && time.Since(began) < searchTime && ctx.Err() == nil; n++ {
			s, wrong := b.newScript(ctx, f, c)
			if wrong != nil || tried[s.body] {
				err = cmp.Or(err, wrong)
				break
			}
			tried[s.body] = true
			measured, wrong := b.try(ctx, s)
			if wrong != nil {
				err = cmp.Or(err, fmt.Errorf("it fails with sampled values: %w", wrong))
				break
			}
			d := s.deviationOf(measured)
			if d.size() <= 1 {
				return s, nil
			}
			s.doubt = fmt.Sprintf("with sampled values a call has %.1f rows instead of %.1f", measured.rows, recorded.rows)
			if math.Abs(d.rows) <= 1 {
				s.doubt = fmt.Sprintf("with sampled values a call reads %.0f buffers instead of %.0f", measured.buffers, recorded.buffers)
			}
			if d.size() < least {
				best, least = s, d.size()
			}
			c.growth += d.growth()
		}
	}
	if best == nil {
		return nil, cmp.Or(err, ctx.Err())
	}
	return best, nil
}

// newClient returns a client with the variables that a run of a script sets at its start.
func (b *builder) newClient(ctx context.Context, s *script) (*pgbench.Client, error) {
	client := pgbench.NewClients(1, pgbench.Options{Seed: 1})[0]
	client.Connect(b.user)
	for name, sql := range s.start {
		rows, err := b.query(ctx, sql)
		if err != nil {
			return nil, err
		}
		top, _ := strconv.ParseInt(rows[0][0], 10, 64)
		client.SetInteger(name, top)
	}
	return client, nil
}

// try runs a script a few times, rolls it back, and returns the work of the recorded statement. A trace would take ten times as long.
func (b *builder) try(ctx context.Context, s *script) (mean work, err error) {
	parsed, err := pgbench.Parse(File, s.body)
	if err != nil {
		return mean, err
	}
	client, err := b.newClient(ctx, s)
	if err != nil {
		return mean, err
	}
	begin := fmt.Sprintf("begin; set local statement_timeout = %d", trialTimeout.Milliseconds())
	if !b.schema.IsPhantomDB { // the session's counters lack the work of parallel workers
		begin += "; set local max_parallel_workers = 0; set local jit = off"
	}
	defer pgbench.Rollback(ctx, b.user)
	verb, runs := firstWord(s.typical.Query), 0.0
	for began := time.Now(); runs == 0 || (runs < trialRuns && time.Since(began) < trialTime); runs++ {
		var last work
		var refusal error // without the line of a file that does not exist yet
		if err := b.user.Exec(ctx, begin).Close(); err != nil {
			return mean, err
		}
		_, err := client.Walk(ctx, parsed, func(key statementtimes.Key, _ statementtimes.Example, send func() error) error {
			switch firstWord(key.Text) {
			case "begin", "rollback":
			case verb:
				rows := client.Totals().Rows
				last.buffers, refusal = b.countBuffers(ctx, send)
				last.rows = float64(client.Totals().Rows - rows)
			default:
				refusal = send()
			}
			return refusal
		})
		if err := cmp.Or(refusal, err, b.user.Exec(ctx, checkDeferred+" rollback").Close()); err != nil {
			return mean, err
		}
		mean = work{mean.rows + (last.rows-mean.rows)/(runs+1), mean.buffers + (last.buffers-mean.buffers)/(runs+1)}
	}
	return mean, nil
}

// countBuffers returns the accesses to pages of the user's tables and indexes while a statement runs.
func (b *builder) countBuffers(ctx context.Context, send func() error) (float64, error) {
	if b.schema.IsPhantomDB {
		return 0, send()
	}
	const counter = "select sum(pg_stat_get_xact_blocks_fetched(oid)) from pg_catalog.pg_class where oid >= 16384"
	before, err := sqlrows.Query(ctx, b.user, counter)
	if err := cmp.Or(err, send()); err != nil {
		return 0, err
	}
	after, err := sqlrows.Query(ctx, b.user, counter)
	if err != nil {
		return 0, err
	}
	return after[0].Number(0) - before[0].Number(0), nil
}

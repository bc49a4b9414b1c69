package exec

import (
	"context"

	"github.com/phantomdb/phantomdb/query/internal/base/stats"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
)

// A spool keeps the rows of a query for any number of readers. It runs the query as far as one of them has asked.
type spool struct {
	spiller
	layout *layout
	start  func() cursor // of the query
	source cursor        // nil before the first read
	// readsAll says that the first read takes all rows, because the spool outlives the run of the query.
	readsAll bool

	pages []spoolPage // only the last one grows
	ended bool
	err   error // why it has ended; a reader meets it after the rows before
}

// A spoolPage has about a batch of rows, in memory or in the temporary file.
type spoolPage struct {
	store   *columnStore // nil once it is spilled
	spilled *spillStream
}

// fill adds the next rows of the query, or notes its end.
func (s *spool) fill() {
	if s.source == nil {
		s.source = s.start()
	}
	for {
		b, err := s.source()
		if b != nil && err == nil {
			err = s.add(b)
		}
		if err == nil {
			err = s.r.ctx.Err()
		}
		s.ended, s.err = b == nil || err != nil, err
		if s.ended || !s.readsAll {
			return
		}
	}
}

// add appends the rows of a batch. The last page counts like a batch in flight; it is reserved or spilled when the next one begins.
func (s *spool) add(b *batch.Batch) error {
	if len(s.pages) == 0 {
		s.pages = []spoolPage{{store: newColumnStore(s.layout)}}
	}
	last := &s.pages[len(s.pages)-1]
	if full := last.store; full.rows > 0 && (full.rows+b.Len() > batch.Size || full.bytes >= batchBytes) {
		if !s.tryGrowTo(s.used + full.bytes) {
			to := s.newStream(s.layout)
			if err := to.add(&batch.Batch{Rows: full.rows, Columns: full.columns}); err != nil {
				return err
			}
			if err := to.finish(); err != nil {
				return err
			}
			*last = spoolPage{spilled: to}
		}
		s.pages = append(s.pages, spoolPage{store: newColumnStore(s.layout)})
	}
	s.pages[len(s.pages)-1].store.append(b.Columns, b.SelectedRows())
	return nil
}

// read returns a cursor of all rows.
func (s *spool) read() cursor {
	r := &spoolReader{spool: s, vectors: make([]batch.Vector, len(s.layout.ids))}
	for i := range r.vectors {
		r.out.Columns = append(r.out.Columns, &r.vectors[i])
	}
	return r.next
}

// A spoolReader is a position in a spool.
type spoolReader struct {
	*spool
	page, row int
	fromDisk  cursor // of the page; nil unless it is being read from the file
	vectors   []batch.Vector
	out       batch.Batch
}

func (r *spoolReader) next() (*batch.Batch, error) {
	for {
		switch {
		case r.fromDisk != nil:
			b, err := r.fromDisk()
			if err != nil {
				return nil, err
			}
			if b == nil {
				r.page, r.fromDisk = r.page+1, nil
				continue
			}
			skipped := min(r.row, b.Rows) // it has read these while the page was in memory
			r.row -= skipped
			if skipped < b.Rows {
				return r.slice(b.Columns, skipped, b.Rows), nil
			}
		case r.page < len(r.pages) && r.pages[r.page].store == nil:
			r.fromDisk = r.pages[r.page].spilled.read()
		case r.page < len(r.pages) && r.row < r.pages[r.page].store.rows:
			store, from := r.pages[r.page].store, r.row
			r.row = store.rows
			stats.RevisitedRows.Add(int64(store.rows - from))
			return r.slice(store.columns, from, store.rows), nil
		case r.page+1 < len(r.pages):
			r.page, r.row = r.page+1, 0
		case r.ended:
			return nil, r.err
		default:
			r.fill()
		}
	}
}

// slice returns a range of rows without a copy.
func (r *spoolReader) slice(columns []*batch.Vector, from, to int) *batch.Batch {
	for i, v := range columns {
		r.vectors[i] = v.Slice(from, to)
	}
	r.out.Rows = to - from
	return &r.out
}

// Spools keeps the rows that several runs of one statement share: those of its plans for RETURNING and ON CONFLICT, which run for each row, and
// of its WITH queries that change rows. The zero value is ready. It is for one goroutine, and must be closed.
type Spools struct{ home run }

// enter returns the run that holds the spools, for a run with some input.
func (s *Spools) enter(ctx context.Context, in *Input) *run {
	r := &s.home
	if r.input == nil {
		r.budget = newBudget(in)
		r.ownInput = Input{Memory: in.Memory, Disk: in.Disk, budget: &r.budget}
		r.input, r.depth = &r.ownInput, statementDepth
	}
	r.ctx = ctx
	return r
}

// Close frees the rows. s may be nil.
func (s *Spools) Close() {
	if s != nil {
		s.home.release()
		s.home = run{}
	}
}

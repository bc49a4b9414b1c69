package exec

import (
	"encoding/binary"
	"encoding/json"
	"time"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
)

// Counts are what an operator did.
type Counts struct {
	Rows    int64 // rows returned
	Batches int64
	// Time includes the operators below.
	Time time.Duration
	// Columns is how many batches came from a columnar mirror.
	Columns int64 `json:",omitempty"`
	// Skipped is how many groups of rows in a columnar mirror the zone maps excluded.
	Skipped int64 `json:",omitempty"`
	// Spilled is how many bytes were written to disk because memory was short.
	Spilled int64 `json:",omitempty"`
}

func (c *Counts) add(o Counts) {
	c.Rows, c.Batches, c.Time, c.Columns = c.Rows+o.Rows, c.Batches+o.Batches, c.Time+o.Time, c.Columns+o.Columns
	c.Skipped, c.Spilled = c.Skipped+o.Skipped, c.Spilled+o.Spilled
}

// A Report collects what the operators of a run did. Operators of fragments are summed over all
// buckets. It is for one goroutine.
type Report struct {
	programs map[*Program][]Counts
	// Fragments are the runs of fragments, in the order of their answers.
	Fragments []Fragment
}

// A Fragment is the run of a Gather's fragment in one bucket.
type Fragment struct {
	Gather *plan.Gather `json:"-"`
	Bucket int
	// Parts is the number of answers, 0 if the caller ran the fragment itself.
	Parts int
	Bytes int // of the answers
	Time  time.Duration
	Scan  Counts // of all scans in the fragment
	Rows  int64  // rows returned
	// Replicas are the replicas that answered, one for each part.
	Replicas []Replica `json:",omitempty"`
}

// A Replica is the replica that a fragment read.
type Replica struct {
	Node  uint64
	Leads bool // it was the leader, as far as the node knew
}

// A ReplicaSource is a Source that knows which replica it reads.
type ReplicaSource interface {
	Replica() Replica
}

// A fragmentReport is the part of an answer that a Report receives.
type fragmentReport struct {
	Counts  []Counts
	Replica *Replica `json:",omitempty"`
}

// encode returns the counts of the fragment p as JSON, with the replica that it read if rows is a ReplicaSource.
func (r *Report) encode(p *Program, rows Source) ([]byte, error) {
	t := fragmentReport{Counts: r.counts(p)}
	if at, ok := rows.(ReplicaSource); ok {
		where := at.Replica()
		t.Replica = &where
	}
	return json.Marshal(t)
}

// counts returns the counts of a program, by operator.
func (r *Report) counts(p *Program) []Counts {
	if r.programs == nil {
		r.programs = map[*Program][]Counts{}
	}
	if r.programs[p] == nil {
		r.programs[p] = make([]Counts, len(p.rels))
	}
	return r.programs[p]
}

// Of returns the counts of an operator, and false if it did not run.
func (r *Report) Of(rel plan.Rel) (c Counts, ok bool) {
	for p, counts := range r.programs {
		for i, other := range p.rels {
			if other == rel {
				c.add(counts[i])
				ok = ok || counts[i].Batches > 0 || counts[i].Time > 0
			}
		}
	}
	return c, ok
}

// extractFragmentReports removes the reports from a fragment's answers, and adds them to r.
func (r *Report) extractFragmentReports(o *gatherOp, buckets []int, answers [][][]byte) error {
	total := r.counts(o.program)
	for i, list := range answers {
		f := Fragment{Gather: o.Gather, Bucket: buckets[i], Parts: len(list)}
		for j, b := range list {
			f.Bytes += len(b)
			if len(b) == 0 || b[0] != answerRows {
				continue
			}
			if len(b) < 5 {
				return errMalformed
			}
			n := int(binary.BigEndian.Uint32(b[len(b)-4:]))
			if n > len(b)-5 {
				return errMalformed
			}
			rest := len(b) - 4 - n
			var t fragmentReport
			if json.Unmarshal(b[rest:len(b)-4], &t) != nil || len(t.Counts) != len(total) {
				return errMalformed
			}
			if t.Replica != nil {
				f.Replicas = append(f.Replicas, *t.Replica)
			}
			counts := t.Counts
			list[j] = b[:rest]
			for k, c := range counts {
				total[k].add(c)
				if _, ok := o.program.rels[k].(*plan.Scan); ok {
					f.Scan.add(c)
				}
			}
			f.Rows += counts[0].Rows
			f.Time += counts[0].Time
		}
		r.Fragments = append(r.Fragments, f)
	}
	return nil
}

// withCounts wraps an operator so that its rows, batches and time are counted at index at of the report, if there is
// one.
func withCounts(op operator, at int) operator {
	return func(r *run) cursor {
		next := op(r)
		if r.counts == nil {
			return next
		}
		c := &r.counts[at]
		return func() (*batch.Batch, error) {
			began := time.Now()
			b, err := next()
			c.Time += max(time.Since(began), 1) // a coarse clock may not have moved, and 0 means that the operator did not run
			if b != nil {
				c.Rows += int64(b.Len())
				c.Batches++
			}
			return b, err
		}
	}
}

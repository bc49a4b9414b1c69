package sqlgate

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/drive/migration"
	"github.com/phantomdb/phantomdb/harness/internal/drive/schemadiff"
	"github.com/phantomdb/phantomdb/harness/internal/drive/trace"
	"github.com/phantomdb/phantomdb/harness/internal/read/statementtimes"
)

// A hazard is a lock that a migration holds while a step works through a table. It lasts as much longer as the user's tables are
// larger, or the user's server is slower, so its time on the copy says little.
type hazard struct {
	heldLock
	worker migration.Step
	// rows are those that it has read or written of the table worked. isRewrite says that this has a new file.
	worked    trace.Relation
	rows      float64
	isRewrite bool
}

// remedy names the usual way to the same result without it. concurrentlyNeeds follows the advice to build an index so.
func (h hazard) remedy(concurrentlyNeeds string) string {
	switch word := h.worker.FirstWord; {
	case h.mode == rowLocks || h.mode == keyLocks:
		return "may fix it: change the rows in batches, each in its own transaction"
	case h.isRewrite:
		return "may fix it: fill a new column or table in batches, and switch to that"
	case h.worker != h.step:
		return "may fix it: commit between the two statements"
	case word == "refresh":
		return "may fix it: CONCURRENTLY"
	case word == "create" || word == "reindex":
		return "may fix it: CONCURRENTLY, outside of a transaction" + concurrentlyNeeds
	}
	return "may fix it: a NOT VALID constraint that a later transaction validates, or for a key, an index that is built CONCURRENTLY" + concurrentlyNeeds
}

// workByTable notes the writes of a step, and returns its work by the old names of the tables, with their partitions.
func (q *quietRun) workByTable(work []trace.TableWork) (sums []trace.TableWork) {
	for _, w := range work {
		old, isOld := q.relations[w.OID]
		switch {
		case !isOld:
			w.Scans, w.Removed = 0, 0 // only its rows can take time
		case w.Removed > 0:
			q.written[old.table] = schemadiff.Altered
		case w.Written > 0:
			q.written[old.table] = cmp.Or(q.written[old.table], schemadiff.Added)
		}
		if isOld {
			w.Relation = q.root(old.table)
		}
		if w.Read == 0 && q.rows[w.Relation] > 0 { // such as an empty default partition
			w.Scans = 0
		}
		i := slices.IndexFunc(sums, func(sum trace.TableWork) bool { return sum.Relation == w.Relation })
		if i < 0 {
			sums = append(sums, w)
			continue
		}
		sums[i].Add(w.Work, 1)
		sums[i].Scans, sums[i].Removed = sums[i].Scans+w.Scans, sums[i].Removed+w.Removed
	}
	return sums
}

// A span is how much of a table a step would read if that were large. In a small one a search scans too.
type span int

const (
	unknownSpan span = iota // DDL, or the statements of a function
	someRows
	wholeTable
)

// spanOf asks the planner, once for each step.
func (q *quietRun) spanOf(ctx context.Context, conn *pgconn.PgConn, session *quietSession, s migration.Step, work []trace.TableWork) (span, error) {
	q.mu.Lock()
	found, isKnown := q.spans[s]
	q.mu.Unlock()
	if isKnown || len(work) == 0 {
		return found, nil
	}
	p, err := trace.Prepare(ctx, conn, false, statementtimes.Example{SQL: s.Text})
	if p != nil && p.Plan != nil {
		session.counters = nil // the planner reads pages too
		if s.FirstWord != "select" {
			found = someRows
		}
		for n, above := range p.Plan.All() {
			isLimited := slices.ContainsFunc(above, func(parent *trace.Node) bool { return parent.Role == trace.Limits })
			switch {
			case n.Name == "":
			case n.IsSearch || isLimited || bookkeeping.MatchString(n.Name):
				found = max(found, someRows)
			default:
				found = wholeTable
			}
		}
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.spans[s] = found
	return found, err
}

// findHazards notes the locks under which a step has done work that grows with a table: a whole scan of any size, or many rows in all.
func (q *quietRun) findHazards(session *quietSession, s migration.Step, span span, work []trace.TableWork, rewritten map[trace.Relation]bool) {
	isDDL := slices.Contains([]string{"alter", "create", "reindex", "cluster", "refresh"}, s.FirstWord)
	for _, w := range work {
		if bookkeeping.MatchString(w.Name) && q.rows[w.Relation] < manyRows {
			continue
		}
		size, isOld := q.rows[w.Relation]
		scans := (span == wholeTable && isOld) || (span == unknownSpan && w.Scans > 0)
		isWhole := rewritten[w.Relation] || (scans && (isDDL || w.Read >= size/2))
		// Requests meet the locked rows only if these are a large part of their table.
		session.removed[w.Relation] += w.Removed
		removed, removes := session.removed[w.Relation], s.FirstWord == "update" || s.FirstWord == "delete"
		isTarget := removes && schemadiff.ReachOfText(s.Text).Does(schemadiff.Writes, w.Name)
		isNew := !slices.ContainsFunc(q.hazards, func(h hazard) bool { return h.mode == rowLocks && h.table == w.Relation })
		if isNew && removed >= q.rows[w.Relation]/2 && (removed >= manyRows || (isWhole && isTarget)) {
			q.addHazard(hazard{heldLock{w.Relation, rowLocks, s}, s, w.Relation, removed, false})
		}
		earlier, inserted := session.inserted[w.Relation], max(w.Written-w.Removed, 0)
		session.inserted[w.Relation] += inserted
		isBulk := earlier+inserted >= manyRows || (span == wholeTable && inserted >= fewRows)
		if isOld && isBulk && earlier < manyRows {
			q.addHazard(hazard{heldLock{w.Relation, keyLocks, s}, s, w.Relation, earlier + inserted, false})
		}
		for _, l := range session.strongest() {
			rows := max(w.Read, w.Written)
			session.underLock[l] += rows
			if isWhole || rows >= manyRows {
				q.addHazard(hazard{l, s, w.Relation, rows, rewritten[w.Relation]})
			} else if w.Removed > 0 && removed >= size/2 { // batches do not help within one transaction
				q.addHazard(hazard{l, s, w.Relation, removed, false})
			} else if session.underLock[l] >= manyRows && !slices.ContainsFunc(q.hazards, func(h hazard) bool { return h.heldLock == l && h.rows >= fewRows }) {
				q.addHazard(hazard{l, s, w.Relation, session.underLock[l], false})
			}
		}
	}
}

// addHazard keeps the largest one of each lock. Partitions count as their table.
func (q *quietRun) addHazard(h hazard) {
	i := slices.IndexFunc(q.hazards, func(known hazard) bool {
		return known.step == h.step && known.mode == h.mode && q.root(known.table) == q.root(h.table)
	})
	if i < 0 {
		q.hazards = append(q.hazards, h)
	} else if known := q.hazards[i]; h.rows > known.rows || (h.table != known.table && h.table == q.root(h.table)) {
		q.hazards[i] = h
	}
}

// findRewrites runs a step that manages its own transactions. A table or an index that has a new file afterwards was locked meanwhile,
// as by VACUUM FULL. A concurrent build makes another index instead.
func (q *quietRun) findRewrites(ctx context.Context, conn *pgconn.PgConn, s migration.Step, run func() error) error {
	before, err := readRelations(ctx, conn)
	if err != nil {
		return err
	}
	if err := q.observeText(ctx, conn, s, run); err != nil {
		return err
	}
	after, err := readRelations(ctx, conn)
	q.mu.Lock()
	defer q.mu.Unlock()
	isProcedure := s.FirstWord == "do" || s.FirstWord == "call"
	if reach, _ := q.dependencies.Reach(s.Text); isProcedure && reach.Does(schemadiff.Any, "alter") {
		q.unseen = append(q.unseen, s)
	}
	for _, oid := range slices.Sorted(maps.Keys(after)) {
		old, existed := before[oid]
		if size, isOld := q.rows[after[oid].table]; isProcedure && isOld && !existed { // it cannot build an index concurrently
			q.addHazard(hazard{heldLock{after[oid].table, "ShareLock", s}, s, after[oid].table, size, false})
		}
		if !existed || after[oid].file == old.file {
			continue
		}
		if known, ok := q.relations[oid]; ok {
			known.file = after[oid].file
			q.relations[oid], old = known, known
		}
		if _, isOld := q.rows[old.table]; isOld {
			table := q.root(old.table)
			q.addHazard(hazard{heldLock{table, exclusiveLock, s}, s, table, q.rows[table], s.FirstWord != "reindex"})
		}
	}
	return err
}

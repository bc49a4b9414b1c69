package sqlgate

import (
	"context"
	"fmt"
	"regexp"
	"slices"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
	"github.com/phantomdb/phantomdb/harness/internal/drive/schemadiff"
	"github.com/phantomdb/phantomdb/harness/internal/explain/diagnosis"
)

// The author of a migration knows which columns of an unbounded type stay short. So a limit of length needs a verdict only if the table has
// had long values. The rows that exist have passed the limit, so no sampled value can fail.

// longShare of a limit is a length from which a column is one of free text.
const longShare = 0.37

// A foundHazard is that of a new index. isLikely is false if only long values fail, and the table has had none.
type foundHazard struct {
	reason   string
	isLikely bool
}

// findWriteHazards notes the new indexes that may reject a write.
func (g *gate) findWriteHazards(ctx context.Context, before *pgconn.PgConn) {
	g.writeHazards = map[schemadiff.ID]foundHazard{}
	for _, c := range g.changes {
		if c.Kind != schemadiff.Index || c.Action == schemadiff.Dropped || !g.isUsed(c.Table, schemadiff.Inserts|schemadiff.Updates) {
			continue
		}
		old, now, x := g.before.table(c.Table), *g.after.table(c.Table), g.after.index(c.Table, c.Name)
		now.Indexes = old.Indexes
		isKnown := slices.ContainsFunc(old.Indexes, func(known diagnosis.Existing) bool { return known.String() == x.String() })
		h := writeHazardOf(&now, g.source.IsPhantomDB, x.Index)
		if h == nil || isKnown || old.SQL == "" {
			continue
		}
		isLong := func(column diagnosis.Column) bool {
			condition := fmt.Sprintf("octet_length(%s::text) >= %.0f", column.SQL, longShare*float64(h.limitBytes))
			found, _ := sqlrows.Text(ctx, before, fmt.Sprintf("select exists (select from %s where %s)", old.SQL, condition))
			return found != "f" && slices.Contains(old.Columns, column) // also if the role may not read it
		}
		columns := slices.DeleteFunc(slices.Clone(h.longColumns), func(column diagnosis.Column) bool {
			isColumn := regexp.MustCompile(`^` + regexp.QuoteMeta(column.SQL) + `( |$)`).MatchString
			return slices.ContainsFunc(old.Indexes, func(x diagnosis.Existing) bool {
				return x.Method == "" && slices.ContainsFunc(slices.Concat(x.Keys, x.Include), isColumn)
			})
		})
		switch {
		case h.limitBytes == 0:
			g.writeHazards[c.ID] = foundHazard{h.reason, true}
		case len(columns) > 0: // otherwise a B-tree limits them already
			// The long rows of a queue are gone, but the source has counted them. They may have been in any column.
			hadLong := h.limitBytes == maxEntryBytes && g.usage != nil && g.usage.tables[c.Table].hasToasted
			isLikely := slices.ContainsFunc(columns, isLong) || (hadLong && !slices.ContainsFunc(old.Columns, isLong))
			g.writeHazards[c.ID] = foundHazard{h.reason, isLikely}
		}
	}
}

// judgeWriteHazard leaves an index open that may reject a write.
func (g *gate) judgeWriteHazard(j *judgement, c schemadiff.Change) {
	switch h := g.writeHazards[c.ID]; {
	case h.isLikely:
		j.leaveOpen(h.reason)
	case h.reason != "":
		j.warn("%s. So far %s has no such value", h.reason, c.Table.Name)
	}
}

package sqlgate

import (
	"context"
	"fmt"
	"regexp"
	"slices"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
	"github.com/phantomdb/phantomdb/harness/internal/sqlgate/schemadiff"
	"github.com/phantomdb/phantomdb/harness/internal/sqlload/diagnosis"
)

// An entry of a B-tree has at most 2,704 bytes. The rows that exist have passed that limit, so no sampled value can fail.

// longBytes is a length from which a column is one of free text.
const longBytes = 1000

var unboundedType = regexp.MustCompile(`^(text|citext|bytea|jsonb?|xml|tsvector|character varying(\(\d{4,}\))?|.*\[\])$`)

// findLongKeys notes the new B-trees that are the first on a column which may get long values.
func (g *gate) findLongKeys(ctx context.Context, before *pgconn.PgConn) {
	g.longKeys = map[schemadiff.ID]string{}
	for _, c := range g.changes {
		if c.Kind != schemadiff.Index || g.source.IsPhantomDB || !g.isUsed(c.Table, schemadiff.Inserts|schemadiff.Updates) {
			continue
		}
		t := g.before.table(c.Table)
		isLong := func(column diagnosis.Column) bool {
			if !unboundedType.MatchString(column.Type) {
				return false
			}
			found, _ := sqlrows.Text(ctx, before, fmt.Sprintf("select exists (select from %s where octet_length(%s::text) >= %d)", t.SQL, column.SQL, longBytes))
			return found != "f" // also if the role may not read it
		}
		for _, column := range t.Columns {
			stores := func(x diagnosis.Existing) bool {
				return x.Method == "" && slices.ContainsFunc(slices.Concat(x.Keys, x.Include), regexp.MustCompile(`^`+regexp.QuoteMeta(column.SQL)+`( |$)`).MatchString)
			}
			if !unboundedType.MatchString(column.Type) || !stores(g.after.index(c.Table, c.Name)) || slices.ContainsFunc(t.Indexes, stores) {
				continue
			}
			// The long rows of a queue are gone, but the source has counted them. They may have been in any column.
			if isLong(column) || (g.usage != nil && g.usage.tables[c.Table].hasToasted && !slices.ContainsFunc(t.Columns, isLong)) {
				g.longKeys[c.ID] = column.Name
			}
		}
	}
}

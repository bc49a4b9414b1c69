package sqlgate

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
	"github.com/phantomdb/phantomdb/harness/internal/drive/schemadiff"
	"github.com/phantomdb/phantomdb/harness/internal/drive/trace"
	"github.com/phantomdb/phantomdb/harness/internal/explain/diagnosis"
)

// comparedCells bounds the values of a table that are compared. Of a larger table, the hash of the key chooses the same rows on both sides.
const comparedCells = 1_000_000

// A loss is what a migration has removed from a table. A backfill removes nothing: it only fills nulls and new columns.
type loss struct {
	// overwritten has the columns with other values, and emptied those with only nulls.
	overwritten, emptied map[string]bool
	hasDeleted           bool
	isUnknown            bool
}

// findLosses compares the tables whose rows or columns the migration has replaced.
func (g *gate) findLosses(ctx context.Context, before, after *pgconn.PgConn) {
	g.losses = map[trace.Relation]loss{}
	for _, c := range g.changes {
		if c.Kind == schemadiff.Rows && g.demandOf(c).verbs != 0 && g.after.catalog.HasRelation(c.Table) {
			g.losses[c.Table] = g.lossOf(ctx, before, after, g.before.schema.Find(c.Table))
		}
	}
}

func (g *gate) lossOf(ctx context.Context, before, after *pgconn.PgConn, t *diagnosis.Table) loss {
	columns := slices.DeleteFunc(slices.Clone(t.Columns), func(c diagnosis.Column) bool {
		return !g.after.catalog.Has(schemadiff.Column, t.Root().Relation, c.Name)
	})
	key, stride := keyAmong(t, columns), 1+int(g.rows[t.Relation])*len(columns)/comparedCells
	if key == nil && stride > 1 {
		return loss{isUnknown: true}
	}
	query := cellsQuery(t, key, columns, stride)
	oldRows, err1 := sqlrows.Query(ctx, before, query)
	newRows, err2 := sqlrows.Query(ctx, after, query)
	if errors.Join(err1, err2) != nil {
		return loss{isUnknown: true}
	}
	l := loss{overwritten: map[string]bool{}, emptied: map[string]bool{}, hasDeleted: len(newRows) < len(oldRows)}
	remains := map[string]bool{}
	for _, r := range newRows {
		remains[r[0]] = true
	}
	for i, c := range columns {
		// Without a key all rows have the same, and the values of a column are compared as a multiset.
		kept := map[[2]string]int{}
		for _, r := range newRows {
			kept[[2]string{r[0], r[1+i]}]++
		}
		l.emptied[c.Name] = !slices.ContainsFunc(newRows, func(r sqlrows.Row) bool { return r[1+i] != "" })
		for _, r := range oldRows {
			switch cell := [2]string{r[0], r[1+i]}; {
			case !remains[r[0]]:
				l.hasDeleted = true
			case kept[cell] > 0 || r[1+i] == "":
				kept[cell]--
			default:
				l.overwritten[c.Name] = true
			}
		}
	}
	return l
}

// keyAmong returns the first unique key of a table that has only some columns, or nil.
func keyAmong(t *diagnosis.Table, columns []diagnosis.Column) []string {
	keys := [][]string{t.PrimaryKey()}
	for _, x := range t.Indexes {
		if x.IsUnique && x.Where == "" {
			keys = append(keys, x.Keys)
		}
	}
	isMissing := func(sql string) bool {
		return !slices.ContainsFunc(columns, func(c diagnosis.Column) bool { return c.SQL == sql })
	}
	for _, key := range keys {
		if key != nil && !slices.ContainsFunc(key, isMissing) {
			return key
		}
	}
	return nil
}

// cellsQuery returns a query for one in stride rows. It has a hash of the key, and one of each value that is not null.
func cellsQuery(t *diagnosis.Table, key []string, columns []diagnosis.Column, stride int) string {
	list := []string{"md5(concat_ws(' ', " + strings.Join(append([]string{"''"}, key...), ", ") + "))"}
	for _, c := range columns {
		list = append(list, "left(md5("+c.SQL+"::text), 12)")
	}
	return fmt.Sprintf(`select %s from %s where left(%s, 7) collate "C" <= '%07x'`, strings.Join(list, ", "), t.SQL, list[0], 0xfffffff/stride)
}

// conditions matches the part of a statement that selects and orders its rows.
var conditions = regexp.MustCompile(`(?is)\b(from|where)\b.*`)

// judgeLoss leaves a change of rows open if the application uses a value or a row that it has removed.
func (g *gate) judgeLoss(j *judgement, table trace.Relation, met []*statement) {
	l := g.losses[table]
	if l.isUnknown && len(met) > 0 {
		j.leaveOpen("its old and new values could not be compared: that takes the privilege to read it, and a unique key if it is large")
	}
	for _, c := range g.before.schema.Find(table).Columns {
		uses := func(st *statement) bool {
			selecting, _ := g.before.dependencies.Reach(conditions.FindString(st.example.SQL))
			returns := st.isPrepared() && len(st.before.Columns) > 0 && (hasColumn(st.before, c.Name) || st.own.Does(schemadiff.Any, c.Name))
			return selecting.Does(schemadiff.Any, c.Name) || returns
		}
		if !l.overwritten[c.Name] {
			continue
		}
		if i := slices.IndexFunc(met, uses); i >= 0 && l.emptied[c.Name] {
			j.regress("it loses all values of %s, which %s uses", c.Name, met[i].Place)
		} else if i >= 0 {
			j.leaveOpen(fmt.Sprintf("it overwrites values of %s, which %s uses, and no run shows whether the new ones are right", c.Name, met[i].Place))
		}
	}
	for _, r := range g.report.Rows {
		if l.hasDeleted && r.hasFewerRows && slices.ContainsFunc(met, func(st *statement) bool { return st.Place == r.Place }) {
			j.leaveOpen("it deletes rows that " + r.Place + " has found so far, and no run shows whether your application needs them")
			return
		}
	}
}

package random

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/phantomdb/phantomdb/query/value"
)

// A sessionGenerator generates the steps of a session. It tracks how ROLLBACK and ROLLBACK TO restore the schema. It does not know
// which statements fail: those after a failed one in the same transaction block fail on both sides.
type sessionGenerator struct {
	*rand.Rand
	schema            *Schema // as the next step sees it
	list              []step
	schemaBeforeBlock *Schema // as ROLLBACK leaves it, nil outside of a block
	savepoints        []savedSchema
}

// A savedSchema is a savepoint with the schema that ROLLBACK TO leaves.
type savedSchema struct {
	name   string
	schema *Schema
}

// sessionSteps generates the steps of a session on the schema.
func (s *Schema) sessionSteps(r *rand.Rand, steps int) []step {
	w := &sessionGenerator{Rand: r, schema: s}
	for len(w.list) < steps {
		switch n := r.IntN(22); {
		case n < 8:
			g := &generator{Rand: r, schema: w.schema, queriesLeft: 3, typeErrorIn: -1}
			st := g.dml()
			w.list = append(w.list, step{statement: st, schema: w.schema}, step{sql: st.readBack, schema: w.schema})
		case n < 12:
			w.list = append(w.list, step{statement: w.schema.newStatement(r), schema: w.schema})
		case n < 16:
			w.transaction()
		case n == 16 && w.schemaBeforeBlock == nil:
			w.preparedStatement()
		case n == 17 && w.schemaBeforeBlock == nil, n > 17 && w.schemaBeforeBlock != nil:
			next, sql := w.schema.alterTable(r)
			if w.schema = next; sql != "" {
				w.addCommand("%s", sql)
			}
		}
	}
	return w.list
}

// addCommand appends a step with a formatted SQL command.
func (w *sessionGenerator) addCommand(format string, args ...any) {
	w.list = append(w.list, step{sql: fmt.Sprintf(format, args...), schema: w.schema})
}

// transaction appends a step with BEGIN, COMMIT, ROLLBACK, SAVEPOINT, ROLLBACK TO or RELEASE, and tracks its effect on the
// schema.
func (w *sessionGenerator) transaction() {
	name := pick(w.Rand, []string{"a", "b"})
	i := len(w.savepoints) - 1
	for i >= 0 && w.savepoints[i].name != name {
		i--
	}
	switch n := w.IntN(8); {
	case w.schemaBeforeBlock == nil:
		w.schemaBeforeBlock = w.schema
		w.addCommand("begin%s", pick(w.Rand, []string{"", " isolation level read committed", " isolation level repeatable read"}))
	case n < 2:
		if w.addCommand("%s", pick(w.Rand, []string{"commit", "commit", "rollback"})); w.list[len(w.list)-1].sql == "rollback" {
			w.schema = w.schemaBeforeBlock
		}
		w.schemaBeforeBlock, w.savepoints = nil, nil
	case n < 5:
		w.savepoints = append(w.savepoints, savedSchema{name, w.schema})
		w.addCommand("savepoint %s", name)
	case n < 7:
		if w.addCommand("rollback to %s", name); i >= 0 {
			w.schema, w.savepoints = w.savepoints[i].schema, w.savepoints[:i+1]
		}
	default:
		if w.addCommand("release %s", name); i >= 0 {
			w.savepoints = w.savepoints[:i]
		}
	}
}

// preparedStatement generates PREPARE, EXECUTE and DEALLOCATE for a query with an array parameter. It generates
// nothing if the table that it picks has no int4 column.
func (w *sessionGenerator) preparedStatement() {
	name, t := pick(w.Rand, []string{"a", "b"}), &w.schema.tables[w.IntN(len(w.schema.tables))]
	if i := slices.IndexFunc(t.columns, func(c column) bool { return c.kind == value.Int4 }); i >= 0 {
		w.addCommand("prepare %s (int[]) as select count(*) from %s where %s", name, t.name, pick(w.Rand, []string{t.columns[i].name + " = any ($1)", "not (" + t.columns[i].name + " = any ($1))", t.columns[i].name + " <> all ($1)"}))
		w.addCommand("execute %s ('%s')", name, pick(w.Rand, []string{"{}", "{1,2}", "{0,null}"}))
		w.addCommand("deallocate %s", name)
	}
}

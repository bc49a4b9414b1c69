package binder

import (
	"strconv"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/inheritance"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A scope resolves the names in one part of a statement. Each query level has one, linked to that of the query around it.
// A name that resolves in an outer scope makes the subquery correlated.
type scope struct {
	outer   *scope
	sources []*source
	ctes    map[string]*cte
	// shared are those of the scope's own CTEs whose references share their rows.
	shared []*plan.With
	// groups collects aggregates. It is nil where they are not allowed.
	groups *groups
	// series collects set-returning functions. It is nil where they are not allowed.
	series *seriesCollector
	// place is the name of the clause, for errors.
	place string
	// ofTable is true for the scope of a table's constraints, indexes and generated columns.
	ofTable bool
	// formerTypes is true if that table lacks catalog.Table.WholeTypes.
	formerTypes bool
	// correlated is true if a name was resolved in an outer query.
	correlated bool
}

// A source is a table, a subquery or a function in FROM, with its alias.
type source struct {
	name       string
	namespace  string // of a table without an alias, empty for other sources
	columns    []namedColumn
	table      *catalog.Table      // nil for other sources
	family     *inheritance.Family // of that table, or of the table below a view; may be nil
	single     bool                // a function with one column, to which the source's name also refers
	definition *catalog.Table      // of a view, nil for other sources
	returns    *value.Type         // of a function that returns records, nil for other sources
	outerJoin  *nullableSide       // nil unless an outer join adds null rows for the source
	// sides has the source of each merged column of USING, by its name, if the join is stored with ON: see storeUsingAsCondition.
	sides map[string]*source
}

// schemaQualified returns the source name for a reference with a schema, such as other.t.c: both names, separated by a
// NUL.
func schemaQualified(schema, table string) string { return schema + "\x00" + table }

// isNamed reports whether a reference with the given table name means the source. The name may have a schema.
func (s *source) isNamed(name string) bool {
	return s.name == name || s.namespace != "" && schemaQualified(s.namespace, s.name) == name ||
		catalog.IsTemporary(s.namespace) && schemaQualified(catalog.OwnTemporary, s.name) == name
}

// setNamespace notes the schema of a table, by which references can name it if it has no alias.
func (s *source) setNamespace(schema string, a *pgquery.Alias) {
	if s != nil && a == nil {
		s.namespace = schema
	}
}

// A namedColumn is a column with its name.
type namedColumn struct {
	name string
	id   plan.ID
	typ  value.Type
	// hidden is true if no statement can refer to the column.
	hidden bool
	// merged is true if JOIN USING has merged the column with one of the other side. It can only be referred to
	// with its table name. It is part of t.* but not of *.
	merged bool
	from   system.Place
	// system is true if the column is hidden, but a reference by name finds it, such as tableoid.
	system bool
	// isTarget is true for a column of the relation that the statement changes.
	isTarget bool
	// deferred is nil unless each reference computes the column.
	deferred *deferredColumn
}

// isVisible reports whether a reference with the given table name, or with none, can name the column.
func (c *namedColumn) isVisible(source string) bool { return !c.hidden && (source != "" || !c.merged) }

// origin returns the table column that an expression refers to, if it is a plain reference.
func (s *scope) origin(e *plan.Expr) system.Place {
	for ; e.Op == plan.Column && s != nil; s = s.outer {
		for _, src := range s.sources {
			for i := range src.columns {
				if c := &src.columns[i]; c.id == e.ID && c.from.Table != 0 {
					return c.from
				}
			}
		}
	}
	return system.Place{}
}

// A cte is a common table expression.
type cte struct {
	query   *pgquery.SelectStmt
	columns []string
	scope   *scope // in which it is defined
	// rel and out are the bound query, nil if it has run before the statement. nodes and depth measure it with the CTEs that it reads.
	rel          plan.Rel
	out          []namedColumn
	nodes, depth int
	// shared has the rows if the references share them. isPlaced says that there has been a reference.
	shared   *plan.With
	isPlaced bool
	// recursive is the name of a query that refers to itself, and at its location. working is set for that reference.
	recursive string
	at        int32
	working   *recursion
	// definition is the syntax tree of a recursive query, with its SEARCH and CYCLE.
	definition *pgquery.CommonTableExpr
}

// resolveColumn resolves a column by its name, and by its table name if source is not empty. It searches the
// scopes from the inside out, and marks those that it passes as correlated. It records that the statement needs the
// SELECT privilege on the column. at is the position for errors.
//
// The innermost level that has the name wins, and two columns of that name in one level are ambiguous. A qualified name
// stops at the innermost level that has the table, even if that table lacks the column.
func (b *binder) resolveColumn(s *scope, source, name string, at int) (*plan.Expr, error) {
	for level := s; level != nil; level = level.outer {
		var found *namedColumn
		sourceIndex := 0 // the index of its source
		known := source == ""
		if err := refuseAmbiguous(level.sources, source, at); err != nil {
			return nil, err
		}
		for index, from := range level.sources {
			if source != "" && !from.isNamed(source) {
				continue
			}
			known = true
			for i := range from.columns {
				c := &from.columns[i]
				if c.name != name || !c.isVisible(source) && (!c.system || c.merged && source == "") {
					continue
				}
				if found != nil && found.id != c.id {
					return nil, sqlstate.New(sqlstate.AmbiguousColumn, "column reference %q is ambiguous", name).At(at)
				}
				found, sourceIndex = c, index
			}
		}
		switch {
		case found != nil:
			b.names.addColumn(s, level, level.sources[sourceIndex], found)
			for ; s != level; s = s.outer {
				s.correlated = true
			}
			b.requireSelect(found)
			return b.referTo(found, at), nil
		case known && source != "":
			return nil, b.errUnknownColumn(s, source, name, at)
		}
	}
	if source != "" {
		return nil, errNoSource(s, source, at)
	}
	for level := s; level != nil; level = level.outer {
		for _, from := range level.sources {
			if from.name == name && from.single {
				return b.resolveColumn(s, name, from.columns[0].name, at)
			}
		}
	}
	return nil, b.errUnknownColumn(s, "", name, at)
}

// refuseAmbiguous returns an error if a reference can mean tables of several schemas.
func refuseAmbiguous(list []*source, name string, at int) error {
	var found *source
	for _, src := range list {
		if name == "" || !src.isNamed(name) {
			continue
		}
		if found != nil && found.namespace != src.namespace && found.namespace != "" && src.namespace != "" {
			return sqlstate.New(sqlstate.AmbiguousAlias, "table reference %q is ambiguous", name).At(at)
		}
		found = src
	}
	return nil
}

// errUnknownColumn returns the error for a column that does not exist, with a similar name as a hint.
func (b *binder) errUnknownColumn(s *scope, source, name string, at int) error {
	if err := refuseSystemColumn(s, source, name, at); err != nil {
		return err
	}
	quoted := strconv.Quote(name)
	if source != "" {
		quoted = source[strings.IndexByte(source, 0)+1:] + "." + name
	}
	var all []string
	for ; s != nil; s = s.outer {
		for _, from := range s.sources {
			for _, c := range from.columns {
				if c.isVisible(source) && (source == "" || from.isNamed(source)) {
					all = append(all, strings.TrimPrefix(from.name+"."+c.name, "."))
				}
			}
		}
	}
	return sqlstate.New(sqlstate.UndefinedColumn, "column %s does not exist", quoted).SuggestName(name, all).At(at)
}

// errNoSource returns the error for a table name that no scope has.
func errNoSource(s *scope, name string, at int) error {
	name = name[strings.IndexByte(name, 0)+1:]
	var all []string
	for ; s != nil; s = s.outer {
		for _, from := range s.sources {
			if from.name != "" {
				all = append(all, from.name)
			}
		}
	}
	return sqlstate.New(sqlstate.UndefinedTable, "missing FROM-clause entry for table %q", name).SuggestName(name, all).At(at)
}

// tableColumn returns the position of a visible column of a table.
func tableColumn(t *catalog.Table, name string, at int) (int, error) {
	if i := t.Column(name); name != "" && i >= 0 && !t.Columns[i].Hidden {
		return i, nil
	}
	var all []string
	for _, c := range t.Columns {
		if !c.Hidden {
			all = append(all, c.Name)
		}
	}
	return -1, sqlstate.New(sqlstate.UndefinedColumn, "column %q of relation %q does not exist", name, t.Name).SuggestName(name, all).At(at)
}

// relationName returns the qualified name of the relation that a name refers to.
func relationName(schema *catalog.Schema, r *pgquery.RangeVar) string {
	return schema.Lookup(r.GetSchemaname(), r.GetRelname())
}

package binder_test

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"
	pgquery "github.com/pganalyze/pg_query_go/v6"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

func TestMain(m *testing.M) { harness.Main(m) }

// TestScripts runs each file in testdata against a schema in memory, which starts empty. The commands take SQL:
//
//	define  applies DDL, and prints nothing
//	bind    prints the columns, parameters and locks of a query or of DML; applies DDL, and prints what it changes
//	plan    is bind, and also prints the operators
//	error   prints the SQLSTATE, the message and the text at the error's position
//
// An unexpected error or success fails the test, even with -rewrite.
func TestScripts(t *testing.T) {
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		s := &script{
			tables: map[string]*catalog.Table{}, sequences: map[string]*catalog.Sequence{},
			functions: map[string]*catalog.Function{}, types: map[string]*catalog.Type{},
		}
		datadriven.RunTest(t, path, s.run)
	})
}

// A script has the objects that a file has defined so far.
type script struct {
	tables    map[string]*catalog.Table
	sequences map[string]*catalog.Sequence
	functions map[string]*catalog.Function
	types     map[string]*catalog.Type
	lastID    uint32
}

// schema returns a new schema at each call, because a schema caches what it derives from its objects.
func (s *script) schema() *catalog.Schema {
	return &catalog.Schema{
		Version: 1, Tables: maps.Clone(s.tables), Sequences: maps.Clone(s.sequences), Functions: maps.Clone(s.functions), Types: maps.Clone(s.types),
	}
}

func (s *script) run(t *testing.T, d *datadriven.TestData) string {
	require.Contains(t, []string{"define", "bind", "plan", "error"}, d.Cmd, d.Pos)
	list, err := parse.Parse(d.Input)
	require.NoError(t, err, d.Pos)
	var out report
	for i := 0; err == nil && i < len(list); i++ {
		err = s.bind(t, &out, d, list[i].Stmt)
	}
	failure, failed := errors.AsType[*sqlstate.Error](err)
	switch {
	case d.Cmd == "error" && failed:
		return errorText(failure, d.Input)
	case d.Cmd == "error" || err != nil:
		d.Fatalf(t, "%s %s: the error is %v", d.Cmd, d.Input, err)
	case d.Cmd == "define":
		return ""
	}
	return strings.Join(out, "\n")
}

func (s *script) bind(t *testing.T, out *report, d *datadriven.TestData, n *pgquery.Node) (err error) {
	var q *plan.Query
	switch n.Node.(type) {
	case *pgquery.Node_SelectStmt:
		if q, err = binder.Bind(s.schema(), d.Input, n.GetSelectStmt(), nil); err != nil {
			return err
		}
		out.columns("columns", q.Columns[:len(q.Columns)-q.Hidden])
	case *pgquery.Node_InsertStmt, *pgquery.Node_UpdateStmt, *pgquery.Node_DeleteStmt, *pgquery.Node_MergeStmt:
		c, err := binder.BindChange(t.Context(), s.schema(), d.Input, n, nil)
		if err != nil {
			return err
		}
		out.change(c)
		q = c.Rows
	default:
		return s.define(out, d.Input, n)
	}
	out.query(q)
	if d.Cmd == "plan" {
		out.addf("%s", plan.Tree(q.Rel))
	}
	return nil
}

// define binds DDL and keeps its result. It stands in for package ddl, which needs a cluster.
func (s *script) define(out *report, sql string, n *pgquery.Node) error {
	schema := s.schema().WithLocale(value.Locale{})
	s.lastID++
	switch n := n.Node.(type) {
	case *pgquery.Node_CreateStmt:
		t, sequences, err := binder.BindCreateTable(schema, sql, n.CreateStmt)
		if err == nil {
			s.putTable(out, nil, t)
			s.putSequences(out, sequences)
		}
		return err
	case *pgquery.Node_CreateTableAsStmt:
		t, _, err := binder.BindCreateAs(schema, sql, n.CreateTableAsStmt, nil)
		if err == nil {
			s.putTable(out, nil, t)
		}
		return err
	case *pgquery.Node_ViewStmt:
		t, err := binder.BindCreateView(schema, sql, n.ViewStmt)
		if err == nil {
			s.putTable(out, s.tables[t.Name], t)
		}
		return err
	case *pgquery.Node_AlterTableStmt:
		a, err := binder.BindAlter(schema, sql, n.AlterTableStmt)
		if err != nil {
			return err
		}
		return s.alter(out, sql, a)
	case *pgquery.Node_RenameStmt:
		old, t, err := binder.BindRename(schema, sql, n.RenameStmt)
		if err == nil {
			s.putTable(out, old, t)
		}
		return err
	case *pgquery.Node_IndexStmt:
		old, index, err := binder.BindIndex(schema, sql, n.IndexStmt)
		if err == nil {
			t := old.Copy()
			t.AddIndex(index)
			s.putTable(out, old, t)
		}
		return err
	case *pgquery.Node_CreateTrigStmt:
		old, trigger, err := binder.BindTrigger(schema, sql, n.CreateTrigStmt)
		if err == nil {
			t := old.Copy()
			t.Triggers = append(t.Triggers, trigger)
			s.putTable(out, old, t)
		}
		return err
	case *pgquery.Node_CreateSeqStmt:
		c, err := binder.BindCreateSequence(schema, sql, n.CreateSeqStmt)
		if err == nil {
			s.putSequence(out, c)
		}
		return err
	case *pgquery.Node_AlterSeqStmt:
		_, c, err := binder.BindAlterSequence(schema, sql, n.AlterSeqStmt)
		if err == nil {
			s.putSequence(out, c)
		}
		return err
	case *pgquery.Node_CreateFunctionStmt:
		f, err := binder.BindCreateFunction(schema, sql, n.CreateFunctionStmt)
		if err == nil {
			out.addf("function %s", fields(f, "Body", "Type"))
			f.Number = s.lastID
			s.functions[f.Key()] = f
		}
		return err
	case *pgquery.Node_CreateDomainStmt:
		_, name := parse.QualifiedName(n.CreateDomainStmt.Domainname)
		t := &catalog.Type{Number: s.lastID, Name: name}
		return s.putType(out, t, binder.BindCreateDomain(schema, sql, t, n.CreateDomainStmt))
	case *pgquery.Node_AlterDomainStmt:
		t := *schema.FindType(parse.QualifiedName(n.AlterDomainStmt.TypeName))
		t.Domain = new(*t.Domain)
		return s.putType(out, &t, binder.BindAlterDomain(schema, sql, &t, n.AlterDomainStmt))
	case *pgquery.Node_CompositeTypeStmt:
		t := &catalog.Type{Number: s.lastID, Name: n.CompositeTypeStmt.Typevar.Relname}
		return s.putType(out, t, binder.BindCreateComposite(schema, sql, t, n.CompositeTypeStmt))
	}
	return fmt.Errorf("scripts cannot run a %T", n.Node)
}

func (s *script) alter(out *report, sql string, a *binder.Alteration) error {
	s.putSequences(out, a.Sequences)
	if work := fields(a, "Table", "Sequences", "Build", "Gone"); work != "" {
		out.addf("%s", work)
	}
	if a.Rewrites {
		q, err := a.BindRows(s.schema(), sql)
		if err != nil {
			return err
		}
		out.addf("%s", plan.Tree(q.Rel))
	}
	if a.Build.Name != "" {
		out.addf("build %s", fields(a.Build))
	}
	if a.Table != nil {
		s.putTable(out, s.tables[a.Table.Name], a.Table)
	}
	return nil
}

// putTable replaces old, which is nil for a new table.
func (s *script) putTable(out *report, old, t *catalog.Table) {
	if old == nil {
		t.ID = s.lastID
		*out = append(*out, definition(t)...)
	} else {
		delete(s.tables, old.Name)
		out.difference(definition(old), definition(t))
	}
	t.Dependencies = s.schema().DependenciesOf(t)
	s.tables[t.Name] = t
}

func (s *script) putSequences(out *report, list []binder.ColumnSequence) {
	for i := range list {
		s.putSequence(out, &list[i].SequenceChange)
	}
}

func (s *script) putSequence(out *report, c *binder.SequenceChange) {
	out.addf("sequence %s %s", fields(c.Sequence, "ID"), fields(c, "Sequence", "OwnerTable"))
	s.lastID++
	c.ID = s.lastID
	s.sequences[c.Name] = &c.Sequence
}

// putType keeps t unless binding it has failed with err.
func (s *script) putType(out *report, t *catalog.Type, err error) error {
	if err == nil {
		out.addf("type %s", fields(t, "Number", "WholeTypes"))
		s.types[t.QualifiedName()] = t
	}
	return err
}

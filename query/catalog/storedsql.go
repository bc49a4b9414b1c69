package catalog

import (
	"cmp"
	"iter"
	"maps"
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/schema/schemaindex"
	"github.com/phantomdb/phantomdb/query/internal/schema/storedsql"
	"github.com/phantomdb/phantomdb/txn"
)

// Tables, views, domains and functions store SQL. Whatever renames or drops an object finds the references to it through this file, so
// that no kind of definition is left out. Package storedsql describes the references.

// A StoredSQL is a query, an expression or a standard body in a definition. One of Table, Domain and Function is that definition.
type StoredSQL struct {
	Part
	Text     string
	Table    *Table
	Domain   *Type
	Function *Function
}

// A sqlOwner is a definition that can store SQL.
type sqlOwner interface {
	// eachSQL calls visit for each of its texts, also for empty ones. visit may only change those of a copyWithSQL.
	eachSQL(visit func(p Part, sql *string))
}

func (t *Table) eachSQL(visit func(Part, *string)) {
	for i := range t.Columns {
		c := &t.Columns[i]
		visit(Part{DefaultPart, c.Name}, &c.Default)
		visit(Part{GeneratedPart, c.Name}, &c.Generated)
	}
	for i := range t.Checks {
		visit(Part{CheckPart, t.Checks[i].Name}, &t.Checks[i].Condition)
	}
	for i := range t.Indexes {
		x := &t.Indexes[i]
		visit(Part{IndexPart, x.Name}, &x.Condition)
		for j := range x.Expressions {
			visit(Part{IndexPart, x.Name}, &x.Expressions[j].Text)
		}
	}
	for i := range t.Triggers {
		visit(Part{TriggerPart, t.Triggers[i].Name}, &t.Triggers[i].Condition)
	}
	for i := 0; t.IsPartitioned() && i < len(t.Inheritance.Key.Expressions); i++ {
		visit(Part{PartitionKeyPart, t.Name}, &t.Inheritance.Key.Expressions[i].Text)
	}
	for i := range t.Policies() {
		p := &t.Security.Policies[i]
		visit(Part{PolicyPart, p.Name}, &p.Using)
		visit(Part{PolicyPart, p.Name}, &p.Check)
	}
	if t.View != nil {
		visit(Part{ViewPart, t.Name}, &t.View.Query)
	}
}

func (t *Type) eachSQL(visit func(Part, *string)) {
	if d := t.Domain; d != nil {
		visit(Part{DefaultPart, t.Name}, &d.Default)
		for i := range d.Checks {
			visit(Part{CheckPart, d.Checks[i].Name}, &d.Checks[i].Condition)
		}
	}
}

// eachSQL leaves out a quoted body. As in PostgreSQL, each call resolves its names.
func (f *Function) eachSQL(visit func(Part, *string)) {
	for i := range f.Args {
		visit(Part{DefaultPart, f.Args[i].Name}, &f.Args[i].Default)
	}
	for i := range f.Support {
		visit(Part{DefaultPart, f.Support[i].Name}, &f.Support[i].Text)
	}
	if body := f.Options.StandardBody(); body != nil {
		visit(Part{BodyPart, f.Name}, &body.Text)
	}
}

// copyWithSQL returns a table whose SQL can be changed too.
func (t *Table) copyWithSQL() *Table {
	c := t.Copy()
	for i := range c.Indexes {
		c.Indexes[i].Expressions = slices.Clone(c.Indexes[i].Expressions)
	}
	if c.Inheritance != nil {
		c.EditInheritance()
	}
	if c.Security != nil {
		c.EditSecurity()
	}
	if c.View != nil {
		c.View = new(*c.View)
	}
	return c
}

func (f *Function) copyWithSQL() *Function {
	c := *f
	c.Args, c.Support, c.Options = slices.Clone(f.Args), slices.Clone(f.Support), slices.Clone(f.Options)
	return &c
}

// repin changes the pins of a definition in place: see storedsql.Repin.
func repin(d sqlOwner, numbers map[uint32]uint32) {
	d.eachSQL(func(_ Part, sql *string) {
		if text := storedsql.Repin(*sql, numbers); text != *sql { // parts without pins can be shared with other versions
			*sql = text
		}
	})
}

// FindSQL returns the stored SQL whose text passes a test: that of tables and views, of domains and of functions, each in the order
// of creation. It allocates nothing for a definition without such text.
func (s *Schema) FindSQL(test func(sql string) bool) (list []StoredSQL) {
	return s.findSQL(s.AllTables(), test)
}

// SQLMentioning is FindSQL for the SQL that may have a name. It visits only the tables with such SQL.
func (s *Schema) SQLMentioning(name string) []StoredSQL {
	return s.findSQL(s.TablesWith(schemaindex.OfWord(storedsql.WordOf(name))), func(sql string) bool { return storedsql.Mentions(sql, name) })
}

func (s *Schema) findSQL(tables iter.Seq[*Table], test func(sql string) bool) (list []StoredSQL) {
	var owner StoredSQL
	visit := func(p Part, sql *string) {
		if *sql != "" && test(*sql) {
			owner.Part, owner.Text = p, *sql
			list = append(list, owner)
		}
	}
	for t := range tables {
		owner = StoredSQL{Table: t}
		t.eachSQL(visit)
	}
	for _, t := range s.Types {
		owner = StoredSQL{Domain: t}
		t.eachSQL(visit)
	}
	for _, f := range s.Functions {
		owner = StoredSQL{Function: f}
		f.eachSQL(visit)
	}
	slices.SortStableFunc(list, func(a, b StoredSQL) int { return cmp.Compare(a.order(), b.order()) })
	return list
}

func (p *StoredSQL) order() uint64 {
	switch {
	case p.Table != nil:
		return uint64(cmp.Or(p.Table.Number, p.Table.ID))
	case p.Domain != nil:
		return 1<<32 + uint64(p.Domain.Number)
	}
	return 2<<32 + uint64(p.Function.Number)
}

// RewriteSQL replaces the stored SQL whose text passes a test by the result of rewrite, which must mean the same. It stores the
// definitions that change, and the tables that have copies of them.
func (s *Schema) RewriteSQL(tx *txn.Tx, test func(sql string) bool, rewrite func(StoredSQL) string) (next *Schema, err error) {
	return s.ReplaceSQL(tx, s.FindSQL(test), rewrite)
}

// ReplaceSQL is RewriteSQL for some stored SQL of s.
func (s *Schema) ReplaceSQL(tx *txn.Tx, parts []StoredSQL, rewrite func(StoredSQL) string) (next *Schema, err error) {
	tables, domains, functions := map[*Table]*Table{}, map[*Type]*Type{}, map[*Function]*Function{}
	for _, p := range parts {
		text := rewrite(p)
		switch {
		case text == p.Text:
		case p.Table != nil:
			p.replaceIn(copyOnce(tables, p.Table, (*Table).copyWithSQL), text)
		case p.Domain != nil:
			p.replaceIn(copyOnce(domains, p.Domain, (*Type).Copy), text)
		default:
			p.replaceIn(copyOnce(functions, p.Function, (*Function).copyWithSQL), text)
		}
	}
	if next = s; len(domains)+len(functions) > 0 {
		changed := &Dependencies{slices.Collect(maps.Values(domains)), slices.Collect(maps.Values(functions))}
		if next, err = s.putAll(tx, changed); err != nil {
			return nil, err
		}
		for t := range s.AllTables() {
			if slices.ContainsFunc(changed.Types, t.Dependencies.HasType) || slices.ContainsFunc(changed.Functions, t.Dependencies.HasFunction) {
				copyOnce(tables, t, (*Table).Copy)
			}
		}
	}
	for _, old := range slices.SortedStableFunc(maps.Keys(tables), func(a, b *Table) int { return cmp.Compare(a.ID, b.ID) }) {
		if next, err = next.Alter(tx, old, tables[old]); err != nil {
			return nil, err
		}
	}
	return next, nil
}

// copyOnce returns the copy of a definition in copies, which it adds if necessary.
func copyOnce[T any](copies map[*T]*T, original *T, clone func(*T) *T) *T {
	if copies[original] == nil {
		copies[original] = clone(original)
	}
	return copies[original]
}

// replaceIn replaces the text of p in a copy of its definition.
func (p *StoredSQL) replaceIn(d sqlOwner, text string) {
	d.eachSQL(func(part Part, sql *string) {
		if part == p.Part && *sql == p.Text {
			*sql = text
		}
	})
}

// putAll replaces types and functions by versions with the same names.
func (s *Schema) putAll(tx *txn.Tx, changed *Dependencies) (next *Schema, err error) {
	next = s.nextVersion()
	err = next.outdateLeases(tx)
	for i := 0; err == nil && i < len(changed.Types); i++ {
		err = next.putType(tx, changed.Types[i])
	}
	for i := 0; err == nil && i < len(changed.Functions); i++ {
		err = next.putFunction(tx, changed.Functions[i])
	}
	return next, err
}

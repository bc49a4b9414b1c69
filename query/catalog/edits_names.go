package catalog

import (
	"regexp"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/schema/catalogedit"
	"github.com/phantomdb/phantomdb/query/internal/schema/storedsql"
)

// Transactions that change definitions exclude each other by locks on names. A transaction locks exclusively what it creates, changes or
// drops, and shares the lock of what a definition newly refers to. So no other one can take the same name, or drop or change what the new
// definition depends on without seeing that.

// An objectName identifies an object for these locks. The overloads of a function have one.
type objectName struct {
	kind            string
	namespace, name string
}

// The kinds of names. Tables, views, indexes, sequences and types share theirs.
const relationName, functionName, namespaceName, otherName = "r", "f", "n", "o"

func nameOf(kind, qualified string) objectName {
	namespace, name := SplitName(qualified)
	name, _, _ = strings.Cut(name, "\x00") // the signature of a function
	return objectName{kind, namespace, name}
}

// editedObject returns the name of an edit's object, and its key in the Schema's map.
func editedObject(key string) (name objectName, qualified string) {
	for _, prefix := range []string{"table/", tableObjects, sequenceObjects, typeObjects} {
		if qualified, ok := strings.CutPrefix(key, prefix); ok {
			return nameOf(relationName, qualified), QualifiedName(SplitName(qualified))
		}
	}
	if qualified, ok := strings.CutPrefix(key, functionObjects); ok {
		return nameOf(functionName, qualified), qualified
	}
	if namespace, ok := strings.CutPrefix(key, schemaObjects); ok {
		return objectName{namespaceName, namespace, ""}, namespace
	}
	return objectName{otherName, "", key}, ""
}

// NameLocks returns the keys that a transaction must lock for some edits. s has them, and committed is the schema that others see.
func (s *Schema) NameLocks(committed *Schema, edits []catalogedit.Edit) (exclusive, shared []string) {
	add := func(list []string, names []objectName, except []objectName) []string {
		for _, n := range names {
			if !IsTemporary(n.namespace) && !slices.Contains(except, n) {
				list = append(list, s.root.prefix+"name/"+n.kind+n.namespace+"\x00"+n.name)
			}
		}
		return list
	}
	for _, e := range catalogedit.Latest(edits) {
		name, qualified := editedObject(e.Key)
		before, after := committed.indexNames(name, qualified), s.indexNames(name, qualified)
		exclusive = add(add(add(exclusive, []objectName{name}, nil), before, after), after, before)
		shared = add(shared, s.namesUsedBy(name, qualified, committed.Table(qualified)), nil)
	}
	slices.Sort(exclusive)
	slices.Sort(shared)
	exclusive = slices.Compact(exclusive)
	return exclusive, slices.DeleteFunc(slices.Compact(shared), func(key string) bool {
		_, found := slices.BinarySearch(exclusive, key)
		return found
	})
}

// SplitPrivate divides the latest edits of a session into those of its temporary objects that only it needs to see, and the others. There
// are none of the former if the objects are linked with others, because DROP and ALTER of these must then find them, or if the committed
// schema has their namespace.
func (s *Schema) SplitPrivate(committed *Schema, edits []catalogedit.Edit) (private, public []catalogedit.Edit) {
	for _, e := range edits {
		name, qualified := editedObject(e.Key)
		temporary := IsTemporary(name.namespace)
		links := func(used objectName) bool { return IsTemporary(used.namespace) != temporary }
		if temporary && committed.Namespaces[name.namespace] != nil || slices.ContainsFunc(s.namesUsedBy(name, qualified, nil), links) {
			return nil, edits
		}
		if temporary {
			private = append(private, e)
		} else {
			public = append(public, e)
		}
	}
	return private, public
}

// indexNames returns the names that the indexes and the primary key of an object take, if it is a table of s.
func (s *Schema) indexNames(name objectName, qualified string) (list []objectName) {
	t := s.Table(qualified)
	if name.kind != relationName || t == nil {
		return nil
	}
	if t.HasPrimaryKey() {
		list = append(list, objectName{relationName, name.namespace, t.KeyName()})
	}
	for _, x := range t.Indexes {
		list = append(list, objectName{relationName, name.namespace, x.Name})
	}
	return list
}

// namesUsedBy returns the objects that an object of s refers to, with its namespace. It may return more. It returns none if s lacks the
// object. Of a table it leaves out the parts that an earlier definition has too, unless that is nil.
func (s *Schema) namesUsedBy(name objectName, qualified string, earlier *Table) []objectName {
	used := []objectName{{namespaceName, name.namespace, ""}}
	switch t, of, f := s.Table(qualified), s.Types[qualified], s.Functions[qualified]; {
	case name.kind == functionName && f != nil:
		for _, p := range f.Parameters() {
			used = s.appendNamesIn(s.appendNamesIn(used, p.SQL), p.Default)
		}
		for _, c := range f.Support {
			used = s.appendNamesIn(used, c.Text)
		}
		if body := f.Options.StandardBody(); body != nil {
			used = s.appendNamesIn(used, body.Text)
		}
		if f.Result.Definition != "" && !f.Result.Anonymous() { // also the row type of a table
			used = append(used, nameOf(relationName, QualifiedName(f.Result.Definition.Name())))
		}
		for _, t := range s.Types {
			if f.HasType(t) {
				used = append(used, nameOf(relationName, t.QualifiedName()))
			}
		}
	case name.kind != relationName:
		return nil
	case t != nil:
		used = s.appendNamesUsedByTable(used, t, earlier)
	case of != nil:
		used = s.appendNamesUsedByType(used, of)
	case s.Sequence(qualified) == nil:
		return nil
	}
	return used
}

func (s *Schema) appendNamesUsedByTable(used []objectName, t, earlier *Table) []objectName {
	if earlier == nil || earlier.number() != t.number() {
		earlier = new(Table)
	}
	known := map[string]bool{"": true}
	earlier.eachSQL(func(_ Part, sql *string) { known[*sql] = true })
	t.eachSQL(func(_ Part, sql *string) {
		if !known[*sql] {
			used = s.appendNamesIn(used, *sql)
		}
	})
	for _, k := range t.ForeignKeys {
		if !earlier.hasForeignKey(&k) {
			used = append(used, nameOf(relationName, k.References))
		}
	}
	for _, g := range t.Triggers {
		if !slices.ContainsFunc(earlier.Triggers, func(o Trigger) bool { return o.Function == g.Function }) {
			used = append(used, nameOf(functionName, g.Function))
		}
	}
	before := appendDependencies(nil, earlier.Dependencies)
	return append(used, slices.DeleteFunc(appendDependencies(nil, t.Dependencies), func(n objectName) bool { return slices.Contains(before, n) })...)
}

func (s *Schema) appendNamesUsedByType(used []objectName, t *Type) []objectName {
	c := collector{schema: s}
	c.addDefinition(t)
	t.eachSQL(func(_ Part, sql *string) { used = s.appendNamesIn(used, *sql) })
	return appendDependencies(used, &c.Dependencies)
}

func appendDependencies(used []objectName, d *Dependencies) []objectName {
	if d == nil {
		return used
	}
	for _, t := range d.Types {
		used = append(used, nameOf(relationName, t.QualifiedName()))
	}
	for _, f := range d.Functions {
		used = append(used, nameOf(functionName, f.Key()))
	}
	return used
}

// sqlName matches a name in stored SQL with its namespace, also inside a literal such as the argument of nextval.
var sqlName = regexp.MustCompile(`(?:("(?:[^"]|"")+"|[\pL_][\pL\pN_$]*)\.)?("(?:[^"]|"")+"|[\pL_][\pL\pN_$]*)(\(?)`)

// appendNamesIn appends the objects of s whose names occur in stored SQL, where a name without a namespace is in PublicNamespace.
func (s *Schema) appendNamesIn(used []objectName, sql string) []objectName {
	unquote := func(name string) string {
		if strings.HasPrefix(name, `"`) {
			return strings.ReplaceAll(name[1:len(name)-1], `""`, `"`)
		}
		return name
	}
	for _, r := range storedsql.OperatorsIn(sql) {
		used = append(used, objectName{functionName, r.Namespace, r.Name})
	}
	for _, match := range sqlName.FindAllStringSubmatch(storedsql.WithoutPins(sql), -1) {
		qualified := QualifiedName(unquote(match[1]), unquote(match[2]))
		if s.Table(qualified) != nil || s.Sequence(qualified) != nil || s.Types[qualified] != nil {
			used = append(used, nameOf(relationName, qualified))
		}
		if n := nameOf(functionName, qualified); match[3] != "" && len(s.FunctionsNamed(n.namespace, n.name)) > 0 {
			used = append(used, n)
		}
	}
	return used
}

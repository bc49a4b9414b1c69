package catalog

import (
	"maps"
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/schema/storedsql"
	"github.com/phantomdb/phantomdb/txn"
)

// Overloads returns the routines of all namespaces that have a name, in no order. The result must not be changed.
func (s *Schema) Overloads(name string) []*Function {
	if list := s.byName[name]; list != nil {
		return *list
	}
	if s.byName != nil || len(s.Functions) == 0 {
		return nil
	}
	// The caller has filled Functions.
	return slices.DeleteFunc(slices.Collect(maps.Values(s.Functions)), func(f *Function) bool { return f.Name != name })
}

// setFunction adds or replaces a function in memory, or removes it if f is nil.
func (s *Schema) setFunction(key string, f *Function) {
	name, old := nameOf(functionName, key).name, s.Functions[key]
	list := slices.DeleteFunc(slices.Clone(s.Overloads(name)), func(o *Function) bool { return o == old })
	if f != nil {
		list = append(list, f)
	}
	if len(list) == 0 {
		setInCopy(&s.overloads, &s.byName, name, nil)
	} else {
		setInCopy(&s.overloads, &s.byName, name, &list)
	}
	setInCopy(&s.functions, &s.Functions, key, f)
}

// RenameFunction gives a routine another name or namespace, also in triggers and in the stored SQL that is pinned to it.
func (s *Schema) RenameFunction(tx *txn.Tx, old *Function, namespace, name string) (next *Schema, err error) {
	f := *old
	f.Namespace, f.Name = storedNamespace(namespace), name
	if next, err = s.DropFunction(tx, old); err == nil {
		err = next.putFunction(tx, &f)
	}
	if err == nil {
		next, err = next.ReplaceSQL(tx, next.SQLMentioning(old.Name), func(p StoredSQL) string { return storedsql.RenamePinned(p.Text, f.Number, namespace, name) })
	}
	key := old.Key()
	calls := func(g Trigger) bool { return g.Function == key }
	for _, t := range s.TablesByName(func(t *Table) bool { return t.Dependencies.HasFunction(old) || slices.ContainsFunc(t.Triggers, calls) }) {
		if err != nil {
			break
		}
		t = next.Table(t.QualifiedName())
		c := t.Copy()
		for i, g := range c.Triggers {
			if calls(g) {
				c.Triggers[i].Function = f.Key()
			}
		}
		next, err = next.Alter(tx, t, c)
	}
	return next, err
}

package catalog

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/base/routine"
	"github.com/phantomdb/phantomdb/query/internal/types/extension"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// An Extension is what CREATE EXTENSION makes. Its members are the types and functions that name it. It is immutable.
type Extension struct {
	// Number identifies the extension within its database.
	Number          uint32
	Name, Namespace string
	Access          *Access `json:",omitempty"`
	Comment         string  `json:",omitempty"`
}

const extensionObjects = objectKeys + "extension/"

func parseExtension(r *txn.Row) (*Extension, error) {
	e := new(Extension)
	if err := json.Unmarshal(r.Value, e); err != nil {
		return nil, fmt.Errorf("catalog: extension at %q: %w", r.Key, err)
	}
	return e, nil
}

func (s *Schema) addExtension(e *Extension) { setInCopy(&s.extensions, &s.Extensions, e.Name, e) }

// AllExtensions returns the extensions in the order of their creation.
func (s *Schema) AllExtensions() []*Extension {
	return slices.SortedStableFunc(maps.Values(s.Extensions), func(a, b *Extension) int { return cmp.Compare(a.Number, b.Number) })
}

// AlterExtension replaces the definition of an extension, but not of its members.
func (s *Schema) AlterExtension(tx *txn.Tx, e Extension) (next *Schema, err error) {
	b, err := json.Marshal(&e)
	if err != nil {
		return nil, err
	}
	next = s.nextVersion()
	next.addExtension(&e)
	return next, errors.Join(next.outdateLeases(tx), next.putDefinition(tx, next.root.prefix+extensionObjects+e.Name, b), next.saveVersion(tx))
}

// DropExtension drops an extension whose members are gone.
func (s *Schema) DropExtension(tx *txn.Tx, e *Extension) (next *Schema, err error) {
	next = s.nextVersion()
	setInCopy(&next.extensions, &next.Extensions, e.Name, nil)
	return next, errors.Join(next.outdateLeases(tx), next.deleteDefinition(tx, next.root.prefix+extensionObjects+e.Name), next.saveVersion(tx))
}

// CreateExtension creates an extension with its members, which belong to the first role.
func (s *Schema) CreateExtension(tx *txn.Tx, e Extension) (next *Schema, err error) {
	available := extension.Find(e.Name)
	if available == nil {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "extension %q is not available", e.Name)
	}
	next = s
	for k := range value.Kinds() {
		t := Type{Name: k.Info().Name, Namespace: storedNamespace(e.Namespace), Kind: k}
		if t.Extension() != e.Name {
			continue
		}
		if s.Types[t.QualifiedName()] != nil || s.Table(t.QualifiedName()) != nil {
			return nil, sqlstate.New(sqlstate.DuplicateObject, "type %q already exists", t.Name)
		}
		if next, err = next.CreateType(tx, t); err != nil {
			return nil, err
		}
	}
	next = next.nextVersion()
	for i := range available.Members {
		for _, f := range next.routinesOf(&e, &available.Members[i]) {
			if s.Functions[f.Key()] != nil {
				return nil, sqlstate.New(sqlstate.DuplicateFunction, "%s %q already exists with same argument types", f.Kind(), f.Name)
			}
			if f.Number, err = next.newNumber(); err == nil {
				err = next.putFunction(tx, &f)
			}
			if err != nil {
				return nil, err
			}
		}
	}
	if e.Number, err = next.newNumber(); err != nil {
		return nil, err
	}
	e.Comment = available.Comment
	return next.AlterExtension(tx, e)
}

// routinesOf returns the function, the operators and the cast that a member stands for. s has the types of the extension.
func (s *Schema) routinesOf(e *Extension, m *extension.Member) []Function {
	if m.IsHidden {
		return nil
	}
	resultName, isSet := m.Result()
	result := s.memberParameter(e, extension.Parameter{Type: resultName})
	f := Function{
		Name: m.Name(), Namespace: storedNamespace(e.Namespace), Extension: e.Name, Language: "c", Body: m.Signature,
		Result: result.Type, Set: isSet, Strict: !m.Nulls, Volatility: cmp.Or(m.Volatility, "immutable"), WholeTypes: true,
	}
	if result.IsPolymorphic() || result.Type.Anonymous() {
		f.Returns, f.Result = resultName, value.Type{Kind: value.Text}
	}
	if m.IsAggregate {
		f.Form = routine.Aggregate
	}
	for _, p := range m.Parameters() {
		if p.IsOutput {
			f.Outputs = append(f.Outputs, s.memberParameter(e, p))
			f.Modes = strings.Repeat(string(In), len(f.Args)) + strings.Repeat(string(Out), len(f.Outputs))
		} else {
			f.Args = append(f.Args, s.memberParameter(e, p))
		}
	}
	list := []Function{f}
	for symbol := range strings.FieldsSeq(m.Operators) {
		f.Name, f.Form = symbol, routine.Operator
		list = append(list, f)
	}
	if m.IsCast {
		f.Namespace, f.Name, f.Form = systemCatalog, routine.CastName, routine.Cast
		f.Args = []Argument{f.Args[0], result}
		f.Options = routine.Clauses{{Name: routine.Context, Text: routine.Explicit}}
		list = append(list, f)
	}
	return list
}

func (s *Schema) memberParameter(e *Extension, p extension.Parameter) Argument {
	a := Argument{Name: p.Name, Type: extension.TypeOf(p.Type), SQL: p.Type}
	if info := cmp.Or(a.Type.Element, a.Type.Kind).Info(); info.Extension != "" {
		t := s.Types[QualifiedName(e.Namespace, info.Name)]
		a.Type.OID, a.Type.Definition = t.OID(), t.ValueType().Definition
		a.SQL = t.SQL() + strings.TrimPrefix(p.Type, info.Name)
	} else if !a.IsPolymorphic() && a.Type.OID == 0 {
		a.SQL = a.Type.String()
	}
	return a
}

// restoreExtensions creates the extensions of a restored table's dependencies, unless the database has them.
func (s *Schema) restoreExtensions(tx *txn.Tx, d *Dependencies) (_ *Schema, err error) {
	var needed []Extension
	for _, t := range d.Types {
		needed = append(needed, Extension{Name: t.Extension(), Namespace: t.SchemaName()})
	}
	for _, f := range d.Functions {
		if f.Form != routine.Cast {
			needed = append(needed, Extension{Name: f.Extension, Namespace: f.SchemaName()})
		}
	}
	return s.ensureExtensions(tx, needed)
}

func (s *Schema) ensureExtensions(tx *txn.Tx, needed []Extension) (_ *Schema, err error) {
	for _, e := range needed {
		switch present := s.Extensions[e.Name]; {
		case e.Name == "":
		case present == nil:
			if err = s.requireNamespace(e.Namespace); err == nil {
				s, err = s.CreateExtension(tx, e)
			}
		case present.Namespace != e.Namespace:
			err = errOtherDefinition("the schema of extension " + e.Name)
		}
		if err != nil {
			return nil, err
		}
	}
	return s, nil
}

// restoreClassExtensions is restoreExtensions for the operator classes of a table of backup, which are not among its dependencies.
func (s *Schema) restoreClassExtensions(ctx context.Context, tx *txn.Tx, backup *Schema, t *Table) (*Schema, error) {
	var needed []Extension
	for _, e := range backup.AllExtensions() {
		if s.Extensions[e.Name] == nil && slices.ContainsFunc(t.Indexes, func(x Index) bool { return x.NeedsExtension(e.Name) }) {
			needed = append(needed, Extension{Name: e.Name, Namespace: e.Namespace})
		}
	}
	s, err := s.Reserve(ctx, tx, len(needed))
	if err != nil {
		return nil, err
	}
	return s.ensureExtensions(tx, needed)
}

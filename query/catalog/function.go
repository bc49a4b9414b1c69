package catalog

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/base/routine"
	"github.com/phantomdb/phantomdb/query/internal/schema/storedsql"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// A Function is a routine: a function, a procedure, an operator, an aggregate or a cast. It is immutable.
type Function struct {
	// Number identifies the function within its database.
	Number uint32
	Name   string
	// Namespace is the namespace of the function, empty for PublicNamespace.
	Namespace string `json:",omitempty"`
	// Args are the parameters for input, and Outputs those for output. One that is INOUT is in both. Modes has the ParameterMode
	// of each parameter, in order. It is empty if all are IN.
	Args    []Argument `json:",omitempty"`
	Outputs []Argument `json:",omitempty"`
	Modes   string     `json:",omitempty"`
	// Result is the type of the result, unless Returns names a pseudo-type: one of the constants below, or a polymorphic type. The
	// row type of a table, also in a parameter, has the columns that the table had when the function was created.
	Result  value.Type
	Returns string `json:",omitempty"`
	// Set says that it returns any number of rows, and Procedure that only CALL runs it.
	Set       bool `json:",omitempty"`
	Procedure bool `json:",omitempty"`
	// Language is the language of Body: sql or plpgsql. A body with RETURN or BEGIN ATOMIC is stored SQL in Options. Body then has its
	// statements without pins, which is all that 0.5.0 has stored.
	Language, Body string
	// Strict says that the function is not called if an argument is null, and returns null.
	Strict bool `json:",omitempty"`
	// Volatility is immutable, stable or volatile, as it was declared.
	Volatility string
	Access     *Access `json:",omitempty"`
	Comment    string  `json:",omitempty"`
	// SecurityDefiner says that it runs as its owner, and Settings are its SET clauses in order.
	SecurityDefiner bool              `json:",omitempty"`
	Settings        []FunctionSetting `json:",omitempty"`
	// Enforced says that the grants in Access count. 0.2.0 stored those of ALTER DEFAULT PRIVILEGES but ignored them, and did not store
	// a later GRANT. Enforcing them would lock the grantees out.
	Enforced bool `json:",omitempty"`
	// WholeTypes says that it was first created in format 4 or later. Otherwise a text in its signature may have been declared as bpchar.
	WholeTypes bool `json:",omitempty" wire:"optional"`

	// Extension has created it. Its language is then c, and its body the signature of the extension's member.
	Extension string `json:",omitempty"`
	// Form is empty for a function and for a procedure. The other forms have no body. Their Support has the calls that they are made of,
	// as stored SQL of $1, $2 and so on, and their Options have the other clauses.
	Form             routine.Form    `json:",omitempty"`
	Support, Options routine.Clauses `json:",omitempty"`
	// States has the types of an aggregate's STYPE and MSTYPE.
	States []Argument `json:",omitempty"`
}

// A FunctionSetting is a SET clause of a function.
type FunctionSetting struct {
	Name  string // as SHOW writes it
	Value string
}

// Key returns the name of the setting in lower case.
func (s FunctionSetting) Key() string { return strings.ToLower(s.Name) }

// ownPath returns the schemas of the function's SET search_path. ok is false if it has none.
func (f *Function) ownPath() (names []string, ok bool) {
	if i := slices.IndexFunc(f.Settings, func(s FunctionSetting) bool { return s.Name == "search_path" }); i >= 0 {
		return SplitNames(f.Settings[i].Value)
	}
	return nil, false
}

// SetsOnlyPath reports whether the function has no SET clause, or only one of a search path that is the same for all roles.
func (f *Function) SetsOnlyPath() bool {
	names, ok := f.ownPath()
	return len(f.Settings) == 0 || len(f.Settings) == 1 && ok && !slices.Contains(names, "$user")
}

// The pseudo-types of results, besides the polymorphic ones.
const (
	ReturnsTrigger = "trigger"
	ReturnsVoid    = "void"
	ReturnsRecord  = "record"
)

// SchemaName returns the namespace of the function.
func (f *Function) SchemaName() string {
	if f.Namespace == "" {
		return PublicNamespace
	}
	return f.Namespace
}

// Kind returns "function", "procedure" or the Form.
func (f *Function) Kind() string {
	if f.Procedure {
		return "procedure"
	}
	return cmp.Or(string(f.Form), "function")
}

// Signature returns the types of the arguments as SQL.
func (f *Function) Signature() string {
	list := make([]string, len(f.Args))
	for i, a := range f.Args {
		list[i] = a.SQL
	}
	return strings.Join(list, ", ")
}

// Key returns the function's key in Schema.Functions: its schema, name and argument types.
func (f *Function) Key() string { return f.SchemaName() + "\x00" + f.Name + "\x00" + f.Signature() }

// HasType reports whether an argument or the result has the given type, is an array of it, or has a field of it.
func (f *Function) HasType(t *Type) bool {
	has := func(v value.Type) bool { return t.IsTypeOf(v) || t.IsFieldOf(v) || v.Domain == t.OID() }
	return has(f.Result) || slices.ContainsFunc(f.Parameters(), func(a Parameter) bool { return has(a.Type) }) ||
		slices.ContainsFunc(f.States, func(a Argument) bool { return has(a.Type) })
}

// HasDomain reports whether a parameter or the result has a domain as its type.
func (f *Function) HasDomain() bool {
	has := func(a Argument) bool { return a.Type.Domain != 0 }
	return f.Result.Domain != 0 || slices.ContainsFunc(f.Args, has) || slices.ContainsFunc(f.Outputs, has)
}

// ComputesAs reports whether a function has the same definition as another one with its key.
func (f *Function) ComputesAs(o *Function) bool {
	return f.Language == o.Language && f.Body == o.Body && f.Strict == o.Strict && f.Volatility == o.Volatility &&
		slices.EqualFunc(f.Support, o.Support, func(a, b routine.Clause) bool { return storedsql.WithoutPins(a.Text) == storedsql.WithoutPins(b.Text) }) &&
		slices.EqualFunc(f.Args, o.Args, func(a, b Argument) bool {
			return a.Name == b.Name && storedsql.WithoutPins(a.Default) == storedsql.WithoutPins(b.Default)
		})
}

// MaySetConfig reports whether a function, or one that it may call, calls set_config. PostgreSQL lets a stable function do that. It
// judges by the words of the bodies, and so errs towards true.
func (s *Schema) MaySetConfig(f *Function) bool {
	reached := []*Function{f}
	for i := 0; i < len(reached); i++ {
		for word := range storedsql.Words(reached[i].Body) {
			if strings.EqualFold(word, function.SetConfig) {
				return true
			}
			for _, callee := range slices.Concat(s.Overloads(word), s.Overloads(strings.ToLower(word))) {
				if !slices.Contains(reached, callee) {
					reached = append(reached, callee)
				}
			}
		}
	}
	return false
}

// ResolvesAlike reports whether the names in the bodies of two versions of a function, under their own InlinePath, can mean the same
// types and functions.
func (s *Schema) ResolvesAlike(old, f *Function) bool {
	var found [2]Dependencies
	for i, of := range []*Function{old, f} {
		c := collector{schema: s}
		c.addFunction(of)
		found[i] = Dependencies{c.Types, slices.DeleteFunc(c.Functions, func(o *Function) bool { return o.Key() == f.Key() })}
	}
	return slices.Equal(found[0].Types, found[1].Types) && slices.Equal(found[0].Functions, found[1].Functions)
}

// InlinePath returns the search path of the function's body where a constraint, an index or a generated column calls it. Their results
// must not depend on the session.
func (f *Function) InlinePath() []string {
	if names, ok := f.ownPath(); ok {
		if !slices.Contains(names, systemCatalog) {
			names = slices.Insert(names, 0, systemCatalog)
		}
		return slices.DeleteFunc(names, func(n string) bool { return n == "" || n == OwnTemporary })
	}
	return slices.Compact([]string{systemCatalog, f.SchemaName(), PublicNamespace})
}

const functionObjects = objectKeys + "function/"

// parseFunction decodes a function's definition from the JSON in its catalog row.
func parseFunction(r *txn.Row) (*Function, error) {
	f := new(Function)
	if err := json.Unmarshal(r.Value, f); err != nil {
		return nil, fmt.Errorf("catalog: function at %q: %w", r.Key, err)
	}
	if !f.Enforced {
		f.Access = OwnedBy(f.Access.OwnerID())
	}
	return f, nil
}

// addFunction adds f to s.Functions, in memory only.
func (s *Schema) addFunction(f *Function) {
	s.setFunction(f.Key(), f)
}

// FunctionsNamed returns the overloads of a name in a namespace, or in the whole search path if that is empty. They are
// ordered by signature, and then by search path.
func (s *Schema) FunctionsNamed(namespace, name string) (list []*Function) {
	overloads := s.Overloads(name)
	if len(overloads) == 0 {
		return nil
	}
	path := []string{namespace}
	switch namespace {
	case "":
		path = s.SearchPath()
	case OwnTemporary:
		path[0] = s.TemporaryNamespace()
	}
	for _, in := range path {
		for _, f := range overloads {
			if f.SchemaName() == in && !s.hides(f.Number, namespace) {
				list = append(list, f)
			}
		}
	}
	slices.SortStableFunc(list, func(a, b *Function) int { return strings.Compare(a.Signature(), b.Signature()) })
	return list
}

// VisibleFunctions returns the overloads that a name can refer to. As in PostgreSQL, a function hides those with its signature
// later in the search path, and a function in the temporary namespace is only found by its qualified name.
func (s *Schema) VisibleFunctions(namespace, name string) []*Function {
	list := s.FunctionsNamed(namespace, name)
	if namespace != "" {
		return list
	}
	list = slices.DeleteFunc(list, func(f *Function) bool { return IsTemporary(f.Namespace) })
	return slices.CompactFunc(list, func(a, b *Function) bool { return a.Signature() == b.Signature() })
}

// PutFunction creates a function, or replaces the one with the same name and arguments. Replacing one calls
// invalidateLoadedSchemas.
func (s *Schema) PutFunction(tx *txn.Tx, f Function) (next *Schema, err error) {
	next = s.nextVersion()
	if old := s.Functions[f.Key()]; old != nil {
		f.Number = old.Number
		if err := next.invalidateLoadedSchemas(tx, f.Namespace); err != nil {
			return nil, err
		}
	} else if f.Number, err = next.newNumber(); err != nil {
		return nil, err
	}
	if err := next.putFunction(tx, &f); err != nil {
		return nil, err
	}
	return next.refreshDependencies(tx, &f)
}

// putFunction stores a function and the schema's version, and adds the function to s, which must be a new version.
func (s *Schema) putFunction(tx *txn.Tx, f *Function) error {
	if body := f.Options.StandardBody(); body != nil {
		f.Body = storedsql.WithoutPins(body.Text)
	}
	f.Enforced = f.Access.Granted()
	b, err := json.Marshal(f)
	if err != nil {
		return err
	}
	s.addFunction(f)
	return errors.Join(s.putDefinition(tx, s.root.prefix+functionObjects+f.Key(), b), s.saveVersion(tx))
}

// DropFunction drops a function.
func (s *Schema) DropFunction(tx *txn.Tx, f *Function) (next *Schema, err error) {
	next = s.nextVersion()
	next.setFunction(f.Key(), nil)
	return next, errors.Join(next.invalidateLoadedSchemas(tx, f.Namespace), next.deleteDefinition(tx, next.root.prefix+functionObjects+f.Key()), next.saveVersion(tx))
}

// RenameRowType replaces the row type of a table that was renamed or moved, in the parameters and results of all functions. row
// is the new type, and sql its name. The keys of the functions change with it.
func (s *Schema) RenameRowType(tx *txn.Tx, row value.Type, sql string) (next *Schema, err error) {
	next = s
	for _, old := range s.Functions {
		f, changed := *old, old.Result.OID == row.OID
		f.Args, f.Outputs, f.States = slices.Clone(f.Args), slices.Clone(f.Outputs), slices.Clone(f.States)
		if changed {
			f.Result.Definition = row.Definition
		}
		for _, list := range [][]Argument{f.Args, f.Outputs, f.States} {
			for i := range list {
				if a := &list[i]; a.Type.OID == row.OID {
					if a.Type.Definition, a.SQL, changed = row.Definition, sql, true; a.Type.Kind == value.Array {
						a.SQL += "[]"
					}
				}
			}
		}
		if !changed {
			continue
		}
		if next, err = next.DropFunction(tx, old); err == nil {
			err = next.putFunction(tx, &f)
		}
		if err != nil {
			return nil, err
		}
	}
	return next, nil
}

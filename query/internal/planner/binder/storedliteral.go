package binder

import (
	"cmp"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/storedsql"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/value"
)

// PostgreSQL converts the literals of a default, a constraint or a view to values when it is defined. Stored as text,
// '01/02/2024' would instead be read with the DateStyle of each later session. So such literals are stored in an
// unambiguous form.

// literals has what the literals of a definition are stored as.
type literals struct {
	// resolvedLiterals are the strings to store: see resolveLiteral.
	resolvedLiterals map[writtenLiteral]string
	// objectLiterals are the literals that name an object, each with the type that it is stored with.
	objectLiterals map[writtenLiteral]string
	// objectArrays are the literals of arrays that have such names.
	objectArrays map[writtenLiteral]objectArray
}

// A writtenLiteral identifies a string literal of the statement by its position and its text.
type writtenLiteral struct {
	at   int
	text string
}

// resolveLiteral reads the untyped literal e of a definition as a value of type t in the locale of the defining session. It returns
// a literal that has this value in all sessions, and records it for replaceResolvedLiterals. Outside definitions it returns e.
func (b *binder) resolveLiteral(e *plan.Expr, t value.Type) (*plan.Expr, error) {
	locale := b.schema.Locale()
	if b.storedDefault { // 0.1.0 stored literals as they were written, and had only this locale
		locale = &value.Locale{}
	}
	if locale == nil || !plan.DependsOnLocale(e.Value.Text(), t) && (b.storedDefault || clockLiteral(e, t) == nil) {
		return e, nil
	}
	v, err := value.ParseIn(e.Value.Text(), t, *locale)
	if err != nil {
		return nil, atPosition(err, e.At)
	}
	resolved := *e
	resolved.Value = value.NewText(string(v.AppendIn(nil, locale.Zone)))
	b.storeLiteralAs(e, resolved.Value.Text())
	return &resolved, nil
}

// literalInDefinition returns the literal for e, if that is a column of rel that has no type yet. Converting it instead of the column
// resolves it. Outside definitions it returns e.
func (b *binder) literalInDefinition(rel plan.Rel, e *plan.Expr) *plan.Expr {
	if b.schema.Locale() == nil || e.Op != plan.Column || !isUntyped(e) {
		return e
	}
	if literal := literalOf(rel, e.ID); literal != nil {
		return &plan.Expr{Op: plan.Constant, Type: e.Type, Value: literal.Value, At: literal.At}
	}
	return e
}

// resolveListedArray records what to store for n, if that is the literal of an array whose elements have been resolved one by one.
func (b *binder) resolveListedArray(n *pgquery.Node) {
	c := cmp.Or(n.GetAConst(), n.GetTypeCast().GetArg().GetAConst())
	if len(b.resolvedLiterals) == 0 || c.GetSval() == nil {
		return
	}
	at, text := b.positionOf(c.Location), c.GetSval().Sval
	array, _ := value.Parse(text, value.Type{Kind: value.Array, Element: value.Text}) // arrayElements has reported the error
	items, isChanged := array.Elements(), false
	for i, item := range items {
		written := writtenLiteral{at, item.Text()}
		if resolved, ok := b.resolvedLiterals[written]; ok && b.objectLiterals[written] == "" {
			items[i], isChanged = value.NewText(resolved), true
		}
	}
	if isChanged {
		b.resolvedLiterals[writtenLiteral{at, text}] = string(value.NewArray(items, array.Dimensions()...).Append(nil))
	}
}

func (b *binder) storeLiteralAs(e *plan.Expr, text string) {
	if b.resolvedLiterals == nil {
		b.resolvedLiterals = map[writtenLiteral]string{}
	}
	b.resolvedLiterals[writtenLiteral{e.At, e.Value.Text()}] = text
}

// resolveObjectLiteral records what to store for an untyped literal of a new definition that becomes a regclass, a regtype or a regproc:
// the qualified name, and for a function also its signature.
func (b *binder) resolveObjectLiteral(e *plan.Expr, t value.Type) {
	if b.schema.Locale() == nil || b.storedDefault || len(b.views) > 0 || e.Op != plan.Constant || e.Value.IsNull() {
		return
	}
	namespace, name := catalog.SplitRelationLiteral(e.Value.Text())
	switch system.Casts[t.OID][0] {
	case system.ClassOf:
		qualified := b.schema.Lookup(namespace, name)
		if namespace, _ = catalog.SplitName(qualified); catalog.IsTemporary(namespace) || !b.schema.IsNameTaken(qualified) {
			return
		}
		text := e.Value.Text()
		if b.underPath || namespace != catalog.PublicNamespace { // other definitions are bound under the path of public alone
			text = catalog.RelationLiteral(qualified)
		}
		b.storeObjectLiteral(e, text, "regclass")
	case system.TypeOf:
		if found := b.schema.FindType(namespace, name); found != nil && (namespace != "" || !system.IsTypeName(name)) {
			b.storeObjectLiteral(e, found.SQL(), "regtype")
		}
	case system.ProcOf:
		list := b.schema.VisibleFunctions(namespace, name)
		if len(list) != 1 {
			return
		}
		text := function.QuoteName(list[0].SchemaName()) + "." + function.QuoteName(list[0].Name)
		if signature := list[0].Signature(); !strings.Contains(signature, ".") {
			b.storeObjectLiteral(e, text+"("+signature+")", "regprocedure")
		} else { // a user-defined type could be renamed
			b.storeLiteralAs(e, text)
		}
	}
}

// resolveObjectArray records that the literal of an array is stored as ARRAY[...], if resolveObjectLiteral has resolved one of its names.
func (b *binder) resolveObjectArray(literal writtenLiteral, names []value.Value, elementType value.Type) {
	isResolved := func(name value.Value) bool {
		return !name.IsNull() && b.resolvedLiterals[writtenLiteral{literal.at, name.Text()}] != ""
	}
	if !slices.ContainsFunc(names, isResolved) {
		return
	}
	if b.objectArrays == nil {
		b.objectArrays = map[writtenLiteral]objectArray{}
	}
	b.objectArrays[literal] = objectArray{names, system.NameOf(elementType) + "[]"}
}

// An objectArray is the content of a literal such as '{a,b}'::regclass[].
type objectArray struct {
	names    []value.Value
	typeName string
}

// constructor returns the array as ARRAY[...] with a cast. Its items are literals at a location.
func (a objectArray) constructor(location int32) *pgquery.Node {
	list := &pgquery.A_ArrayExpr{Location: location}
	for _, name := range a.names {
		item := &pgquery.Node{Node: &pgquery.Node_AConst{AConst: &pgquery.A_Const{Isnull: true}}}
		if !name.IsNull() {
			item = pgquery.MakeAConstStrNode(name.Text(), location)
		}
		list.Elements = append(list.Elements, item)
	}
	return withCast(&pgquery.Node{Node: &pgquery.Node_AArrayExpr{AArrayExpr: list}}, a.typeName)
}

func (b *binder) storeObjectLiteral(e *plan.Expr, text, typeName string) {
	if b.objectLiterals == nil {
		b.objectLiterals = map[writtenLiteral]string{}
	}
	b.objectLiterals[writtenLiteral{e.At, e.Value.Text()}] = typeName
	b.storeLiteralAs(e, text)
}

// replaceResolvedLiterals changes the literals in a tree of the statement to what has been recorded for them. It casts the name of an
// object unless its place shows what it is, so that it can be found when the object is renamed or dropped.
func (b *binder) replaceResolvedLiterals(tree *pgquery.Node) {
	var shown *pgquery.String
	parse.Walk(tree.ProtoReflect(), func(m any) bool {
		if literal := cmp.Or(storedsql.RelationLiteral(m), storedsql.TypeLiteral(m)); literal != nil { // the next literal of the walk
			shown = literal
		}
		n, _ := m.(*pgquery.Node)
		c := n.GetAConst()
		if c.GetSval() == nil {
			return true
		}
		written := writtenLiteral{b.positionOf(c.Location), c.GetSval().Sval}
		if array, ok := b.objectArrays[written]; ok {
			n.Node = array.constructor(c.Location).Node
			return true // to its items
		}
		if text, ok := b.resolvedLiterals[written]; ok {
			c.GetSval().Sval = text
		}
		if typeName := b.objectLiterals[written]; typeName != "" && c.GetSval() != shown {
			n.Node = withCast(&pgquery.Node{Node: n.Node}, typeName).Node
		}
		return false
	})
}

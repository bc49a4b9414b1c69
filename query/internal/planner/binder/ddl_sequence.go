package binder

import (
	"math"
	"regexp"
	"strconv"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A SequenceChange is a bound CREATE or ALTER SEQUENCE.
type SequenceChange struct {
	catalog.Sequence
	// Restart is the next number, nil if the sequence continues.
	Restart *int64
	// OwnerTable and OwnerColumn are the column that owns the sequence from now on. Owned is true if the
	// statement names an owner; then a nil table means none.
	Owned       bool
	OwnerTable  *catalog.Table
	OwnerColumn int
}

// BindCreateSequence binds a CREATE SEQUENCE. The sequence has no IDs yet.
func BindCreateSequence(schema *catalog.Schema, sql string, s *pgquery.CreateSeqStmt) (*SequenceChange, error) {
	b := newDDLBinder(schema, sql)
	namespace, name, err := b.checkNewRelationName(s.Sequence)
	if err != nil {
		return nil, err
	}
	c := &SequenceChange{Sequence: catalog.Sequence{Namespace: namespace, Name: name, Type: value.Int8, Increment: 1}}
	return c, b.applySequenceOptions(c, s.Options, true)
}

// BindAlterSequence binds an ALTER SEQUENCE. It returns the old sequence, nil if IF EXISTS has found none.
func BindAlterSequence(schema *catalog.Schema, sql string, s *pgquery.AlterSeqStmt) (old *catalog.Sequence, c *SequenceChange, err error) {
	b := newDDLBinder(schema, sql)
	if old, err = b.sequence(s.Sequence); err != nil {
		if s.MissingOk && sqlstate.Of(err) == sqlstate.UndefinedTable {
			return nil, nil, nil
		}
		return nil, nil, err
	}
	c = &SequenceChange{Sequence: *old}
	return old, c, b.applySequenceOptions(c, s.Options, false)
}

// BindSequenceOptions binds options for an existing sequence.
func BindSequenceOptions(schema *catalog.Schema, sql string, q *catalog.Sequence, options []*pgquery.Node) (*SequenceChange, error) {
	c := &SequenceChange{Sequence: *q}
	return c, newDDLBinder(schema, sql).applySequenceOptions(c, options, false)
}

// sequence finds a sequence by its name.
func (b *ddlBinder) sequence(r *pgquery.RangeVar) (*catalog.Sequence, error) {
	at := b.positionOf(r.Location)
	name := relationName(b.schema, r)
	if q := b.schema.Sequence(name); q != nil {
		return q, nil
	}
	if b.schema.IsNameTaken(name) {
		return nil, sqlstate.New(sqlstate.WrongObjectType, "%q is not a sequence", r.Relname).At(at)
	}
	return nil, sqlstate.New(sqlstate.UndefinedTable, "relation %q does not exist", r.Relname).At(at)
}

// sequenceOptionSet holds the options of CREATE or ALTER SEQUENCE by name.
type sequenceOptionSet map[string]*pgquery.DefElem

// readNumber stores the integer argument of the named option in dest. It leaves dest unchanged if the option or its
// argument is missing.
func (options sequenceOptionSet) readNumber(name string, dest *int64) (err error) {
	if d := options[name]; d != nil && d.Arg != nil {
		*dest, err = sequenceNumber(d.Arg)
	}
	return err
}

// applySequenceOptions applies the options of CREATE or ALTER SEQUENCE to c, and validates the result. isNew is true if the
// sequence is new, so that missing options get their defaults.
func (b *ddlBinder) applySequenceOptions(c *SequenceChange, options []*pgquery.Node, isNew bool) error {
	byName := sequenceOptionSet{}
	for _, n := range options {
		d := n.GetDefElem()
		if byName[d.Defname] != nil {
			return sqlstate.New(sqlstate.SyntaxError, "conflicting or redundant options").At(b.positionOf(d.Location))
		}
		byName[d.Defname] = d
	}
	oldType := c.Type
	if d := byName["as"]; d != nil {
		t, err := b.typeName(d.Arg.GetTypeName())
		if err != nil {
			return err
		}
		if c.Type = t.Kind; !t.Kind.Integer() || t.OID != 0 {
			return sqlstate.New(sqlstate.InvalidParameterValue, "sequence type must be smallint, integer, or bigint")
		}
	}
	if err := byName.applyRange(c, oldType, isNew); err != nil {
		return err
	}
	if err := byName.applyStart(c, isNew); err != nil {
		return err
	}
	if err := byName.applyCache(c); err != nil {
		return err
	}
	low, high := integerRange(c.Type)
	if err := checkSequence(c, low, high); err != nil {
		return err
	}
	if d := byName["owned_by"]; d != nil {
		return b.bindOwnedBy(c, d)
	}
	return nil
}

// applyRange applies INCREMENT, MINVALUE, MAXVALUE and CYCLE. By default an ascending sequence goes from 1 to the maximum of its
// type, and a descending one from -1 to the minimum.
func (options sequenceOptionSet) applyRange(c *SequenceChange, oldType value.Kind, isNew bool) error {
	if err := options.readNumber("increment", &c.Increment); err != nil {
		return err
	}
	if c.Increment == 0 {
		return sqlstate.New(sqlstate.InvalidParameterValue, "INCREMENT must not be zero")
	}
	low, high := integerRange(c.Type)
	defaultLow, defaultHigh := int64(1), high
	if c.Increment < 0 {
		defaultLow, defaultHigh = low, -1
	}
	// A new type also replaces limits that were those of the old one.
	oldLow, oldHigh := integerRange(oldType)
	if !isNew && c.Type != oldType && c.Min == oldLow {
		c.Min = low
	} else if isNew || options["minvalue"] != nil {
		c.Min = defaultLow
	}
	if !isNew && c.Type != oldType && c.Max == oldHigh {
		c.Max = high
	} else if isNew || options["maxvalue"] != nil {
		c.Max = defaultHigh
	}
	if d := options["cycle"]; d != nil {
		c.Cycle = d.Arg.GetBoolean().GetBoolval()
	}
	if err := options.readNumber("minvalue", &c.Min); err != nil {
		return err
	}
	return options.readNumber("maxvalue", &c.Max)
}

// applyStart applies START and RESTART.
func (options sequenceOptionSet) applyStart(c *SequenceChange, isNew bool) error {
	if isNew {
		if c.Start = c.Min; c.Increment < 0 {
			c.Start = c.Max
		}
	}
	if err := options.readNumber("start", &c.Start); err != nil || options["restart"] == nil {
		return err
	}
	if isNew && options["restart"].Arg != nil {
		return sqlstate.New(sqlstate.FeatureNotSupported, "RESTART WITH is not supported for a new sequence").With("", "Write START WITH.")
	}
	next := c.Start
	c.Restart = &next
	return options.readNumber("restart", &next)
}

// applyCache applies CACHE. Above 1 its value has no further effect: nodes choose the size of their blocks.
func (options sequenceOptionSet) applyCache(c *SequenceChange) error {
	if options["cache"] == nil {
		return nil
	}
	cache := int64(0)
	if err := options.readNumber("cache", &cache); err != nil {
		return err
	}
	if cache < 1 {
		return sqlstate.New(sqlstate.InvalidParameterValue, "CACHE (%d) must be greater than zero", cache)
	}
	c.Cache = cache
	return nil
}

// sequenceNumber returns the value of an integer in the syntax tree, where those beyond 32 bits are text.
func sequenceNumber(n *pgquery.Node) (int64, error) {
	if f := n.GetFloat(); f != nil {
		v, err := strconv.ParseInt(f.Fval, 10, 64)
		if err != nil {
			return 0, sqlstate.New(sqlstate.NumericOutOfRange, "value %q is out of range for type bigint", f.Fval)
		}
		return v, nil
	}
	return int64(n.GetInteger().GetIval()), nil
}

// integerRange returns the least and the greatest value of int2 or int4, and those of int8 for any other kind.
func integerRange(k value.Kind) (low, high int64) {
	switch k {
	case value.Int2:
		return math.MinInt16, math.MaxInt16
	case value.Int4:
		return math.MinInt32, math.MaxInt32
	}
	return math.MinInt64, math.MaxInt64
}

// checkSequence checks that MINVALUE and MAXVALUE are ordered and within low and high, the range of the type, and that
// START and RESTART are between them.
func checkSequence(c *SequenceChange, low, high int64) error {
	invalid := func(format string, args ...any) error {
		return sqlstate.New(sqlstate.InvalidParameterValue, format, args...)
	}
	switch {
	case c.Max < low || c.Max > high:
		return invalid("MAXVALUE (%d) is out of range for sequence data type %v", c.Max, c.Type)
	case c.Min < low || c.Min > high:
		return invalid("MINVALUE (%d) is out of range for sequence data type %v", c.Min, c.Type)
	case c.Min >= c.Max:
		return invalid("MINVALUE (%d) must be less than MAXVALUE (%d)", c.Min, c.Max)
	case c.Start < c.Min:
		return invalid("START value (%d) cannot be less than MINVALUE (%d)", c.Start, c.Min)
	case c.Start > c.Max:
		return invalid("START value (%d) cannot be greater than MAXVALUE (%d)", c.Start, c.Max)
	case c.Restart != nil && *c.Restart < c.Min:
		return invalid("RESTART value (%d) cannot be less than MINVALUE (%d)", *c.Restart, c.Min)
	case c.Restart != nil && *c.Restart > c.Max:
		return invalid("RESTART value (%d) cannot be greater than MAXVALUE (%d)", *c.Restart, c.Max)
	}
	return nil
}

// bindOwnedBy binds OWNED BY.
func (b *ddlBinder) bindOwnedBy(c *SequenceChange, d *pgquery.DefElem) error {
	c.Owned = true
	var names []string
	for _, n := range d.Arg.GetList().GetItems() {
		names = append(names, n.GetString_().GetSval())
	}
	if len(names) == 1 {
		if names[0] == "none" {
			return nil
		}
		return sqlstate.New(sqlstate.SyntaxError, "invalid OWNED BY option").With("", "Specify OWNED BY table.column or OWNED BY NONE.")
	}
	r := &pgquery.RangeVar{Relname: names[len(names)-2], Location: d.Location}
	if len(names) > 2 {
		r.Schemaname = names[len(names)-3]
	}
	t, err := b.table(r)
	if err != nil {
		return err
	}
	c.OwnerTable = t
	c.OwnerColumn, err = tableColumn(t, names[len(names)-1], 0)
	return err
}

// serialTypes are the types of columns that generate their values.
var serialTypes = map[string]value.Kind{
	"smallserial": value.Int2, "serial2": value.Int2, "serial": value.Int4, "serial4": value.Int4, "bigserial": value.Int8, "serial8": value.Int8,
}

// serialType returns the type of the values of a serial column, and false for other columns.
func serialType(n *pgquery.TypeName) (value.Kind, bool) {
	k, ok := serialTypes[n.Names[len(n.Names)-1].GetString_().GetSval()]
	return k, ok && len(n.Names) == 1 && len(n.ArrayBounds) == 0 && !n.Setof
}

// A ColumnSequence is the sequence of a new serial or identity column. It has no IDs yet.
type ColumnSequence struct {
	SequenceChange
	Column int
}

// addColumnSequence adds a sequence for the serial or identity column c, at the given position of t, to the statement's new
// sequences. It makes c NOT NULL with nextval as its default.
func (b *ddlBinder) addColumnSequence(t *catalog.Table, position int, c *catalog.Column, options []*pgquery.Node) error {
	q := SequenceChange{Sequence: catalog.Sequence{Namespace: t.Namespace, Type: c.Type.Kind, Increment: 1}}
	var rest []*pgquery.Node
	for _, n := range options {
		if d := n.GetDefElem(); d.Defname == "sequence_name" { // as pg_dump writes it
			names := d.Arg.GetList().GetItems()
			q.Name = names[len(names)-1].GetString_().GetSval()
		} else {
			rest = append(rest, n)
		}
	}
	if err := b.applySequenceOptions(&q, rest, true); err != nil {
		return err
	}
	if q.Name == "" {
		q.Name = freeName(t.Name, c.Name, "seq", b.nameTakenFor(t))
	} else if b.nameTakenFor(t)(q.Name) {
		return sqlstate.New(sqlstate.DuplicateTable, "relation %q already exists", q.Name)
	}
	c.NotNull, c.Default = true, catalog.NextvalDefault(q.QualifiedName())
	b.sequences = append(b.sequences, ColumnSequence{q, position})
	return nil
}

// nextvalCall matches a call of nextval whose argument is a literal.
var nextvalCall = regexp.MustCompile(`nextval\('((?:[^']|'')+)'(?:::(?:text|regclass|varchar))*\)`)

// canonicalNextval rewrites the calls of nextval in the SQL of a default to the form of catalog.NextvalDefault. The
// sequence must exist, unless its name is cast to text: then each call looks it up.
//
// These are PostgreSQL's early and late binding of a sequence name.
func (b *ddlBinder) canonicalNextval(expr string) (text string, err error) {
	text = nextvalCall.ReplaceAllStringFunc(expr, func(call string) string {
		name := strings.ReplaceAll(nextvalCall.FindStringSubmatch(call)[1], "''", "'")
		q, late := system.FindSequence(b.schema, name), strings.HasSuffix(call, "::text)") || strings.HasSuffix(call, "::varchar)")
		if q != nil && (!late || q != system.FindSequence(b.schema.WithoutSearchPath(), name)) { // a later call has no search path
			return catalog.NextvalDefault(q.QualifiedName())
		}
		if !late {
			err = sqlstate.New(sqlstate.UndefinedTable, "relation %q does not exist", name)
		}
		return call
	})
	return text, err
}

// addIdentity makes a column GENERATED AS IDENTITY.
func (b *ddlBinder) addIdentity(t *catalog.Table, position int, c *catalog.Column, con *pgquery.Constraint) error {
	at := b.positionOf(con.Location)
	switch {
	case !c.Type.Kind.Integer() || c.Type.OID != 0:
		return sqlstate.New(sqlstate.InvalidParameterValue, "identity column type must be smallint, integer, or bigint").At(at)
	case c.Identity != "":
		return sqlstate.New(sqlstate.SyntaxError, "multiple identity specifications for column %q of table %q", c.Name, t.Name).At(at)
	case c.Default != "":
		return sqlstate.New(sqlstate.SyntaxError, "both default and identity specified for column %q of table %q", c.Name, t.Name).At(at)
	}
	c.Identity = catalog.Identity(con.GeneratedWhen)
	return b.addColumnSequence(t, position, c, con.Options)
}

package sqlerror

import (
	"errors"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/state/acl"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A RowDetail is the cause of an error about a row or a key. The code that finds the error does not know the role, so the error has no
// values in its detail until Disclose has added those that the role may read. A path that misses this step leaks nothing.
type RowDetail struct {
	table *catalog.Table
	// Cells are the formatted values of a failing row, by column. They are nil for a key.
	Cells []string
	// Key is as in (id)=(5), empty if it is not known. columns are its columns, nil if one is an expression.
	Key     string
	columns []int
	// Taken is the stored key that another row has, for a unique violation. It may be empty.
	Taken string
	// withKey is the detail for a role that may read the key, and withoutKey that for others.
	withKey, withoutKey string
	cause               error // may be nil

	// disclosed is the detail once it is decided. The innermost statement decides, as an outer one may run as another role.
	disclosed *string
}

func (d *RowDetail) Error() string { return "row of table " + d.table.Name }

func (d *RowDetail) Unwrap() error { return d.cause }

// textFor returns the detail as PostgreSQL shows it to a role. Without SELECT on the table, a key is shown only with SELECT on all
// its columns. Of a row, the columns are shown that the role may read, or that the statement with these needs has assigned.
func (d *RowDetail) textFor(a *acl.Authority, needs []plan.RequiredPrivilege) string {
	t := d.table
	if a.Answer(binder.Question{Table: t}) { // a policy may hide the row
		return d.withoutKey
	}
	wholeTable := a.PrivilegesOn(catalog.TableObject, t.Access)&catalog.MaySelect != 0
	isHidden := func(column int) bool {
		return !wholeTable && a.PrivilegesOn(catalog.ColumnObject, t.Access.Column(column))&catalog.MaySelect == 0
	}
	if d.Cells == nil {
		if !wholeTable && (d.columns == nil || slices.ContainsFunc(d.columns, isHidden)) {
			return d.withoutKey
		}
		return d.withKey
	}
	var names, cells []string
	for i, c := range t.Columns {
		assigns := func(n plan.RequiredPrivilege) bool {
			return n.Table != nil && n.Table.QualifiedName() == t.QualifiedName() && n.Columns[i]&(catalog.MayInsert|catalog.MayUpdate) != 0
		}
		if !c.Hidden && (!isHidden(i) || slices.ContainsFunc(needs, assigns)) {
			names, cells = append(names, c.Name), append(cells, d.Cells[i])
		}
	}
	switch {
	case wholeTable:
		return "Failing row contains (" + strings.Join(cells, ", ") + ")."
	case names == nil:
		return ""
	}
	return "Failing row contains (" + strings.Join(names, ", ") + ") = (" + strings.Join(cells, ", ") + ")."
}

// RowDetailOf returns the SQL error in err and its RowDetail. The RowDetail is nil for other errors.
func RowDetailOf(err error) (known *sqlstate.Error, d *RowDetail) {
	if errors.As(err, &known) {
		d, _ = known.Unwrap().(*RowDetail) //nolint:errorlint // the detail of a wrapped error is not that of this one
	}
	return known, d
}

// KeyDetail returns the detail "Key (id)=(5) " + predicate, or "Key " + predicate for a role that may not read the columns.
func KeyDetail(t *catalog.Table, columns []int, key, predicate string) *RowDetail {
	return &RowDetail{table: t, Key: key, columns: columns, withKey: "Key " + key + " " + predicate, withoutKey: "Key " + predicate}
}

// indexKeyDetail is KeyDetail for the primary key or index with a name. withoutKey is also the detail if key is empty.
func indexKeyDetail(t *catalog.Table, index, key, predicate, withoutKey string) *RowDetail {
	d := KeyDetail(t, plainKeyColumns(t, index), key, predicate)
	if d.withoutKey = withoutKey; key == "" {
		d.withKey = withoutKey
	}
	return d
}

// plainKeyColumns returns the columns of the primary key or index with a name. It returns nil if the index has an expression.
func plainKeyColumns(t *catalog.Table, name string) []int {
	if name == t.KeyName() {
		return t.Key
	}
	if i := slices.IndexFunc(t.Indexes, func(x catalog.Index) bool { return x.Name == name }); i >= 0 && len(t.Indexes[i].Expressions) == 0 {
		return t.Indexes[i].Columns
	}
	return nil
}

// maxDescribedBytes is how much of a value FailingRow shows.
const maxDescribedBytes = 64

// FailingRow returns the detail of a row that violates a constraint.
func FailingRow(t *catalog.Table, values []value.Value) *RowDetail {
	d := &RowDetail{table: t, Cells: make([]string, len(t.Columns))}
	for i := range t.Columns {
		if d.Cells[i] = "null"; t.Columns[i].Hidden || values[i].IsNull() {
			continue
		}
		if values[i].Kind() == value.Reference {
			d.Cells[i] = "..."
			continue
		}
		text := values[i].String()
		if len(text) > maxDescribedBytes {
			end := maxDescribedBytes
			for !utf8.RuneStart(text[end]) {
				end--
			}
			text = text[:end] + "..."
		}
		d.Cells[i] = text
	}
	return d
}

// Disclose returns err with the detail that the current role may see, if it has a RowDetail. needs are the privileges of the
// failed statement, and may be nil. knownAuthority returns the current role, or nil if the node has not read the roles.
func Disclose(err error, knownAuthority func() *acl.Authority, needs []plan.RequiredPrivilege) error {
	if err == nil {
		return nil
	}
	known, d := RowDetailOf(err)
	if d == nil {
		return err
	}
	if d.disclosed == nil {
		a := knownAuthority()
		if a == nil { // the node has not read the roles, so the session has none
			a = &acl.Authority{Super: true}
		}
		d.disclosed = new(d.textFor(a, needs))
	}
	return known.With(*d.disclosed, known.Hint)
}

// Conflict returns the error for a key that violates the catalog.Exclusion of an index. isNew says that the constraint is being added.
func Conflict(t *catalog.Table, x *catalog.Index, key string, isNew bool) error {
	message := "conflicting key value violates exclusion constraint %q"
	switch {
	case x.Exclusion().IsUnique && isNew:
		return AsDuplicateRows(UniqueViolation(t, x.Name, key))
	case x.Exclusion().IsUnique:
		return UniqueViolation(t, x.Name, key)
	case isNew:
		message = "could not create exclusion constraint %q"
	}
	const exclusionViolation, predicate = "23P01", "conflicts with existing key."
	return sqlstate.Wrap(exclusionViolation, indexKeyDetail(t, x.Name, key, predicate, "Key "+predicate), message, x.Name).On(t.QualifiedName(), "", x.Name)
}

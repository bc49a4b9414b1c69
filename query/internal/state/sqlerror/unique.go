package sqlerror

import (
	"errors"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// UniqueViolation returns the error of a duplicate key. columns is the key as in (id)=(5), or empty if it is not known.
func UniqueViolation(t *catalog.Table, constraint, columns string) error {
	detail := indexKeyDetail(t, constraint, columns, "already exists.", "")
	return sqlstate.Wrap(sqlstate.UniqueViolation, detail, "duplicate key value violates unique constraint %q", constraint).On(t.QualifiedName(), "", constraint)
}

// DuplicatedKey is UniqueViolation for the existing rows of a table that gets a unique index.
func DuplicatedKey(t *catalog.Table, index, columns string) error {
	detail := indexKeyDetail(t, index, columns, "is duplicated.", "Duplicate keys exist.")
	return sqlstate.Wrap(sqlstate.UniqueViolation, detail, "could not create unique index %q", index).On(t.QualifiedName(), "", index)
}

// AsDuplicatePrimaryKey rewords a unique violation of the primary key of table as "could not create unique index". It returns other
// errors unchanged.
func AsDuplicatePrimaryKey(err error, table *catalog.Table) error {
	var known *sqlstate.Error
	if errors.As(err, &known) && known.Code == sqlstate.UniqueViolation && known.Constraint != table.KeyName() {
		return err
	}
	return AsDuplicateRows(err)
}

// AsDuplicateRows rewords a unique violation as the error of existing rows that are duplicates for a new key. It
// returns other errors unchanged.
func AsDuplicateRows(err error) error {
	known, detail := RowDetailOf(err)
	if detail == nil || known.Code != sqlstate.UniqueViolation {
		return err
	}
	return DuplicatedKey(detail.table, known.Constraint, detail.Key)
}

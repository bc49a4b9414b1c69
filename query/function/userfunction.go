package function

import (
	"strings"

	"github.com/phantomdb/phantomdb/query/value"
)

// User-defined functions and triggers are computed by the session like nextval. Their names contain a blank, so no
// statement can call them by these.
const (
	userFunctionPrefix = "function "
	// FireTriggers runs the triggers before the change of a row. Its arguments are the table, the event, the names of the triggers,
	// the columns of the old row and those of the new one. It returns a number for FiredColumn, null to leave out the row.
	FireTriggers = "fire triggers"
	// FiredColumn returns a column of a row that triggers have returned, by its number and the column's index.
	FiredColumn = "fired column"
)

// Created returns the Scalar by which plans call a user-defined function, given its key in the catalog.
func Created(key string, args []value.Kind, result value.Type, strict bool) *Scalar {
	return &Scalar{Name: userFunctionPrefix + key, Args: args, Result: result.Kind, OID: result.OID, Nulls: !strict, Volatile: true, Session: true}
}

// CreatedKey returns the catalog key of a user-defined function, and false for other functions.
func (f *Scalar) CreatedKey() (key string, ok bool) {
	return strings.CutPrefix(f.Name, userFunctionPrefix)
}

// The functions by which plans run triggers.
var (
	FireTriggersCall = &Scalar{Name: FireTriggers, Args: kind{text, text, text, value.Null}, More: true, Result: value.Int8, Nulls: true, Volatile: true, Session: true}
	FiredColumnCall  = &Scalar{Name: FiredColumn, Args: kind{value.Int8, value.Int8}, Result: value.Null, Volatile: true, Session: true}
)

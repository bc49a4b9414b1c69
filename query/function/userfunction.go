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

// A UserCall is the call of a user-defined function in a plan.
type UserCall struct {
	// Key is the function's key in the catalog.
	Key string
	// Parameters are the types of all its parameters in this call, and Columns those of its result.
	Parameters, Columns []value.Type
	// Rows says that the plan reads the result as rows, and not as one value.
	Rows bool
}

// Scalar returns the function by which the plan makes the call with arguments of the given kinds.
func (c *UserCall) Scalar(args []value.Kind) *Scalar {
	result, name := c.Columns[0], strings.SplitN(c.Key, "\x00", 3)
	return &Scalar{Name: userFunctionPrefix + name[0] + "." + name[1], Args: args, Result: result.Kind, OID: result.OID, Nulls: true, Volatile: true, Session: true, User: c}
}

// The functions by which plans run triggers.
var (
	FireTriggersCall = &Scalar{Name: FireTriggers, Args: kind{text, text, text, value.Null}, More: true, Result: value.Int8, Nulls: true, Volatile: true, Session: true}
	FiredColumnCall  = &Scalar{Name: FiredColumn, Args: kind{value.Int8, value.Int8}, Result: value.Null, Volatile: true, Session: true}
)

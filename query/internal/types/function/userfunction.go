package function

import (
	"strings"

	"github.com/phantomdb/phantomdb/query/value"
)

// User-defined functions and triggers are computed by the session like nextval. Their names contain a blank, so no
// statement can call them by these.
const userFunctionPrefix = "function "

// A UserCall is the call of a user-defined function in a plan.
type UserCall struct {
	// Key is the function's key in the catalog.
	Key string
	// Parameters are the types of all its parameters in this call, and Columns those of its result. Columns is nil for a record
	// whose fields are only known when the function returns.
	Parameters, Columns []value.Type
	// Record is the type of the result if that is a row, and otherwise zero. Packed says that the plan reads the row as one value.
	Record value.Type
	Packed bool
	// Rows says that the plan reads the result as a set of rows.
	Rows bool
	// Stable says that the function is declared STABLE or IMMUTABLE, so that a call whose result is not used can be left out.
	Stable bool
	// SetsConfig says that its body, or that of a function in it, names set_config.
	SetsConfig bool
	// FormerTypes says that the body must compute by the rules of format 3: see catalog.Table.WholeTypes.
	FormerTypes bool
	// Immutable says that its result depends only on its arguments.
	Immutable bool
	// Once says that it is Stable, that no argument depends on the row, and that its place in the statement needs only one call.
	Once bool
}

// Returned returns the types of the columns that the plan reads.
func (c *UserCall) Returned() []value.Type {
	if c.Packed {
		return []value.Type{c.Record}
	}
	return c.Columns
}

// Scalar returns the function by which the plan makes the call with arguments of the given kinds.
func (c *UserCall) Scalar(args []value.Kind) *Scalar {
	result, name := c.Returned()[0], strings.SplitN(c.Key, "\x00", 3)
	return &Scalar{Name: userFunctionPrefix + name[0] + "." + name[1], Args: args, Result: result.Kind, OID: result.OID, Nulls: true, Volatile: !c.Stable, Session: true, User: c}
}

// A UserAggregate is the call of a user-defined aggregate in a plan. Its only argument is a record, because its transition function can
// take nulls.
type UserAggregate struct {
	Result value.Type
	// Begin returns the state of an empty group. call computes a function, also one of the session.
	Begin func(call func(*Scalar, []value.Value) (value.Value, error)) State
}

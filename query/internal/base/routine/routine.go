package routine

// A Form is what a routine is called in messages. It is empty for a function and for a procedure.
type Form string

// The forms.
const (
	Operator  Form = "operator"
	Aggregate Form = "aggregate"
	Cast      Form = "cast"
)

// IsCallable reports whether SQL calls such a routine by its name, and pg_proc lists it.
func (f Form) IsCallable() bool { return f == "" || f == Aggregate }

// CastName is the name of all casts.
const CastName = "::"

// The contexts of casts, as pg_cast has them.
const (
	Explicit   = "e"
	Assignment = "a"
	Implicit   = "i"
)

// The names of the clauses on which results depend. Others are kept for the system catalog, under their names in SQL.
const (
	Function   = "function"
	Context    = "context"
	Transition = "sfunc"
	Final      = "finalfunc"
	Initial    = "initcond"
)

// The names of the clauses that say how the body of a function in SQL was written. It has at most one.
const (
	// The text of these two is the standard body as stored SQL: its statements, with RETURN as a SELECT.
	Return = "return"
	Atomic = "begin atomic"
	// Quoted has no text. It marks a string that looks like what 0.5.0 stored for a standard body.
	Quoted = "as"
)

// Leakproof is the clause of a function that is declared so. It has no text, and is only shown.
const Leakproof = "leakproof"

// A Clause is a part of the statement that has created a routine.
type Clause struct{ Name, Text string }

// Clauses have different names.
type Clauses []Clause

// Lookup returns the text of a clause.
func (list Clauses) Lookup(name string) (text string, found bool) {
	for _, c := range list {
		if c.Name == name {
			return c.Text, true
		}
	}
	return "", false
}

// Get returns the text of a clause, empty if there is none.
func (list Clauses) Get(name string) string {
	text, _ := list.Lookup(name)
	return text
}

// Has reports whether there is a clause with a name.
func (list Clauses) Has(name string) bool {
	_, found := list.Lookup(name)
	return found
}

// Without returns a copy of the list without a clause.
func (list Clauses) Without(name string) (rest Clauses) {
	for _, c := range list {
		if c.Name != name {
			rest = append(rest, c)
		}
	}
	return rest
}

// StandardBody returns the clause Return or Atomic, nil if there is neither.
func (list Clauses) StandardBody() *Clause {
	for i := range list {
		if list[i].Name == Return || list[i].Name == Atomic {
			return &list[i]
		}
	}
	return nil
}

// Estimators are the functions that RESTRICT and JOIN of an operator can name.
var Estimators = []string{
	"eqsel", "neqsel", "scalarltsel", "scalarlesel", "scalargtsel", "scalargesel", "matchingsel", "contsel", "areasel", "positionsel",
	"eqjoinsel", "neqjoinsel", "scalarltjoinsel", "scalarlejoinsel", "scalargtjoinsel", "scalargejoinsel", "matchingjoinsel", "contjoinsel", "areajoinsel", "positionjoinsel",
}

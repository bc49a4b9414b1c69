package plpgsql

import "github.com/phantomdb/phantomdb/query/parse"

// A Function is a parsed function or DO block.
type Function struct {
	// Variables are those of all blocks, by Variable.Index. The parameters come first.
	Variables []*Variable
	// Scope has the parameters, FOUND and the variables of a trigger.
	Scope    *Scope
	Found    *Variable
	Body     *Block
	Conflict parse.Conflict // of #variable_conflict
}

// An Expr is an expression or a statement.
type Expr struct {
	// SQL is a whole statement. For an expression it is a SELECT.
	SQL   string
	Scope *Scope
}

// A Target is what a statement assigns to: a variable, or a field of it.
type Target struct {
	Variable *Variable
	Field    string
}

// A Statement is a pointer to one of the types below.
type Statement any

// The statements that hold others.
type (
	// A Block is BEGIN ... END. Its variables are initialized each time that it is entered.
	Block struct {
		Label     string
		Variables []*Variable
		Body      []Statement
		Handlers  []Handler
		// State and Message are SQLSTATE and SQLERRM, if there are handlers.
		State, Message *Variable
	}
	// A Handler is a WHEN of an EXCEPTION clause. Conditions are names or SQLSTATEs.
	Handler struct {
		Conditions []string
		Body       []Statement
	}
	// A Choice is IF or CASE. It runs the first branch whose condition is true. A CASE with an operand first assigns it to
	// Subject, to which the conditions refer.
	Choice struct {
		Operand   *Expr
		Subject   *Variable
		Branches  []Branch
		MustMatch bool // it is CASE
	}
	// A Branch is a part of a Choice. ELSE has no condition.
	Branch struct {
		Condition *Expr
		Body      []Statement
	}
	// A Loop is LOOP or WHILE, and a part of the other loops.
	Loop struct {
		Label string
		While *Expr
		Body  []Statement
	}
	// A ForRange is FOR over integers. Step may be nil.
	ForRange struct {
		Loop
		Variable       *Variable
		From, To, Step *Expr
		Reverse        bool
	}
	// A ForRows is FOR over the rows of a query.
	ForRows struct {
		Loop
		Targets []Target
		Query   Query
	}
	// A ForCursor is FOR over the rows of a bound cursor, which it opens and closes. Row is a record that only the body sees.
	ForCursor struct {
		Loop
		Row  *Variable
		Open Open
	}
	// A ForEach is FOREACH over the elements of an array, or over its slices of Slice dimensions.
	ForEach struct {
		Loop
		Targets []Target
		Slice   int
		Array   *Expr
	}
)

// A Query is a statement, or with Dynamic an expression for the text of one, as in EXECUTE.
type Query struct {
	*Expr
	Dynamic bool
	Using   []*Expr
}

// The simple statements.
type (
	// An Assign is an assignment. If the target has subscripts, Value selects the subscripted target and then the value.
	Assign struct {
		Target      Target
		Value       *Expr
		Subscripted bool
	}
	// An Exit is EXIT or CONTINUE. When may be nil.
	Exit struct {
		Continue bool
		Label    string
		When     *Expr
	}
	// A Return is RETURN or RETURN NEXT. Value may be nil.
	Return struct {
		Next  bool
		Value *Expr
	}
	// A ReturnQuery is RETURN QUERY.
	ReturnQuery struct{ Query Query }
	// A Raise is RAISE. Without a level it raises the caught error again. Options are by their names in lower case.
	Raise struct {
		Level     string
		Condition string
		Format    *string
		Arguments []*Expr
		Options   []Option
	}
	// An Option is a part of USING in RAISE.
	Option struct {
		Name  string
		Value *Expr
	}
	// An Assert is ASSERT. Message may be nil.
	Assert struct{ Condition, Message *Expr }
	// An SQL is an SQL statement, EXECUTE or PERFORM.
	SQL struct {
		Query   Query
		Perform bool
		Into    []Target
		Strict  bool
	}
	// A Diagnostics is GET DIAGNOSTICS.
	Diagnostics struct {
		Stacked bool
		Items   []Item
	}
	// An Item is a part of GET DIAGNOSTICS, with its name in lower case.
	Item struct {
		Target Target
		Name   string
	}
	// An Open is OPEN. Arguments are for the parameters of a bound cursor.
	Open struct {
		Cursor    *Variable
		Arguments []*Expr
		Query     Query
	}
	// A Fetch is FETCH or, without targets, MOVE to the next row.
	Fetch struct {
		Cursor *Variable
		Into   []Target
	}
	// A Close is CLOSE.
	Close struct{ Cursor *Variable }
	// An EndTransaction is COMMIT or ROLLBACK.
	EndTransaction struct{ Commits, Chains bool }
	// An Unsupported is a statement that fails when it is reached.
	Unsupported struct {
		Name string
		Line int
	}
)

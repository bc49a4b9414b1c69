package plpgsql

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A Function is a parsed function or DO block.
type Function struct {
	Datums []Wrapped[Datum] `json:"datums"`
	Action Node             `json:"action"`
}

// A Datum is a variable, a record, a field of a record, or a list of variables.
type Datum struct {
	Name     string        `json:"refname"`
	Line     int           `json:"lineno"`
	Type     Wrapped[Type] `json:"datatype"`
	Default  *Expr         `json:"default_val"`
	Constant bool          `json:"isconst"`
	NotNull  bool          `json:"notnull"`
	Number   int           `json:"dno"` // of a record: its index in Function.Datums
	Field    string        `json:"fieldname"`
	Parent   int           `json:"recparentno"`
	Fields   []struct {
		Number int `json:"varno"`
	} `json:"fields"`
}

// A Type is the type of a variable, as SQL.
type Type struct {
	Name string `json:"typname"`
}

// A Node is a statement with its kind, such as If.
type Node = Wrapped[Statement]

// The kinds of statements and datums.
const (
	Block       = "PLpgSQL_stmt_block"
	Assign      = "PLpgSQL_stmt_assign"
	If          = "PLpgSQL_stmt_if"
	Case        = "PLpgSQL_stmt_case"
	Loop        = "PLpgSQL_stmt_loop"
	While       = "PLpgSQL_stmt_while"
	ForNumbers  = "PLpgSQL_stmt_fori"
	ForRows     = "PLpgSQL_stmt_fors"
	ForDynamic  = "PLpgSQL_stmt_dynfors"
	Exit        = "PLpgSQL_stmt_exit"
	Return      = "PLpgSQL_stmt_return"
	Raise       = "PLpgSQL_stmt_raise"
	Assert      = "PLpgSQL_stmt_assert"
	SQL         = "PLpgSQL_stmt_execsql"
	Dynamic     = "PLpgSQL_stmt_dynexecute"
	Perform     = "PLpgSQL_stmt_perform"
	Diagnostics = "PLpgSQL_stmt_getdiag"

	Variable    = "PLpgSQL_var"
	Record      = "PLpgSQL_rec"
	RecordField = "PLpgSQL_recfield"
	Row         = "PLpgSQL_row"
)

// A Statement has the fields of all kinds.
type Statement struct {
	Line  int    `json:"lineno"`
	Label string `json:"label"`
	Body  []Node `json:"body"`

	Cond      *Expr  `json:"cond"`
	Then      []Node `json:"then_body"`
	ElseIfs   []Node `json:"elsif_list"`
	Else      []Node `json:"else_body"`
	Stmts     []Node `json:"stmts"` // of an ELSIF or a WHEN
	Test      *Expr  `json:"t_expr"`
	TestVar   int    `json:"t_varno"`
	Whens     []Node `json:"case_when_list"`
	HasElse   bool   `json:"have_else"`
	ElseStmts []Node `json:"else_stmts"`

	Expr    *Expr           `json:"expr"`
	Number  int             `json:"varno"` // of the variable that gets Expr
	Var     *Wrapped[Datum] `json:"var"`
	Lower   *Expr           `json:"lower"`
	Upper   *Expr           `json:"upper"`
	Step    *Expr           `json:"step"`
	Reverse bool            `json:"reverse"`
	IsExit  bool            `json:"is_exit"` // and not CONTINUE

	Query  *Expr           `json:"query"`
	SQL    *Expr           `json:"sqlstmt"`
	Into   bool            `json:"into"`
	Strict bool            `json:"strict"`
	Target *Wrapped[Datum] `json:"target"`
	Params []*Expr         `json:"params"`

	Level     int               `json:"elog_level"`
	Condition string            `json:"condname"`
	Message   string            `json:"message"`
	Text      *Expr             `json:"-"`
	Options   []Wrapped[Option] `json:"options"`
	Items     []Wrapped[Item]   `json:"diag_items"`
	Stacked   bool              `json:"is_stacked"`

	Exceptions *Wrapped[struct {
		List []Wrapped[Handler] `json:"exc_list"`
	}] `json:"exceptions"`
}

// An Option is a part of USING in RAISE.
type Option struct {
	Kind int   `json:"opt_type"` // 0 is ERRCODE, then MESSAGE, DETAIL and HINT
	Expr *Expr `json:"expr"`
}

// An Item is a part of GET DIAGNOSTICS.
type Item struct {
	Kind   string `json:"kind"`
	Target int    `json:"target"`
}

// A Handler is a WHEN of an EXCEPTION clause.
type Handler struct {
	Conditions []Wrapped[struct {
		Name string `json:"condname"`
	}] `json:"conditions"`
	Action []Node `json:"action"`
}

// An Expr is an expression or a statement, as SQL.
type Expr struct{ Text string }

// UnmarshalJSON implements json.Unmarshaler.
func (e *Expr) UnmarshalJSON(b []byte) error {
	var w Wrapped[struct {
		Query string `json:"query"`
	}]
	err := json.Unmarshal(b, &w)
	e.Text = w.Of.Query
	return err
}

// A Wrapped is an object with its kind.
type Wrapped[T any] struct {
	Kind string
	Of   T
}

// UnmarshalJSON decodes an object with one member: its name into Kind, its value into Of.
func (w *Wrapped[T]) UnmarshalJSON(b []byte) error {
	var m map[string]json.RawMessage
	if err := json.Unmarshal(b, &m); err != nil {
		return err
	}
	for kind, of := range m {
		w.Kind = kind
		return json.Unmarshal(of, &w.Of)
	}
	return nil
}

// ParseBlock parses the code of a DO statement.
func ParseBlock(code string) (*Function, error) { return parseOne("do " + dollarQuoted(code)) }

// dollarQuoted returns a text as a dollar-quoted literal, with a tag that neither the text contains nor its end begins.
func dollarQuoted(text string) string {
	tag := "$body$"
	for i := 0; strings.Contains(text+"$", tag); i++ {
		tag = fmt.Sprintf("$body%d$", i)
	}
	return tag + text + tag
}

// parseOne parses a DO or CREATE FUNCTION statement, and returns the tree of its body.
func parseOne(sql string) (*Function, error) {
	text, err := parse.Procedures(sql)
	if err != nil {
		if message := sqlstate.MessageOf(err); strings.HasPrefix(message, "unrecognized exception condition") { // the parser reports no codes
			err = sqlstate.New(sqlstate.UndefinedObject, "%s", message)
		}
		return nil, err
	}
	var list []Wrapped[Function]
	if err := json.Unmarshal([]byte(text), &list); err != nil {
		return nil, fmt.Errorf("plpgsql: the parser's answer: %w", err)
	}
	if len(list) != 1 {
		return nil, sqlstate.New(sqlstate.SyntaxError, "the code must be a single PL/pgSQL block")
	}
	return &list[0].Of, nil
}

// ParseFunction parses a function. args are its parameters as SQL, such as "a integer".
func ParseFunction(args []string, returns, body string) (*Function, error) {
	return parseOne("create function f(" + strings.Join(args, ", ") + ") returns " + returns + " language plpgsql as " + dollarQuoted(body))
}

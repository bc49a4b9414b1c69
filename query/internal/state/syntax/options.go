package syntax

import (
	"strconv"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// Options are the options of a COPY as strings, by name.
type Options map[string]string

// SetBool sets a Boolean option, if it is given. Without a value it is true.
func (o Options) SetBool(name string, target *bool) error {
	text, given := o[name]
	if !given {
		return nil
	}
	v, err := value.Parse(text, value.Type{Kind: value.Bool})
	if text != "" && err != nil {
		return sqlstate.New(sqlstate.SyntaxError, "%s requires a Boolean value", name)
	}
	*target = text == "" || v.Bool()
	return nil
}

// OptionText returns the value of an option as a string, empty if it has none.
func OptionText(d *pgquery.DefElem) string {
	switch v := d.Arg.GetNode().(type) {
	case *pgquery.Node_Integer:
		return strconv.Itoa(int(v.Integer.Ival))
	case *pgquery.Node_Float:
		return v.Float.Fval
	case *pgquery.Node_Boolean:
		return strconv.FormatBool(v.Boolean.Boolval)
	case *pgquery.Node_TypeName: // a word that is not a keyword
		_, name := parse.QualifiedName(v.TypeName.Names)
		return name
	}
	return d.Arg.GetString_().GetSval()
}

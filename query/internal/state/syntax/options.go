package syntax

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/state/settings"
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

// OptionText returns the value of an option as a string, empty if it has none. An integer counts as a Boolean.
func OptionText(d *pgquery.DefElem) string {
	if b := d.Arg.GetBoolean(); b != nil {
		return settings.OnOff(b.GetBoolval())
	}
	if i := d.Arg.GetInteger(); i != nil {
		return settings.OnOff(i.GetIval() != 0)
	}
	return d.Arg.GetString_().GetSval()
}

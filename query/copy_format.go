package query

import (
	"cmp"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/state/settings"
	"github.com/phantomdb/phantomdb/query/internal/state/syntax"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A CopyFormat is the format of rows in a COPY.
type CopyFormat struct {
	CSV, Binary bool
	// Delimiter separates fields, and Null stands for a null. Quote surrounds fields in CSV, and Escape
	// precedes a quote in them.
	Delimiter, Quote, Escape byte
	Null                     string
	// Header is true if the first line holds the column names. HeaderMatch is true if these must match the columns of the COPY.
	Header, HeaderMatch bool
	// Quoted is true for each column whose fields are always quoted. Empty: none are.
	Quoted []bool
	// ForceNull is true for each column in which a quoted field can also be null. ForceNotNull is true for each column in which no field
	// is null. An empty list selects no column.
	ForceNull, ForceNotNull []bool

	frozen bool
	lists  map[string][]string // by option: the names of columns, or "*"
}

// parseCopyFormat returns the format that the options of a COPY specify, validated. isFrom is true for COPY FROM.
func parseCopyFormat(list []*pgquery.Node, isFrom bool) (f CopyFormat, err error) {
	o, err := f.readOptions(list)
	if err != nil {
		return f, err
	}
	switch strings.ToLower(o["format"]) {
	case "", "text":
		f.Delimiter, f.Null = '\t', `\N`
	case "csv":
		f.CSV, f.Delimiter, f.Quote = true, ',', '"'
	case "binary":
		f.Binary = true
	default:
		return f, sqlstate.New(sqlstate.InvalidParameterValue, "COPY format %q not recognized", o["format"])
	}
	if f.HeaderMatch = isFrom && strings.EqualFold(o["header"], "match"); f.HeaderMatch {
		o["header"] = "on"
	}
	err = cmp.Or(f.setCharacter(o, "delimiter", &f.Delimiter), f.setCharacter(o, "quote", &f.Quote))
	f.Escape = f.Quote
	err = cmp.Or(err, f.setCharacter(o, "escape", &f.Escape), o.SetBool("header", &f.Header), o.SetBool("freeze", &f.frozen))
	if text, given := o["null"]; given {
		f.Null = text
	}
	if err == nil {
		err = f.check(o, isFrom)
	}
	return f, err
}

// readOptions returns the options, and keeps those that name columns for bindOptions.
func (f *CopyFormat) readOptions(list []*pgquery.Node) (syntax.Options, error) {
	o := syntax.Options{}
	for _, n := range list {
		d := n.GetDefElem()
		if _, twice := o[d.Defname]; twice {
			return nil, sqlstate.New(sqlstate.SyntaxError, "conflicting or redundant options")
		}
		o[d.Defname] = syntax.OptionText(d)
		namesColumns := d.Arg.GetList() != nil || d.Arg.GetAStar() != nil
		switch {
		case d.Arg == nil && d.Defname != "header" && d.Defname != "freeze":
			return nil, sqlstate.New(sqlstate.SyntaxError, "%s requires a parameter", d.Defname)
		case namesColumns != strings.HasPrefix(d.Defname, "force_"):
			return nil, sqlstate.New(sqlstate.InvalidParameterValue, "invalid argument to option %q", d.Defname).
				With("", "The options FORCE_QUOTE, FORCE_NULL and FORCE_NOT_NULL take a list of columns in parentheses, and the others one value.")
		case namesColumns:
			names := []string{"*"}
			for i, n := range d.Arg.GetList().GetItems() {
				names = append(names[:i], n.GetString_().GetSval())
			}
			if f.lists == nil {
				f.lists = map[string][]string{}
			}
			f.lists[d.Defname] = names
		}
	}
	return o, nil
}

// setCharacter sets an option that is one character, if it is given.
func (f *CopyFormat) setCharacter(o syntax.Options, name string, target *byte) error {
	text, given := o[name]
	switch {
	case !given:
	case f.Binary || name != "delimiter" && !f.CSV:
		return sqlstate.New(sqlstate.FeatureNotSupported, "COPY %s available only in CSV mode", name)
	case len(text) != 1 || text[0] == '\n' || text[0] == '\r' || text[0] >= 0x80:
		return sqlstate.New(sqlstate.FeatureNotSupported, "COPY %s must be a single one-byte character", name)
	case !f.CSV && strings.Contains(`\.abcdefghijklmnopqrstuvwxyz0123456789`, text):
		return sqlstate.New(sqlstate.InvalidParameterValue, "COPY delimiter cannot be %q", text)
	default:
		*target = text[0]
	}
	return nil
}

// check returns an error if the options conflict or are not supported.
func (f *CopyFormat) check(o syntax.Options, isFrom bool) error {
	_, hasNull := o["null"]
	forceNulls := f.lists["force_null"] != nil || f.lists["force_not_null"] != nil
	switch {
	case f.Binary && hasNull:
		return sqlstate.New(sqlstate.SyntaxError, "cannot specify NULL in BINARY mode")
	case o["encoding"] != "" && !settings.IsUTF8(o["encoding"]):
		return sqlstate.New(sqlstate.FeatureNotSupported, "COPY in encoding %q is not supported", o["encoding"]).
			With("", "Convert the file to UTF-8, for example with iconv.")
	case f.CSV && f.Quote == f.Delimiter:
		return sqlstate.New(sqlstate.InvalidParameterValue, "COPY delimiter and quote must be different")
	case strings.ContainsAny(f.Null, "\r\n"+string(rune(f.Delimiter))) && !f.Binary:
		return sqlstate.New(sqlstate.InvalidParameterValue, "COPY null representation cannot use newline, carriage return or the delimiter")
	case f.frozen && !isFrom, f.Binary && f.Header, f.lists != nil && !f.CSV, f.lists["force_quote"] != nil && isFrom, forceNulls && !isFrom:
		return sqlstate.New(sqlstate.FeatureNotSupported, "COPY with these options is not supported in this direction or format")
	}
	for name := range o {
		if !slices.Contains([]string{"format", "delimiter", "null", "header", "quote", "escape", "freeze", "encoding", "force_quote", "force_null", "force_not_null"}, name) {
			return sqlstate.New(sqlstate.FeatureNotSupported, "COPY option %q is not supported", name)
		}
	}
	return nil
}

// bindOptions resolves the column names of FORCE_QUOTE, FORCE_NULL and FORCE_NOT_NULL to flags by column. It returns
// an error for a name that is not among the COPY's columns.
func (c *Copy) bindOptions() error {
	for _, o := range []struct {
		name   string
		target *[]bool
	}{{"force_quote", &c.Quoted}, {"force_null", &c.ForceNull}, {"force_not_null", &c.ForceNotNull}} {
		names := c.lists[o.name]
		if names == nil {
			continue
		}
		*o.target = make([]bool, len(c.Columns))
		for _, name := range names {
			known := name == "*"
			for i, col := range c.Columns {
				if name == "*" || name == col.Name {
					(*o.target)[i], known = true, true
				}
			}
			if !known {
				return sqlstate.New(sqlstate.InvalidColumnReference, "%s column %q not referenced by COPY", strings.ToUpper(o.name), name)
			}
		}
	}
	return nil
}

package settings

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

func errUnrecognizedSetting(name string) error {
	return sqlstate.New(sqlstate.UndefinedObject, "unrecognized configuration parameter %q", name).SuggestName(name, slices.Collect(maps.Keys(byName)))
}

// Assignment returns the setting that a statement changes, in lower case, and its new value after Check.
// The name is empty for RESET ALL.
func Assignment(set *pgquery.VariableSetStmt) (name, text string, err error) {
	if name = strings.ToLower(set.Name); name == "" {
		return "", "", nil
	}
	text, err = Check(name, AssignedText(name, set.Args), set.Kind == pgquery.VariableSetKind_VAR_SET_VALUE)
	return name, text, err
}

// AssignedText returns the values that SET assigns to a setting as one string.
func AssignedText(name string, args []*pgquery.Node) string {
	var list []string
	for _, a := range args {
		word := ValueText(a)
		if name == SearchPath {
			word = function.QuoteName(word)
		}
		list = append(list, word)
	}
	return strings.Join(list, ", ")
}

// Check checks a new value of a setting, and returns it in the form that SHOW prints. If explicit is false, as for RESET, it only
// checks that the setting can be changed. An unknown name with a dot accepts any value.
func Check(name, text string, explicit bool) (string, error) {
	k, ok := byName[name]
	custom := !ok && strings.Contains(name, ".") // a name with a dot is the client's own setting
	switch {
	case !ok && !custom:
		return "", errUnrecognizedSetting(name)
	case ok && k.check == nil:
		return "", sqlstate.New(sqlstate.CannotChangeNow, "parameter %q cannot be changed", name)
	case custom || !explicit:
		return text, nil
	}
	shown, ok := k.check(text)
	if !ok {
		return "", sqlstate.New(sqlstate.InvalidParameterValue, "invalid value for parameter %q: %q", name, text).
			With("", "The default is "+cmp.Or(k.initial, "empty")+". Some values that PostgreSQL accepts are not supported.")
	}
	if k.limit != nil {
		if hint := k.limit(shown); hint != "" {
			return "", sqlstate.New(sqlstate.FeatureNotSupported, "value %q of parameter %q is not supported", text, name).With("", hint)
		}
	}
	return shown, nil
}

// ValueText returns one value of SET as a string.
func ValueText(n *pgquery.Node) string {
	if cast := n.GetTypeCast(); cast != nil {
		return zoneOfInterval(cast)
	}
	c := n.GetAConst()
	switch v := c.GetVal().(type) {
	case *pgquery.A_Const_Ival:
		return strconv.Itoa(int(v.Ival.GetIval()))
	case *pgquery.A_Const_Fval:
		return v.Fval.GetFval()
	}
	return c.GetSval().GetSval()
}

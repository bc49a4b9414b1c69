package storedsql

import (
	"cmp"
	"strconv"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/parse"
)

// A Reference is the name by which SQL calls a function or an operator. Pin and Namespace can be zero.
type Reference struct {
	Pin             uint32
	Namespace, Name string
	IsOperator      bool
}

// ReferenceOf returns the reference of a part of a syntax tree, and false if that is neither a call nor an operation.
func ReferenceOf(n any) (Reference, bool) {
	switch n := n.(type) {
	case *pgquery.FuncCall:
		namespace, name := parse.QualifiedName(n.Funcname)
		return Reference{Pin: PinOf(n), Namespace: namespace, Name: name}, true
	case *pgquery.A_Expr:
		return OperatorNamed(n.Name), true
	case *pgquery.SubLink:
		if n.OperName != nil {
			return OperatorNamed(n.OperName), true
		}
	}
	return Reference{}, false
}

// OperatorNamed returns the reference of an operator's qualified name.
func OperatorNamed(name []*pgquery.Node) Reference {
	return operatorReference(parse.QualifiedName(name))
}

func operatorReference(qualifier, symbol string) Reference {
	r := Reference{Namespace: qualifier, Name: symbol, IsOperator: true}
	if digits, namespace, ok := strings.Cut(qualifier, "."); ok && strings.HasPrefix(digits, "#") {
		r.Pin, r.Namespace = parseNumber(digits[1:]), namespace
	}
	return r
}

// parseReference converts a match of callPattern. The result has no name for a string.
func parseReference(match []string) Reference {
	if match[2] != "" {
		return operatorReference(unquote(match[1]), match[2])
	}
	return Reference{Pin: parseNumber(match[3]), Namespace: unquote(match[4]), Name: unquote(match[5])}
}

// Qualifier returns what precedes the symbol of an operator, as one name.
func (r Reference) Qualifier() string {
	if r.Pin == 0 {
		return r.Namespace
	}
	return "#" + strconv.FormatUint(uint64(r.Pin), 10) + "." + r.Namespace
}

// SQL returns an operator, or a call up to its opening parenthesis.
func (r Reference) SQL() string {
	switch {
	case r.IsOperator && r.Namespace == "":
		return r.Name
	case r.IsOperator:
		return "OPERATOR(" + function.QuoteName(r.Qualifier()) + "." + r.Name + ")"
	case r.Pin != 0:
		return nameText(PinnedName(r.Pin, r.Namespace, r.Name)...) + "("
	case r.Namespace == "":
		return function.QuoteName(r.Name) + "("
	}
	return function.QuoteName(r.Namespace) + "." + function.QuoteName(r.Name) + "("
}

// RewriteReferences returns stored SQL after change has visited its calls and its qualified operators.
func RewriteReferences(sql string, change func(*Reference)) string {
	return callPattern.ReplaceAllStringFunc(sql, func(text string) string {
		old := parseReference(callPattern.FindStringSubmatch(text))
		r := old
		if r.Name != "" {
			change(&r)
		}
		if r == old {
			return text
		}
		return r.SQL()
	})
}

// RenamePinned returns stored SQL with another name in the references that have a pin.
func RenamePinned(sql string, pin uint32, namespace, name string) string {
	return RewriteReferences(sql, func(r *Reference) {
		if r.Pin == pin {
			r.Namespace, r.Name = namespace, name
		}
	})
}

// FirstReference returns the first call in stored SQL. It has no name if there is none.
func FirstReference(sql string) (first Reference) {
	RewriteReferences(sql, func(r *Reference) { first = cmp.Or(first, *r) })
	return first
}

// OperatorsIn returns the qualified operators of stored SQL.
func OperatorsIn(sql string) (list []Reference) {
	if strings.Contains(sql, "OPERATOR(") {
		RewriteReferences(sql, func(r *Reference) {
			if r.IsOperator {
				list = append(list, *r)
			}
		})
	}
	return list
}

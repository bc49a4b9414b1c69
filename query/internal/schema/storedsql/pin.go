package storedsql

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/types/function"
)

// PinnedName returns the name by which stored SQL calls a function.
func PinnedName(number uint32, namespace, name string) []*pgquery.Node {
	return []*pgquery.Node{pgquery.MakeStrNode("#" + strconv.FormatUint(uint64(number), 10)), pgquery.MakeStrNode(namespace), pgquery.MakeStrNode(name)}
}

// PinOf returns the number of the function that a call is pinned to, 0 if it has no pin.
func PinOf(call *pgquery.FuncCall) uint32 {
	if len(call.Funcname) != 3 {
		return 0
	}
	if digits, ok := strings.CutPrefix(call.Funcname[0].GetString_().GetSval(), "#"); ok {
		return parseNumber(digits)
	}
	return 0
}

// parseNumber returns 0 for anything but a number.
func parseNumber(digits string) uint32 {
	n, err := strconv.ParseUint(digits, 10, 32)
	if err != nil {
		return 0
	}
	return uint32(n)
}

const (
	quotedName = `"(?:[^"]|"")+"`
	anyName    = `[\pL_][\pL\d_$]*|` + quotedName
)

// callPattern matches a qualified operator with its schema and its symbol, or a call with its pin, its schema and its name. It also matches
// strings and quoted names, to skip them.
var callPattern = regexp.MustCompile(`OPERATOR\((` + anyName + `)\.([^)]+)\)|(?:(?:"#(\d+)"\.)?(` + anyName + `)\.)?(` + anyName + `)\(|'(?:[^']|'')*'|` + quotedName)

// PinsOfCalls returns the pins of the calls of a qualified name in stored SQL, with 0 for a call that has none.
func PinsOfCalls(sql, namespace, name string) (pins []uint32) {
	if !Mentions(sql, name) {
		return nil
	}
	for _, m := range callPattern.FindAllStringSubmatch(sql, -1) {
		if r := parseReference(m); r.Name == name && (r.Namespace == namespace || (r.Namespace == "" && hasGroupingSets(sql))) {
			pins = append(pins, r.Pin)
		}
	}
	return pins
}

// CallsByName reports whether stored SQL has a call of a qualified name without a pin. It allocates nothing if all such calls have one.
func CallsByName(sql, namespace, name string) bool {
	if function.QuoteName(name) != name || function.QuoteName(namespace) != namespace || hasGroupingSets(sql) { // beyond the scan below
		return slices.Contains(PinsOfCalls(sql, namespace, name), 0)
	}
	for at := 0; ; at += len(name) {
		i := strings.Index(sql[at:], name)
		if i < 0 {
			return false
		}
		at += i
		before, qualified := strings.CutSuffix(sql[:at], ".")
		before, inNamespace := strings.CutSuffix(before, namespace)
		if qualified && inNamespace && strings.HasPrefix(sql[at+len(name):], "(") && !strings.HasSuffix(before, `".`) {
			return slices.Contains(PinsOfCalls(sql, namespace, name), 0)
		}
	}
}

// hasGroupingSets reports whether a query can have grouping sets. Releases up to 0.3.0 stored its calls without their schemas.
func hasGroupingSets(sql string) bool {
	return strings.Contains(sql, "GROUPING SETS") || strings.Contains(sql, "ROLLUP") || strings.Contains(sql, "CUBE")
}

func unquote(name string) string {
	if !strings.HasPrefix(name, `"`) {
		return name
	}
	return strings.ReplaceAll(name[1:len(name)-1], `""`, `"`)
}

// Repin returns stored SQL with other numbers in its pins. It removes the pins that numbers lacks.
func Repin(sql string, numbers map[uint32]uint32) string {
	if !strings.Contains(sql, `"#`) {
		return sql
	}
	return RewriteReferences(sql, func(r *Reference) { r.Pin = numbers[r.Pin] })
}

// WithoutPins returns stored SQL as a client could write it.
func WithoutPins(sql string) string { return Repin(sql, nil) }

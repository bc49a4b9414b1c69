package statmix

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqllex"
	"github.com/phantomdb/phantomdb/harness/internal/drive/pgbench"
)

// squashed follows the first item of a list whose length is unknown. PostgreSQL 18 writes it.
const squashed = "/*, ... */"

const cast = `::(?:"[^"]+"|[\w.]+)(?:\[\])?`

var (
	// The view replaces constants also where a parameter is no SQL.
	typedConstant = regexp.MustCompile(`(?i)\b(interval|date|timestamptz|timestamp(?: with(?:out)? time zone)?|time|uuid|jsonb?) (\$\d+)`)
	extractField  = regexp.MustCompile(`(?i)\bextract ?\( ?(\$\d+) from `)
	// wrappers have a query in their only group.
	prepared = regexp.MustCompile(`(?i)^prepare .*?\bas (.*)`)
	cursor   = regexp.MustCompile(`(?i)^declare .*? cursor (?:with(?:out)? hold )?for (.*)`)
	copyOut  = regexp.MustCompile(`(?i)^copy ?\((.*)\) ?to `)
	copyIn   = regexp.MustCompile(`(?i)^copy .*\bfrom (stdin|program|')`)
	// holdsQuery matches the other statements that run a query.
	holdsQuery = regexp.MustCompile(`(?i)^(do\b|create (\w+ ){0,2}(table|materialized view) .*\bas[ (]+(select|with|table|execute)\b)`)

	insertOfArrays = regexp.MustCompile(`(?i)^insert .*\bunnest ?\(`)
	// In arrayParameter the inner cast is the driver's, for the values of one call.
	arrayParameter = regexp.MustCompile(`(?:\((\$\d+)(?:` + cast + `)?\)|(\$\d+))(::[\w ]+(?:\([\d, ]+\))?\[\])`)
	squashedItem   = regexp.MustCompile(`\$\d+((?:` + cast + `)*) ` + regexp.QuoteMeta(squashed))
)

var leadingCast = regexp.MustCompile(`^` + cast)

// tokensOf returns the lexemes of SQL, with a cast as one, and with a space for each run of blanks and comments. Only squashed stays.
func tokensOf(sql string) (tokens []string) {
	for sql != "" {
		kind, n := sqllex.First(sql)
		if sql[0] == ':' {
			n = max(n, len(leadingCast.FindString(sql)))
		}
		switch {
		case kind != sqllex.Space && kind != sqllex.Comment:
			tokens = append(tokens, sql[:n])
		case sql[:n] == squashed:
			tokens = append(tokens, " "+squashed)
		case !strings.HasPrefix(sql[n:], squashed) && (len(tokens) == 0 || tokens[len(tokens)-1] != " "):
			tokens = append(tokens, " ")
		}
		sql = sql[n:]
	}
	return tokens
}

// oneLine returns a text of the view as SQL in one line.
func oneLine(query string) string {
	query = strings.Join(tokensOf(query), "")
	query = strings.Trim(extractField.ReplaceAllString(typedConstant.ReplaceAllString(query, "$2::$1"), "date_part($1, "), " ;")
	if insertOfArrays.MatchString(query) { // each element needs its own value
		query = arrayParameter.ReplaceAllString(query, "(ARRAY[$1$2 "+squashed+"])$3")
	}
	return query
}

// replaceParameters replaces each parameter for which valueOf returns a text.
func replaceParameters(sql string, valueOf func(number int) string) string {
	var out strings.Builder
	for kind, text := range sqllex.All(sql) {
		if kind == sqllex.Parameter {
			n, _ := strconv.Atoi(text[1:]) // the server has accepted it
			text = cmp.Or(valueOf(n), text)
		}
		out.WriteString(text)
	}
	return out.String()
}

func substitute(sql string, values map[int]string) string {
	return replaceParameters(sql, func(n int) string { return values[n] })
}

// parametersOf returns the numbers of the parameters of a text, in ascending order.
func parametersOf(sql string) (numbers []int) {
	replaceParameters(sql, func(n int) string {
		numbers = append(numbers, n)
		return ""
	})
	slices.Sort(numbers)
	return slices.Compact(numbers)
}

// renumber closes the gaps between the numbers of the parameters.
func renumber(sql string) string {
	dense := map[int]string{}
	for i, n := range parametersOf(sql) {
		dense[n] = fmt.Sprint("$", i+1)
	}
	return substitute(sql, dense)
}

// expandLists gives a length to the lists that have none.
func expandLists(sql string, length int) string {
	last := slices.Max(append(parametersOf(sql), 0))
	return squashedItem.ReplaceAllStringFunc(sql, func(text string) string {
		items, casts := []string{strings.TrimSuffix(text, " "+squashed)}, squashedItem.FindStringSubmatch(text)[1]
		for len(items) < length {
			last++
			items = append(items, fmt.Sprint("$", last, casts))
		}
		return strings.Join(items, ", ")
	})
}

// A shaper makes the text that statements share if they differ only in the lengths of their lists.
type shaper struct {
	tokens []string
	// hasValues says that the view has kept the constants.
	hasValues bool
}

// A driver casts a date, but not a null in its place.
var castValue = regexp.MustCompile(`\$ (?:` + cast + ` )+`)

// group consumes tokens up to the end of their parentheses, brackets or CASE. An item of a list that repeats the one before is left out.
func (s *shaper) group(isList bool) string {
	var items []string
	var item strings.Builder
	previous, lastRow := "", ""
	endItem := func() {
		text := item.String()
		item.Reset()
		if isList {
			text = castValue.ReplaceAllLiteralString(text, "$ ")
		}
		if text != "" && (!isList || len(items) == 0 || items[len(items)-1] != text) {
			items = append(items, text)
		}
	}
	for len(s.tokens) > 0 {
		token := s.tokens[0]
		s.tokens = s.tokens[1:]
		kind, _ := sqllex.First(token)
		if kind != sqllex.QuotedName && kind != sqllex.String {
			token = strings.ToLower(token)
		}
		switch {
		case token[0] == ' ':
			continue
		case token == ")" || token == "]" || token == "end":
			endItem()
			return strings.Join(items, ",")
		case token == "," && lastRow != "":
			continue
		case token == "(" && (previous == "values" || lastRow != ""):
			if row := "(" + castValue.ReplaceAllLiteralString(s.group(false), "$ ") + ")"; row != lastRow {
				item.WriteString(row)
				lastRow = row
			}
			continue
		case token == "(" || token == "[" || token == "case":
			item.WriteString(token + s.group(previous == "in" || previous == "array" || token == "case") + ")")
		case token == "," || token == "when" || token == "else":
			endItem()
		case kind == sqllex.Parameter || (s.hasValues && (kind == sqllex.String || kind == sqllex.Number)):
			item.WriteString("$ ")
		default:
			item.WriteString(token + " ")
		}
		previous, lastRow = token, ""
	}
	endItem()
	return strings.Join(items, ",")
}

// A family is the sum of the recorded statements with one shape.
type family struct {
	Statement
	shape string
	roles []string
	// typical is the member whose lists have the median length. Its Query is one line, and no cursor.
	typical Statement
	// isCounted is false if the rows and buffers of typical are not those of its Query.
	isCounted bool
}

// groupByShape returns the families of statements, those with the most time first.
func groupByShape(statements []Statement) (all []*family) {
	members := map[string][]Statement{}
	for _, st := range statements {
		f := &family{Statement: Statement{Query: st.Query, Role: st.Role}}
		st.Query = oneLine(st.Query)
		f.isCounted = !cursor.MatchString(st.Query) && !copyIn.MatchString(st.Query) // a cursor's work counts for FETCH
		hasValues := slices.Contains([]string{"declare", "copy", "call"}, firstWord(st.Query))
		for _, wrapper := range []*regexp.Regexp{prepared, cursor, copyOut} {
			if m := wrapper.FindStringSubmatch(st.Query); m != nil {
				st.Query = m[1]
			}
		}
		for s := (shaper{tokensOf(st.Query), hasValues}); len(s.tokens) > 0; {
			f.shape += s.group(false)
		}
		if !f.isCounted {
			f.shape += "uncounted"
		}
		if members[f.shape] == nil {
			all = append(all, f)
		}
		members[f.shape] = append(members[f.shape], st)
	}
	for _, f := range all {
		f.summarize(members[f.shape])
	}
	slices.SortStableFunc(all, func(a, b *family) int { return cmp.Compare(b.Milliseconds, a.Milliseconds) })
	return all
}

func (f *family) summarize(members []Statement) {
	for _, st := range members {
		f.add(st)
		if !slices.Contains(f.roles, st.Role) {
			f.roles = append(f.roles, st.Role)
		}
	}
	slices.SortStableFunc(members, func(a, b Statement) int { return len(a.Query) - len(b.Query) })
	calls := 0.0
	for _, st := range members {
		if 2*calls <= f.Calls {
			f.typical.Query = st.Query
		}
		calls += st.Calls
	}
	for _, st := range members {
		if st.Query == f.typical.Query {
			f.typical.add(st)
		}
	}
}

func firstWord(sql string) string {
	if parts := pgbench.Split(sql); len(parts) > 0 {
		return parts[0].FirstWord
	}
	return ""
}

// usesRows reports whether a statement may read or change rows. DDL does not count.
func usesRows(sql string) bool {
	return slices.Contains([]string{"select", "with", "table", "values", "insert", "update", "delete", "merge", "call", "copy", "truncate", "refresh"}, firstWord(sql))
}

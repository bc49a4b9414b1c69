package statmix

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
	"github.com/phantomdb/phantomdb/harness/internal/explain/diagnosis"
)

// functionsQuery returns the user's functions.
const functionsQuery = `select proname, array_to_string(proargnames, ','), prosrc from pg_proc p where oid >= 16384
	and not exists (select from pg_depend where objid = p.oid and deptype = 'e')`

// bindArguments ties the arguments of the user's functions to the columns that their bodies compare them with.
func (a *analysis) bindArguments(functions []sqlrows.Row) {
	for _, function := range functions {
		if !slices.Contains(a.calls, function[0]) {
			continue
		}
		a.mayWrite = true
		references, names, body := map[*diagnosis.Table]*reference{}, strings.Split(function[1], ","), function[2]
		for _, arg := range a.arguments {
			name := fmt.Sprintf(`\$%d`, arg.position+1)
			if arg.position < len(names) && names[arg.position] != "" {
				name += "|" + regexp.QuoteMeta(names[arg.position])
			}
			m := regexp.MustCompile(`(?i)(?:where|and|on)\s+(?:\w+\.)?"?(\w+)"?\s*=\s*(?:\w+\.)?(?:` + name + `)\b`).FindStringSubmatchIndex(body)
			if arg.function != function[0] || m == nil {
				continue
			}
			if t, key := a.nearestTable(strings.ToLower(body[:m[0]]), body[m[2]:m[3]]); t != nil {
				if references[t] == nil {
					references[t] = a.newReference(t)
				}
				a.aggregates = true
				a.bindNumber(column{ref: references[t], sql: key}, arg.parameter, asValue, 0)
			}
		}
	}
}

// nearestTable returns the table with a column that a text names last, and the SQL of that column.
func (a *analysis) nearestTable(text, name string) (nearest *diagnosis.Table, key string) {
	last := -1
	for _, t := range a.schema.Tables {
		i := slices.IndexFunc(t.Columns, func(c diagnosis.Column) bool { return strings.EqualFold(c.Name, name) })
		if at := strings.LastIndex(text, strings.ToLower(t.Name)); i >= 0 && at > last && t.Query == "" {
			nearest, key, last = t, t.Columns[i].SQL, at
		}
	}
	return nearest, key
}

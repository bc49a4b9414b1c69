package statmix

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/drive/pgbench"
	"github.com/phantomdb/phantomdb/harness/internal/read/statementtimes"
	"github.com/phantomdb/phantomdb/harness/internal/study/dbcopy"
)

// A Sampled statement is a recorded one with many sets of values. A workload has typical values, but a plan fails for the others.
type Sampled struct {
	Query string
	Roles []string
	// Calls are SQL with values, those with the most different plans first. Other statements may precede the recorded one, to prepare its rows.
	Calls []string
	// Doubt says why there are none.
	Doubt string

	mayWrite bool
}

// A searchedKey is a key that a script compares with a variable for equality.
type searchedKey struct {
	table, key, variable string
	isArray              bool
}

const (
	// commonValues of each searched key are tried, which is as many as PostgreSQL's planner knows. The first topValues come before all others.
	commonValues, topValues = 100, 3
	// Each choice gives sampledCalls.
	sampledCalls = 4
)

// unusualChoices vary what a plan depends on.
var unusualChoices = []choice{
	{}, {followsJoins: true}, {isOpen: true}, {isNarrow: true}, {misses: true}, {isUnlimited: true}, {rowsPerValue: 1e12}, {flipsPattern: true},
	{alternative: 1}, {alternative: 2}, {keepsRow: true}, {keepsRow: true, removesChildren: true},
}

// SampleCalls finds values on a copy for those statements that read or change rows, and runs none. Queries come first: a change that is
// rolled back leaves dead rows.
func SampleCalls(ctx context.Context, statements []Statement, copied dbcopy.Copy) (all []Sampled, err error) {
	b, err := openBuilder(ctx, copied)
	if err != nil {
		return nil, err
	}
	defer b.close(ctx)
	for _, f := range groupByShape(statements) {
		f.typical.Query = insertFor(b.schema, f.typical.Query)
		if !usesRows(f.typical.Query) || isOfCatalog(b.schema, f.Query) || slices.Contains(unrepeatable, firstWord(f.typical.Query)) {
			continue
		}
		all = append(all, b.sampleCalls(ctx, f))
		if b.conn.IsClosed() || ctx.Err() != nil {
			return nil, cmp.Or(ctx.Err(), fmt.Errorf("the copy has closed the connection: %s", all[len(all)-1].Doubt))
		}
	}
	order := map[bool]int{true: 1}
	slices.SortStableFunc(all, func(a, b Sampled) int { return order[a.mayWrite] - order[b.mayWrite] })
	return all, nil
}

func (b *builder) sampleCalls(ctx context.Context, f *family) Sampled {
	result := Sampled{Query: f.Query, Roles: f.roles}
	add := func(calls []string, err error) {
		if err != nil {
			result.Doubt = cmp.Or(result.Doubt, err.Error())
		}
		for _, sql := range calls {
			if !slices.Contains(result.Calls, sql) {
				result.Calls = append(result.Calls, sql)
			}
		}
	}
	var first *script
	addCommon := func(from, to int) {
		for rank := from; first != nil && rank < to; rank++ {
			for _, k := range first.searched {
				add(b.callWithCommonValue(ctx, first, k, rank))
			}
		}
	}
	for _, c := range unusualChoices {
		s, err := b.newScript(ctx, f, c)
		if err != nil {
			add(nil, err)
			continue
		}
		if first == nil {
			first, result.mayWrite = s, s.mayWrite
			addCommon(0, topValues)
		}
		add(b.callsOf(ctx, s, s.body, sampledCalls))
	}
	addCommon(topValues, commonValues)
	return result
}

// callWithCommonValue returns a call in which a key has its most common value, or a later one, if several rows have that. A sample can miss
// the value, since its rows may share a few pages.
func (b *builder) callWithCommonValue(ctx context.Context, s *script, k searchedKey, rank int) ([]string, error) {
	rows, err := b.query(ctx, fmt.Sprintf("select (%s)::text from %s where %[1]s is not null group by 1 having count(*) > 1 order by count(*) desc, 1 limit %[3]d",
		k.key, k.table, commonValues))
	if rank >= len(rows) {
		return nil, err
	}
	value := rows[rank][0]
	if k.isArray {
		value = `{"` + elementEscapes.Replace(value) + `"}`
	}
	return b.callsOf(ctx, s, fmt.Sprintf("%s\\sample %s (%s)\n%s", strings.TrimSuffix(s.body, s.statements), k.variable, literal(value), s.statements), 1)
}

// callsOf returns what some runs of a body of a script would send.
func (b *builder) callsOf(ctx context.Context, s *script, body string, runs int) (calls []string, err error) {
	parsed, err := pgbench.Parse(File, body)
	if err != nil {
		return nil, err
	}
	client, err := b.newClient(ctx, s)
	for ; runs > 0 && err == nil; runs-- {
		var statements []string
		_, err = client.Walk(ctx, parsed, func(key statementtimes.Key, example statementtimes.Example, _ func() error) error {
			if !slices.Contains([]string{"begin", "set", "rollback"}, firstWord(key.Text)) {
				statements = append(statements, example.SQL)
			}
			return nil
		})
		if err == nil {
			calls = append(calls, strings.Join(statements, "\n"))
		}
	}
	return calls, err
}

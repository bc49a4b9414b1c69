package exec

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/released"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/value"
)

var describeTo = flag.String("describe", "", "`file` for what this program sends, when its format is released: ../internal/base/released/FORMAT.txt")

// sentRels are the operators that fragments are made of, as init registers them.
var sentRels = []any{
	fragment{}, plan.Scan{}, plan.Filter{}, plan.Project{}, plan.Join{}, plan.Aggregate{}, plan.Partial{}, plan.Sort{}, plan.Limit{},
	plan.Received{}, plan.Values{}, plan.Set{}, plan.BloomProbe{}, plan.Lookup{}, plan.Window{}, plan.Expand{},
}

// lastOf are the last enumerators of each type that is sent.
var lastOf = []any{plan.Let, plan.GreaterEqual, plan.Anti, plan.Except, plan.Groups, catalog.Reference, catalog.SetDefault, value.Char, plan.ConflictingCollations}

// described is what fragments of this program can be made of, as package released has it.
func described(tb testing.TB) []string {
	tb.Helper()
	lines, seen := map[string]bool{}, map[reflect.Type]bool{}
	var walk func(reflect.Type)
	walk = func(t reflect.Type) {
		if seen[t] {
			return
		}
		seen[t] = true
		switch t.Kind() {
		case reflect.Pointer, reflect.Slice, reflect.Array:
			walk(t.Elem())
		case reflect.Uint8:
			listed := slices.ContainsFunc(lastOf, func(last any) bool { return reflect.TypeOf(last) == t })
			assert.True(tb, listed || t.PkgPath() == "", "add the last enumerator of %v to lastOf", t)
		case reflect.Struct:
			if t == reflect.TypeFor[value.Value]() || reflect.PointerTo(t).Implements(reflect.TypeFor[wireNamed]()) {
				return
			}
			lines["type "+wireType(t)] = true
			for i := range t.NumField() {
				if f := t.Field(i); f.IsExported() {
					lines[fieldLine(t, f)] = true
					walk(f.Type)
				}
			}
		}
	}
	for _, r := range sentRels {
		walk(reflect.TypeOf(r))
	}
	for _, last := range lastOf {
		for n := range reflect.ValueOf(last).Uint() + 1 {
			lines[fmt.Sprintf("enumerator %T %d", last, n)] = true
		}
	}
	return append(slices.Sorted(maps.Keys(lines)), function.WireIDs()...)
}

// The encoding of everything in a released format must not change. Additions are allowed: fragments
// with them are only sent once the cluster's format has them.
func TestWireFormat(t *testing.T) {
	today := described(t)
	if *describeTo != "" {
		require.NoError(t, os.WriteFile(*describeTo, []byte(strings.Join(today, "\n")+"\n"), 0o600))
	}
	for _, line := range released.Lines("") {
		if strings.Contains(line, " removed") { // it keeps the place of an overload that no node sends
			continue
		}
		require.Contains(t, today, line, "nodes of an earlier version send this, or would misunderstand what is there instead: "+
			"leave it, and add a field, enumerator or function of another name")
	}
	require.GreaterOrEqual(t, released.Since("nothing"), uint64(meta.Format), "a format was added: describe the one before it with -describe, from its release")
	for _, line := range today {
		require.LessOrEqual(t, released.Since(line), uint64(meta.Format), "%s: the latest release lacks this, so it would never be sent: raise meta.Format", line)
	}
}

// Nodes of earlier versions know the operator that applies a Bloom filter by its former name.
func TestRenamedOperatorKeepsItsWireName(t *testing.T) {
	f := fragment{Rel: &plan.BloomProbe{Input: &plan.Values{Columns: []plan.ID{1}}, N: 1}}
	code, err := f.encode()
	require.NoError(t, err)
	require.Contains(t, string(code), "*plan.Sifted")
	format, what := f.minFormat()
	require.EqualValues(t, meta.MinFormat, format, what)
}

// minFormat finds everything in a fragment that meta.MinFormat does not have.
func TestFormatNeededByFragment(t *testing.T) {
	column := &plan.Expr{Op: plan.Column, ID: 1, Type: value.Type{Kind: value.Int4}}
	abs := function.Scalars("abs")[0]
	for name, c := range map[string]struct {
		f    fragment
		what string
	}{
		"released":     {fragment{&plan.Filter{Input: &plan.Values{Columns: []plan.ID{1}}, Cond: &plan.Expr{Op: plan.Call, Func: abs, Args: []*plan.Expr{column}}}, []plan.ID{1}}, ""},
		"operator":     {fragment{&plan.Limit{Input: &unreleased{}}, nil}, "type exec.unreleased"},
		"enumerator":   {fragment{&plan.Limit{Count: &plan.Expr{Op: 200}}, nil}, "enumerator plan.Op 200"},
		"kind":         {fragment{&plan.Received{Types: []value.Type{{Kind: 99}}}, nil}, "enumerator value.Kind 99"},
		"function":     {fragment{&plan.Filter{Cond: &plan.Expr{Func: &function.Scalar{Name: "abs", Args: []value.Kind{value.Bytea}}}}, nil}, "scalar abs 8>0"},
		"window":       {fragment{&plan.Window{Funcs: []plan.Windowed{{Name: "median_of"}}}, nil}, "window median_of"},
		"inside table": {fragment{&plan.Scan{Table: &catalog.Table{Columns: []catalog.Column{{Type: value.Type{Kind: 99}}}}}, nil}, "enumerator value.Kind 99"},
	} {
		t.Run(name, func(t *testing.T) {
			format, what := c.f.minFormat()
			require.Equal(t, c.what, what)
			require.Equal(t, c.what != "", format > meta.MinFormat)
		})
	}
}

// An unreleased operator is in no released format.
type unreleased struct{ plan.Values }

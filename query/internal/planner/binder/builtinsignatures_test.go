package binder_test

import (
	"flag"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

const signaturesQuery = `
with types as (
  select oid, case when typcategory = 'A' and starts_with(typname, '_') then substr(typname, 2) || '[]' else typname end as name from pg_type
), routines as (
  select oprname as name, array_remove(array[oprleft, oprright], 0) as types, false as is_variadic, 0 as defaults
  from pg_operator where oprnamespace = 'pg_catalog'::regnamespace
  union all
  select proname, array(select unnest(proargtypes)), provariadic <> 0, pronargdefaults
  from pg_proc where pronamespace = 'pg_catalog'::regnamespace and not proargtypes::oid[] && '{internal,cstring}'::regtype[]::oid[]
), signatures as (
  select r.name, (
    select '(' || coalesce(string_agg(concat(t.name, case when is_variadic and n = cardinality(types) then '...' end,
      case when n > cardinality(types) - defaults then '=' end), ',' order by n), '') || ')'
    from unnest(types) with ordinality u (oid, n) join types t using (oid)) as signature
  from routines r
)
select name || ' ' || string_agg(signature, ' ' order by signature collate "C") from signatures group by name order by name`

// builtinsignatures.txt has PostgreSQL's declarations of all operators, and of the functions that PhantomDB has.
//
//	go test ./query/internal/planner/binder -run TestBuiltInSignatures -rewrite
func TestBuiltInSignatures(t *testing.T) {
	slowtest.Mark(t)
	const file = "builtinsignatures.txt"
	mood := &catalog.Type{Number: 1, Name: "mood"}
	s := &script{types: map[string]*catalog.Type{mood.QualifiedName(): mood}}
	lines := slices.DeleteFunc(postgres.Need(t).Ask(t)([]string{signaturesQuery})[0].Rows, func(line string) bool {
		name, signatures, _ := strings.Cut(line, " ")
		isOperator := !strings.ContainsAny(name, "abcdefghijklmnopqrstuvwxyz")
		return !isOperator && !slices.ContainsFunc(strings.Fields(signatures), func(types string) bool { return hasFunction(t, s.schema(), name, types) })
	})
	want := strings.Join(lines, "\n") + "\n"
	if flag.Lookup("rewrite").Value.String() == "true" {
		require.NoError(t, os.WriteFile(file, []byte(want), 0o600))
	}
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Equal(t, want, strings.ReplaceAll(string(text), "\r\n", "\n"))
}

// hasFunction reports whether the binder finds a function for nulls of the types of a signature.
func hasFunction(t *testing.T, schema *catalog.Schema, name, types string) bool {
	samples := map[string]string{
		"any": "int4", "anyelement": "int4", "anynonarray": "int4", "anycompatible": "int4", "anyarray": "int4[]", "anycompatiblearray": "int4[]",
		"anyenum": "mood", "anyrange": "int4range", "anymultirange": "int4multirange",
	}
	args := strings.FieldsFunc(strings.ReplaceAll(types, "[]...", ""), func(r rune) bool { return strings.ContainsRune("(,.)", r) })
	args = slices.DeleteFunc(args, func(typ string) bool { return strings.HasSuffix(typ, "=") })
	for i, typ := range args {
		if sample, ok := samples[typ]; ok {
			typ = sample
		}
		args[i] = "null::" + typ
	}
	sql := `select "` + name + `"(` + strings.Join(args, ", ") + ")"
	list, err := parse.Parse(sql)
	require.NoError(t, err, sql)
	_, err = binder.Bind(schema, sql, list[0].Stmt.GetSelectStmt(), nil)
	lacksType := err != nil && strings.HasPrefix(sqlstate.MessageOf(err), "type ")
	return !lacksType && sqlstate.Of(err) != sqlstate.UndefinedFunction
}

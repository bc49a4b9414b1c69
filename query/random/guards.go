package random

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/phantomdb/phantomdb/query/internal/sqltest/corpus"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
)

// A failingForm is an expression with an @ for each argument, and arguments for which it succeeds and fails.
type failingForm struct {
	form             string
	types, good, bad []string
}

// candidateForms returns the calls of all functions without an effect, and operators and casts, with the types of their arguments.
func candidateForms(r *rand.Rand) (list []failingForm) {
	for _, c := range testedCalls {
		if len(c.args) == 0 || slices.ContainsFunc(function.Scalars(c.name), func(f *function.Scalar) bool { return f.Volatile || f.Session }) {
			continue
		}
		f := failingForm{form: c.name + "(" + strings.TrimSuffix(strings.Repeat("@, ", len(c.args)), ", ") + ")"}
		for _, k := range c.args {
			if types := typesOfKind[k]; types != nil {
				f.types = append(f.types, types[0])
			} else {
				f.types = append(f.types, pick(r, edgeTypes).typ)
			}
		}
		list = append(list, f)
	}
	for _, t := range edgeTypes {
		list = append(list, failingForm{form: "@::" + t.typ, types: []string{"text"}}, failingForm{form: "@::" + pick(r, edgeTypes).typ, types: []string{t.typ}},
			failingForm{form: "-@", types: []string{t.typ}}, failingForm{form: "@ " + pick(r, operators) + " @", types: []string{t.typ, t.typ}})
	}
	r.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	return list
}

// findArguments tries edge cases as the arguments of a form, and reports whether it has found good ones and bad ones.
func (f *failingForm) findArguments(r *rand.Rand, run Run) bool {
	const tries, maxResultBytes = 16, 200
	for range tries {
		args := make([]string, len(f.types))
		for i, typ := range f.types {
			args[i] = edgeConstant(r, typ)
			if words := functionWords[strings.Split(f.form, "(")[0]]; words != nil && typ == "text" {
				args[i] = quoteText(pick(r, words)) + "::text"
			}
		}
		rows, err := run("select (" + substitute(f.form, args) + ")::text")
		switch code := codeOf(err); {
		case err == nil && !rows[0][0].IsNull() && len(rows[0][0].Text()) <= maxResultBytes:
			f.good = args
		case err != nil && strings.HasPrefix(string(code), "22"):
			if _, err := run("select " + strings.Join(args, ", ")); err == nil {
				f.bad = args
			}
		}
		if f.good != nil && f.bad != nil {
			return true
		}
	}
	return false
}

// The templates of Guards. Both tables have the columns id, k, ok and note. A row is ok if its k, which follows from its id, is low. Only the
// other rows have bad arguments. F(x) is the failing form for the row x.
var (
	// guardedValues are texts that cannot fail if the row o is ok.
	guardedValues = []string{
		"F(o)",
		"(select F(o))",
		"(select F(i) from guard_inner i where i.id = o.id)",
		"(select F(i) from guard_inner i where i.id = o.id and F(i) <> 'x')",
		"(select F(o) from guard_inner i where i.id = o.id)",
		"(select max(F(i)) from guard_inner i where i.k = o.k)",
		"(select max(F(o) || i.note) from guard_inner i where i.k = o.k)",
		"(select string_agg(i.id::text, ',' order by F(i), i.id) from guard_inner i where i.k = o.k)",
		"(select count(distinct F(i)) from guard_inner i where i.k <= o.k)::text",
		"(select count(*) from guard_inner i where i.k = o.k and F(i) <> 'x')::text",
		"(select count(*) from guard_inner i where F(i) <> 'x' and i.k = o.k)::text",
		"(select count(*) from guard_inner i where i.k = o.k and F(i) = o.note)::text",
		"(select count(*) from guard_inner i where i.k = o.k and F(o) <> 'x')::text",
		"(select count(*) from guard_inner i where i.note = F(o))::text",
		"(select count(*) from guard_inner i where i.k = o.k and F(i) = F(o))::text",
		"(select count(*) filter (where F(i) <> 'x') from guard_inner i where i.k = o.k)::text",
		"(select count(*) from guard_inner i where i.k = o.k having max(F(i)) <> 'x')::text",
		"(select count(*) from (select F(i) from guard_inner i where i.k = o.k group by 1) g)::text",
		"(select max(F(i)) from guard_inner i join guard_outer p on p.id = i.id where i.k = o.k)",
		"(select count(*) from guard_inner i join guard_outer p on p.note = F(i) where i.k = o.k)::text",
		"(select count(*) from guard_outer p join guard_inner i on p.note = F(i) where i.k = o.k)::text",
		"(select count(*) from guard_inner i join guard_outer p on p.id = i.id and p.note <> F(i) where i.k = o.k)::text",
		"(select count(p.id) from guard_inner i left join guard_outer p on p.note = F(i) where i.k = o.k)::text",
		"(select count(i.id) from guard_outer p left join guard_inner i on p.note = F(i) and i.k = o.k)::text",
		"(select count(*) from guard_inner i join guard_outer p on p.note = F(i) join guard_inner j on j.id = p.id where i.k = o.k)::text",
		"(exists (select from guard_inner i join guard_outer p on p.note = F(i) where i.k = o.k))::text",
		"(select F(i) from guard_inner i where i.k = o.k order by i.id limit 1)",
		"(select i.id::text from guard_inner i where i.k = o.k and F(i) <> 'x' order by i.id desc limit 1)",
		"(select i.id::text from guard_inner i where i.k = o.k order by F(i), i.id limit 1)",
		"(select max(u) from unnest(array[F(o), 'x']) u)",
		"(select count(*) from generate_series(0, length(F(o))))::text",
		"(exists (select from unnest(array[F(o)]) u where u <> 'x'))::text",
		"(exists (select from guard_inner i where i.k = o.k and F(i) <> 'x'))::text",
		"(o.note in (select F(i) from guard_inner i where i.k = o.k))::text",
		"(select max((select F(j) from guard_inner j where j.id = i.id)) from guard_inner i where i.k = o.k)",
		"(select max((select min(F(j)) from guard_inner j where j.k = i.k)) from guard_inner i where i.id = o.id)",
		"(select max(n) from (select count(F(i)) over (order by i.id) n from guard_inner i where i.k = o.k) w)::text",
	}
	// failingValues are texts that always fail.
	failingValues = []string{
		"(select max(F(i)) from guard_inner i)",
		"(select F(i) from guard_inner i where i.id = 5)",
		"(select i.note from guard_inner i)",
		"(with w as materialized (select i.k, F(i) v from guard_inner i) select max(w.v) from w where w.k = o.k)",
		"(o.note in (select F(i) from guard_inner i))::text",
		"(select count(*) from guard_inner i where F(i) = o.note)::text",
		"(select max(g.v) from (select i.k, max(F(i)) v from guard_inner i group by i.k offset 0) g where g.k = o.k)",
	}
	// guardForms are texts that compute V only if the condition C is true.
	guardForms = []string{
		"case when C then V end", "case when not (C) then 'x' else V end", "case when o.id < 0 then 'x' when C then V end", "case C when true then V end",
		"coalesce(case when not (C) then 'x' end, V)", "(not (C) or V is null)::text", "(C and V is null)::text",
	}
	// unguardedPositions compute the text G for all rows.
	unguardedPositions = []string{
		"select o.id, G from guard_outer o",
		"select o.id, G from guard_outer o where o.id = 5",
		"select o.id, G from guard_outer o where o.id in (2, 6)",
		"select o.id, G from guard_outer o order by o.id desc limit 7",
		"select o.id from guard_outer o where G <> 'x'",
		"select o.id from guard_outer o order by G, o.id limit 5",
		"select o.k, max(G) from guard_outer o group by o.k",
		"select o.id, count(G) over (partition by o.k) from guard_outer o",
		"select o.id, q.id from guard_outer o left join guard_inner q on q.id = o.id and G <> 'x'",
		"select q.id, (select max(G) from guard_outer o where o.k = q.k) from guard_inner q",
		"update guard_outer o set result = G returning id, result",
	}
	// guardedPositions compute the text V only for the rows that pass the condition C.
	guardedPositions = []string{
		"select o.id, V from guard_outer o where C",
		"select o.id from guard_outer o where C and V <> 'x'",
		"select o.id from guard_outer o where C and V = o.note",
		"select o.id from guard_outer o where C and o.id = length(V)",
		"select o.id from guard_outer o where C and o.k <= length(V)",
		"select o.id from guard_outer o where (C and V <> 'x') or (o.id < 0 and V <> 'x')",
		"select o.k, max(V) from guard_outer o where C group by o.k",
		"select max(V) filter (where C), count(*) from guard_outer o",
		"select o.k, count(distinct V) filter (where C) from guard_outer o group by o.k",
		"select string_agg(o.id::text, ',' order by V, o.id) filter (where C and random() < 2) from guard_outer o",
		"select max(V || left(random()::text, 0)) filter (where C) from guard_outer o",
		"select o.id, max(V) filter (where C) over (order by o.id) from guard_outer o",
		"select o.id, l.v from guard_outer o, lateral (select V v) l where C",
		"select o.id, l.v from guard_outer o left join lateral (select V v) l on true where C",
		"select o.id, s.v from guard_outer o join (select o.id, V v from guard_outer o) s on s.id = o.id where C",
		"select s.v from (select o.id, V v from guard_outer o where C offset 0) s where s.v <> 'x'",
		"with w as materialized (select o.* from guard_outer o where C) select o.id from w o where V <> 'x'",
		"update guard_outer o set result = V where C returning id, result",
	}
	// guardedStatements have guards of their own.
	guardedStatements = []string{
		"select o.id, F(o) from guard_outer o order by o.id limit 3",
		"select o.id, (select max(F(i)) from guard_inner i where i.k = o.k) from guard_outer o order by o.k, o.id limit 3",
		"select F(o) from (select * from guard_outer order by id offset 0) o limit 3",
		"select o.id from (select * from guard_outer order by id limit 50) o where F(o) <> 'x' limit 3",
		"select o.id from guard_outer o where F(o) <> 'x' and o.ok",
		"with w as materialized (select i.k, F(i) v from guard_inner i) select case when o.k < 0 then (select max(v) from w where w.k = o.k) end from guard_outer o",
		"with w as materialized (select F(i) v from guard_inner i) select coalesce(o.note, (select max(v) from w), (select min(v) from w)) from guard_outer o",
		"select o.id from (select o.* from guard_outer o join guard_inner q on q.id = o.id and q.ok offset 0) o where F(o) <> 'x'",
		"select o.id, s.v from guard_outer o left join (select i.id, F(i) v from guard_inner i) s on s.id = o.id where o.ok",
		"select o.id, s.v from guard_outer o left join (select i.id, i.ok, F(i) v from guard_inner i) s on s.id = o.id where s.ok is not false",
		"select o.id, s.v from guard_outer o join (select i.id + 0 id, F(i) v from guard_inner i) s on s.id = o.id where o.ok",
		"select o.id, l.v from guard_outer o, lateral (select max(F(i)) v from guard_inner i where i.k = o.k) l where o.ok",
		"select o.id, l.n from guard_outer o left join lateral (select count(*) n from guard_inner i where i.k = o.k and F(i) <> 'x') l on true where o.ok",
		"select o.id from guard_outer o where o.ok and o.note in (select F(i) from guard_inner i where i.k = o.k)",
		"select o.id from guard_outer o where o.ok and o.note not in (select F(i) from guard_inner i where i.k = o.k)",
		"select o.id from guard_outer o where o.ok and o.id in (select p.id from guard_inner i join guard_outer p on p.note = F(i) where i.k = o.k)",
		"select o.id from guard_outer o where o.note = 'none' and o.note not in (select F(i) from guard_inner i)",
		"select o.id from guard_outer o join guard_inner i on i.id = o.id where (o.ok and F(i) <> 'x') or (o.id < 0 and i.k = 1)",
		"select o.id from guard_outer o where (select bool_and(ok) from guard_inner) and o.id = (select max(length(F(i))) from guard_inner i)",
	}
	trueForGoodRows = []string{"o.ok", "o.k < 4", "o.k + 1 < 5"}
	neverTrue       = []string{"o.note = 'none'", "o.k < 0", "o.k + 1 < 0"}

	guardHole = regexp.MustCompile(`\b[CGV]\b|\bF\(\w\)`)
)

// guardedStatement generates a statement in which the failing form meets no bad arguments.
func (f *failingForm) guardedStatement(r *rand.Rand) string {
	parts := map[string]string{"V": pick(r, guardedValues), "C": pick(r, trueForGoodRows), "G": pick(r, guardForms)}
	if r.IntN(4) == 0 {
		parts["V"], parts["C"] = pick(r, failingValues), pick(r, neverTrue)
	}
	var expand func(template string) string
	expand = func(template string) string {
		return guardHole.ReplaceAllStringFunc(template, func(name string) string {
			if part, ok := parts[name]; ok {
				return expand(part)
			}
			columns := make([]string, len(f.types))
			for i := range columns {
				columns[i] = fmt.Sprintf("%c.a%d", name[len("F(")], i)
			}
			return "(" + substitute(f.form, columns) + ")::text"
		})
	}
	return expand(pick(r, pick(r, [][]string{unguardedPositions, unguardedPositions, guardedPositions, guardedPositions, guardedStatements})))
}

// scripts returns the statements that create both tables with good arguments in all rows, and those that then spoil the rows that are not ok.
func (f *failingForm) scripts(r *rand.Rand) (create, spoil []string) {
	var columns, assignments []string
	for i, typ := range f.types {
		columns, assignments = append(columns, fmt.Sprintf("a%d %s", i, typ)), append(assignments, fmt.Sprintf("a%d = %s", i, f.bad[i]))
	}
	analyzes := r.IntN(2) == 0
	for _, table := range []string{"guard_outer", "guard_inner"} {
		create = append(create, "drop table if exists "+table,
			fmt.Sprintf("create table %s (id int primary key, k int, ok bool, note text, result text, %s)", table, strings.Join(columns, ", ")),
			fmt.Sprintf("insert into %s select n, n %% 8, n %% 8 < 4, 'n' || n %% 3, null, %s from generate_series(1, %d) n", table, strings.Join(f.good, ", "), pick(r, []int{8, 20, 150})))
		if r.IntN(4) == 0 {
			create = append(create, fmt.Sprintf("create index on %s (k)", table))
		}
		spoil = append(spoil, fmt.Sprintf("update %s set %s where not ok", table, strings.Join(assignments, ", ")))
		if analyzes {
			spoil = append(spoil, "analyze "+table)
		}
	}
	return create, spoil
}

// Guards checks that a guard keeps what can fail from the rows that it excludes. It finds functions, operators and casts that fail for some
// arguments, up to forms of them, and generates statements for each. These must have the same rows before and after the excluded rows get bad
// arguments. An error is wrong.
func Guards(t testing.TB, seed uint64, forms, statements int, run Run) (c Counts) {
	t.Helper()
	r := rand.New(rand.NewPCG(seed, 5))
	for _, f := range candidateForms(r) {
		if forms == 0 || t.Failed() {
			break
		}
		if !f.findArguments(r, run) {
			continue
		}
		forms--
		create, spoil := f.scripts(r)
		list := make([]string, statements)
		for i := range list {
			list[i] = f.guardedStatement(r)
		}
		answers := func(setup []string) (all []string) {
			for _, sql := range setup {
				if _, err := run(sql); err != nil {
					t.Fatalf("seed %d: %s: %v", seed, sql, err)
				}
			}
			for _, sql := range list {
				rows, err := run(sql)
				if err != nil {
					t.Errorf("seed %d: %v\n%s;\n%s;", seed, err, strings.Join(slices.Concat(create, spoil), ";\n"), sql)
				}
				all = append(all, strings.Join(slices.Sorted(slices.Values(corpus.FormatCopy(rows))), "\n"))
			}
			return all
		}
		want := answers(create)
		for i, got := range answers(spoil) {
			c.Rows++
			if got != want[i] && !t.Failed() {
				t.Errorf("seed %d: the excluded rows change the result\n%s;\n%s;\nis       %q\nexpected %q", seed, strings.Join(slices.Concat(create, spoil), ";\n"), list[i], got, want[i])
			}
		}
	}
	return c
}

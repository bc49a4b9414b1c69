package system_test

import (
	"errors"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/corpus"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/memory"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

func TestMain(m *testing.M) {
	slowtest.HoldBallast()
	harness.Main(m)
}

// A clientQuery is a query that a client sends to the catalog.
type clientQuery struct {
	client string
	sql    string
	// without are the columns that need not be the same, from 1, and first says that only the first
	// row of PostgreSQL counts.
	without []int
	first   bool
}

// clientQueries reads the queries of a file: each begins with a comment that names the client's command, and
// may say "first" and "without 2 4" after a colon. An object's number is written as {its name}.
func clientQueries(t *testing.T, path string) (list []clientQuery) {
	b, err := os.ReadFile(path)
	require.NoError(t, err)
	for part := range strings.SplitSeq("\n"+string(b), "\n-- ") {
		head, sql, _ := strings.Cut(part, "\n")
		if head == "" || head[0] == '#' {
			continue
		}
		q := clientQuery{sql: strings.TrimRight(sql, ";\n")}
		var options string
		q.client, options, _ = strings.Cut(head, ": ")
		for f := range strings.FieldsSeq(options) {
			switch n, err := strconv.Atoi(f); {
			case f == "first":
				q.first = true
			case f != "without":
				require.NoError(t, err)
				q.without = append(q.without, n)
			}
		}
		list = append(list, q)
	}
	return list
}

// left are rows without some columns.
func (q *clientQuery) left(rows []string) (list []string) {
	for _, r := range rows {
		fields := strings.Split(r, "\t")
		for _, n := range q.without {
			if n <= len(fields) {
				fields[n-1] = ""
			}
		}
		list = append(list, strings.Join(fields, "\t"))
	}
	return list
}

var numbers = regexp.MustCompile(`\{([a-z]\w*)\}`)

// The catalog queries of clients return the same as in PostgreSQL, except where they must differ.
func TestClients(t *testing.T) {
	slowtest.Mark(t)
	ask := postgres.Need(t).Ask(t)
	setup, err := os.ReadFile("testdata/schema.sql")
	require.NoError(t, err)
	var statements []string
	for sql := range strings.SplitSeq(strings.TrimSpace(string(setup)), ";\n") {
		statements = append(statements, strings.TrimSuffix(sql, ";"))
	}
	for i, a := range ask(statements) {
		require.Empty(t, a.Error, statements[i])
	}
	tables := memory.New(memory.Naive, 3)
	for _, sql := range statements {
		_, err := tables.Run(t.Context(), sql)
		require.NoError(t, err, sql)
	}
	ways := append(memory.ExecutionModes()[:2:2], memory.ExecutionMode{Name: "optimized", Answer: memory.Optimized})
	objects := map[string]string{}
	for _, a := range ask([]string{"select relname, oid from pg_class"})[0].Rows {
		name, oid, _ := strings.Cut(a, "\t")
		objects["{"+name+"}"] = oid
	}
	for _, file := range []string{"psql", "drivers"} {
		list := clientQueries(t, "testdata/"+file+".sql")
		theirs := make([]string, len(list))
		for i, q := range list {
			theirs[i] = numbers.ReplaceAllStringFunc(q.sql, func(name string) string { return objects[name] })
		}
		want := ask(theirs)
		for i, q := range list {
			t.Run(file+"/"+q.client, func(t *testing.T) {
				require.Empty(t, want[i].Error)
				for _, w := range ways {
					tables.Answer(w.Answer)
					sql := numbers.ReplaceAllStringFunc(q.sql, func(name string) string {
						rows, err := tables.Run(t.Context(), "select '"+name[1:len(name)-1]+"'::regclass::oid")
						require.NoError(t, err)
						return rows[0][0].String()
					})
					rows, err := tables.Run(t.Context(), sql)
					if err != nil {
						t.Fatalf("%s: %s\nis %v %v", w.Name, sql, sqlstate.Of(err), err)
					}
					is, expected := q.left(corpus.FormatCopy(rows)), q.left(want[i].Rows)
					if q.first {
						expected = expected[:1]
					}
					for i, row := range expected {
						expected[i] = strings.ReplaceAll(row, "postgres", system.Owner)
					}
					if !strings.Contains(strings.ToLower(sql), "order by") {
						slices.Sort(is)
						slices.Sort(expected)
					}
					if !slices.Equal(expected, is) {
						t.Fatalf("%s: %s\nis       %q\nexpected %q", w.Name, sql, is, expected)
					}
				}
			})
		}
	}
}

// Other statements on system tables return the expected results.
func TestStatements(t *testing.T) {
	tables := memory.New(memory.Executed, 2)
	for _, c := range []struct{ sql, want string }{
		{`create table "Of" (a int primary key, b varchar(3) default 'x')`, ""},
		{"insert into pg_class values (1)", `42501 permission denied: "pg_class" is a system catalog`},
		{"update pg_catalog.pg_class set relname = 'x'", `42501 permission denied: "pg_class" is a system catalog`},
		{"delete from information_schema.tables", `42501 permission denied: "tables" is a system catalog`},
		{"select * from pg_catalog.nothing", `42P01 relation "pg_catalog.nothing" does not exist`},
		{"create table t (a pg_lsn)", "0A000 a column of type pg_lsn is not supported"},
		{`select 'pg_class'::regclass, '"Of"'::regclass, 'public."Of"'::regclass = '"Of"'::regclass, '"Of_pkey"'::regclass, 0::regclass, 99::regclass`, "pg_class\t\"Of\"\tt\t\"Of_pkey\"\t-\t99"},
		{"select 'of'::regclass", `42P01 relation "of" does not exist`},
		{"select 'int'::regtype, 'pg_catalog.int4'::regtype::oid, 'text[]'::regtype, 'public'::regnamespace, 'phantom'::regrole", "integer\t23\ttext[]\tpublic\tphantom"},
		{"select 'no type'::regtype", `42704 type "no type" does not exist`},
		{"select 'Of is ' || oid::regclass, concat(oid::regclass), oid::regclass::text from pg_class where relname = 'Of'", "Of is \"Of\"\t\"Of\"\t\"Of\""},
		{"select pg_get_indexdef('\"Of_pkey\"'::regclass), pg_get_constraintdef('\"Of_pkey\"'::regclass)", "CREATE UNIQUE INDEX \"Of_pkey\" ON public.\"Of\" USING btree (a)\tPRIMARY KEY (a)"},
		{"select current_user, current_catalog, current_schema, current_schemas(true)", "phantom\tphantom\tpublic\t{pg_catalog,public}"},
		{`insert into "Of" select 1, attname from pg_attribute where attrelid = '"Of"'::regclass and attnum = 1`, ""},
		{`select a.*, c.relname, pg_get_indexdef(i.indexrelid, a.a, true) from "Of" a join pg_class c on c.relname = 'Of' join pg_index i on indrelid = c.oid where pg_table_is_visible(a.a + c.oid - a.a)`, "1\ta\tOf\ta"},
	} {
		t.Run(c.sql, func(t *testing.T) {
			for _, w := range memory.ExecutionModes()[:4] {
				tables.Answer(w.Answer)
				rows, err := tables.Run(t.Context(), c.sql)
				is := strings.Join(corpus.FormatCopy(rows), "|")
				if known := new(sqlstate.Error); errors.As(err, &known) {
					is = string(known.Code) + " " + known.Message
				}
				require.Equal(t, c.want, is, w.Name)
				if !strings.HasPrefix(c.sql, "select") {
					break // once is enough
				}
			}
		})
	}
}

// Results have the types that clients expect.
func TestTypes(t *testing.T) {
	for _, c := range []struct {
		typ      value.Type
		oid      uint32
		size     int16
		modifier int32
	}{
		{value.Type{Kind: value.Int4}, 23, 4, -1},
		{value.Type{Kind: value.Text}, 25, -1, -1},
		{value.Type{Kind: value.Text, Size: 10}, 1043, -1, 14},
		{value.Type{Kind: value.Text, Size: 10, Fixed: true}, 1042, -1, 14},
		{value.Type{Kind: value.Numeric, Size: 10, Scale: 2}, 1700, -1, 655366},
		{value.Type{Kind: value.TimestampTZ}, 1184, 8, -1},
		{value.Type{Kind: value.Int8, OID: 26}, 26, 4, -1},
	} {
		require.Equal(t, c.oid, system.TypeOID(c.typ))
		require.Equal(t, c.size, system.TypeSize(c.typ))
		require.Equal(t, c.modifier, system.TypeModifier(c.typ))
	}
}

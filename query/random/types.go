package random

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// maxReported bounds the differences that Types reports.
const maxReported = 20

// Types generates statements with values of each type in each position: as a column, a literal, a parameter in text or binary format,
// an element of an array, a branch of CASE, an argument of a function and so on. It runs them under random output settings, reports those
// whose rows or types differ between two empty databases, and returns the counts of the others.
// The reference must sort by bytes, and know the case of all letters.
func Types(t testing.TB, seed uint64, statements int, ours, reference *pgconn.PgConn) (c Counts) {
	t.Helper()
	r := rand.New(rand.NewPCG(seed, 7))
	script, tables := typeScript()
	sides := [2]*wireSession{{t: t, conn: ours}, {t: t, conn: reference}}
	for _, s := range sides {
		s.create(script)
	}
	var settings string
	for i, reported := 0, 0; i < statements && reported < maxReported; i++ {
		if i%statementsPerSettings == 0 {
			settings = randomSettings(r)
			sides[0].mustRun(settings)
			sides[1].mustRun(settings)
		}
		g := &typedStatement{Rand: r, family: pick(r, families), tables: tables}
		g.generate()
		got, want := sides[0].answer(g), sides[1].answer(g)
		switch {
		case got.code == sqlstate.FeatureNotSupported:
			c.Refused++
		case got.code != "" && want.code != "" && got.code != sqlstate.InternalError: // either side may report another of its errors first
			c.Errors++
		case got.code != want.code || !slices.Equal(got.lines, want.lines):
			t.Errorf("PHANTOM_SEED=%d generates\n%s;\n%v\nis       %q\nexpected %q", seed, settings, g, got.lines, want.lines)
			reported++
		case len(got.lines) > 1:
			c.Rows++
		default:
			c.None++
		}
	}
	return c
}

// statementsPerSettings is how many statements of Types run under the same settings.
const statementsPerSettings = 50

// outputSettings are the settings that change the text of values, with some values of each.
var outputSettings = []struct {
	name   string
	values []string
}{
	{"timezone", []string{"UTC", "Pacific/Kiritimati", "Pacific/Pago_Pago"}}, // on two dates at each time
	{"datestyle", []string{"ISO, MDY", "ISO, DMY", "German, DMY", "SQL, MDY", "Postgres, DMY"}},
	{"intervalstyle", []string{"postgres", "postgres_verbose", "sql_standard", "iso_8601"}},
	{"extra_float_digits", []string{"1", "0", "-3"}},
}

// randomSettings returns a statement that sets each of outputSettings.
func randomSettings(r *rand.Rand) string {
	calls := make([]string, len(outputSettings))
	for i, s := range outputSettings {
		calls[i] = fmt.Sprintf("set_config('%s', '%s', false)", s.name, pick(r, s.values))
	}
	return "select " + strings.Join(calls, ", ")
}

// typeScript returns the definitions for all families, and the table of each type.
func typeScript() (script []string, tables map[*sampleType]string) {
	script, tables = slices.Clone(typeDefinitions), map[*sampleType]string{}
	for _, f := range families {
		for _, t := range f.types {
			if tables[t] == "" {
				tables[t] = "t" + strconv.Itoa(len(tables))
				script = append(script, t.definitions(tables[t])...)
			}
		}
	}
	return script, tables
}

// A wireSession is a connection to one of the servers that Types compares.
type wireSession struct {
	t    testing.TB
	conn *pgconn.PgConn
	oids map[string]uint32 // by the names of types
}

// A wireAnswer has the types of a result and its sorted rows, or an error with its message.
type wireAnswer struct {
	code  sqlstate.Code
	lines []string
}

// create runs definitions. One that fails is a difference, and so are the statements that need it.
func (s *wireSession) create(script []string) {
	for _, sql := range script {
		if _, err := s.conn.Exec(s.t.Context(), sql).ReadAll(); err != nil {
			s.t.Errorf("%s\nis refused: %v", sql, err)
		}
	}
	s.oids = map[string]uint32{"": 0}
}

// mustRun returns the result of a statement, and ends the test if that fails.
func (s *wireSession) mustRun(sql string, resultFormats ...int16) *pgconn.Result {
	r := s.conn.ExecParams(s.t.Context(), sql, nil, nil, nil, resultFormats).Read()
	if r.Err != nil {
		s.t.Fatalf("%s\nis refused: %v", sql, r.Err)
	}
	return r
}

// oid returns the OID of a type in this server.
func (s *wireSession) oid(name string) uint32 {
	if _, known := s.oids[name]; !known {
		n, err := strconv.ParseUint(string(s.mustRun("select " + quoteText(name) + "::regtype::oid").Rows[0][0]), 10, 32)
		if err != nil {
			s.t.Fatal(err)
		}
		s.oids[name] = uint32(n)
	}
	return s.oids[name]
}

// answer runs a statement, and rolls back its changes.
func (s *wireSession) answer(g *typedStatement) wireAnswer {
	values, oids, formats := make([][]byte, len(g.params)), make([]uint32, len(g.params)), make([]int16, len(g.params))
	for i, p := range g.params {
		if values[i], oids[i] = []byte(p.text), s.oid(p.typ); p.binary { // the server's own form has its OIDs of elements and fields
			values[i], formats[i] = append([]byte{}, s.mustRun("select "+quoteText(p.text)+"::"+p.typ, 1).Rows[0][0]...), 1
		}
	}
	if g.changes {
		s.mustRun("begin")
		defer s.mustRun("rollback")
	}
	return s.run(s.t.Context(), g.sql, values, oids, formats)
}

// run sends a statement with the extended protocol.
func (s *wireSession) run(ctx context.Context, sql string, values [][]byte, oids []uint32, formats []int16) (a wireAnswer) {
	rows := s.conn.ExecParams(ctx, sql, values, oids, formats, nil)
	var types []uint32
	for _, f := range rows.FieldDescriptions() {
		types = append(types, min(f.DataTypeOID, catalog.FirstOID)) // those of user-defined types differ
	}
	r := rows.Read()
	var refused *pgconn.PgError
	if errors.As(r.Err, &refused) {
		return wireAnswer{sqlstate.Code(refused.Code), []string{refused.Error()}}
	} else if r.Err != nil {
		s.t.Fatalf("%s: %v", sql, r.Err)
	}
	for _, row := range r.Rows {
		line := ""
		for _, field := range row {
			if field == nil {
				line += "null"
			} else {
				line += "<" + string(field) + ">"
			}
		}
		a.lines = append(a.lines, line)
	}
	slices.Sort(a.lines)
	a.lines = append(a.lines, fmt.Sprint("types ", types))
	return a
}

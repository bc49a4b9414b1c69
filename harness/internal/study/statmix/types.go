package statmix

import (
	"cmp"
	"context"
	"errors"
	"regexp"
	"slices"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/phantomdb/phantomdb/harness/internal/drive/workload"
)

// withTypes numbers the parameters densely, and casts those whose type only the lost constant has told, as in $1 + $2 or concat($1, a).
// It returns their types, or none if the server still refuses the statement.
func withTypes(ctx context.Context, conn *pgconn.PgConn, sql string) (string, []uint32) {
	sql = renumber(sql)
	for {
		described, err := conn.Prepare(ctx, "", sql, nil)
		if err == nil {
			return sql, described.ParamOIDs
		}
		refusal, ok := errors.AsType[*pgconn.PgError](err)
		if !ok {
			return sql, nil
		}
		better := addCast(ctx, conn, sql, refusal)
		if better == sql {
			return sql, nil
		}
		sql = better
	}
}

const indeterminateType = "42P18"

var parameterAndCast = regexp.MustCompile(`\$(\d+)(::)?`)

// addCast casts a parameter near an error so that the server gets further, if it can.
func addCast(ctx context.Context, conn *pgconn.PgConn, sql string, refusal *pgconn.PgError) string {
	uncast := slices.DeleteFunc(parameterAndCast.FindAllStringSubmatchIndex(sql, -1), func(m []int) bool { return m[4] >= 0 })
	switch refusal.Code {
	case indeterminateType:
		if i := slices.IndexFunc(uncast, func(m []int) bool { return sql[m[0]:m[1]] == parameterAndCast.FindString(refusal.Message) }); i >= 0 {
			return sql[:uncast[i][1]] + "::text" + sql[uncast[i][1]:]
		}
	case "42725", "42883", "42804": // an ambiguous or unknown function or operator; another type than expected
		const nearest = 6
		at := int(refusal.Position)
		slices.SortStableFunc(uncast, func(a, b []int) int { return max(a[0]-at, 4*(at-a[0])) - max(b[0]-at, 4*(at-b[0])) }) // arguments follow their function
		for _, m := range uncast[:min(len(uncast), nearest)] {
			for _, name := range []string{"::int", "::bool", "::text", "::interval"} {
				candidate := sql[:m[1]] + name + sql[m[1]:]
				_, err := conn.Prepare(ctx, "", candidate, nil)
				next, isRefused := errors.AsType[*pgconn.PgError](err)
				if !isRefused || next.Code == indeterminateType || int(next.Position) > max(at, m[1])+len(name)+len(" =") {
					return candidate
				}
			}
		}
	}
	return sql
}

// guesses are values by type.
var guesses = map[uint32]string{
	pgtype.TimestampOID: "'now'", pgtype.TimestamptzOID: "'now'", pgtype.DateOID: "'today'", pgtype.TimeOID: "'12:00'", pgtype.JSONOID: "'{}'", pgtype.JSONBOID: "'{}'",
	pgtype.UUIDOID: "'00000000-0000-4000-8000-000000000001'", pgtype.InetOID: "'192.0.2.1'",
	pgtype.TextArrayOID: "'{1}'", pgtype.VarcharArrayOID: "'{1}'", pgtype.Int4ArrayOID: "'{1}'", pgtype.Int8ArrayOID: "'{1}'",
}

// guess returns a value for a parameter that belongs to no column.
func (c choice) guess(types []uint32, parameter int) string {
	oid := uint32(pgtype.Int4OID)
	if parameter <= len(types) {
		oid = types[parameter-1]
	}
	switch oid {
	case pgtype.Int2OID, pgtype.Int4OID, pgtype.Int8OID, pgtype.NumericOID, pgtype.Float8OID:
		return c.guessAmong("1", "5", "20", "100", "1000", "0")
	case pgtype.BoolOID:
		return c.guessAmong("true", "false")
	case pgtype.IntervalOID:
		return c.guessAmong("'1 day'", "'7 days'", "'30 days'", "'1 hour'", "'1 year'", "'100 years'")
	}
	return c.guessAmong(cmp.Or(guesses[oid], "'1'"))
}

func (c choice) guessAmong(values ...string) string {
	return workload.Guess + values[c.alternative%len(values)]
}

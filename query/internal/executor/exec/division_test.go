package exec_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/internal/sqltest/memory"
)

// Quotients, remainders and errors are the same as those of package value, up to the limits of each
// type.
func TestDivisionOfIntegers(t *testing.T) {
	for _, kind := range []string{"int", "bigint"} {
		d := memory.New(memory.Executed, 1)
		run := func(sql string) ([]string, error) {
			rows, err := d.Run(t.Context(), sql)
			return texts(rows, true), err
		}
		ends := "(-2147483648), (-2147483647), (2147483647)"
		if kind == "bigint" {
			ends += ", (4294967295), (4294967296), (9223372036854775807), (-9223372036854775807 - 1)"
		}
		_, err := run("create table t (a " + kind + ")")
		require.NoError(t, err)
		_, err = run("insert into t values (0), (1), (2), (3), (7), (30), (641), (65537), (-1), (-2), (-7), (null), " + ends)
		require.NoError(t, err)
		for _, op := range []string{"/", "%"} {
			for _, cond := range []string{"y.a > 1", "y.a < -1", "y.a not in (0, -1)", "y.a = 1", "y.a = -1", "y.a = -1 and x.a > -9", "y.a = 0", "true"} {
				sql := fmt.Sprintf("select x.a, y.a, x.a %s y.a from t x, t y where %s order by 1, 2", op, cond)
				d.Answer(memory.Naive)
				want, failed := run(sql)
				d.Answer(memory.Executed)
				have, err := run(sql)
				require.Equal(t, fmt.Sprint(failed), fmt.Sprint(err), "%s of %s", sql, kind)
				require.Equal(t, want, have, "%s of %s", sql, kind)
			}
		}
	}
}

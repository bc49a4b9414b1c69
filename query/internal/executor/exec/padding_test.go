package exec_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/internal/sqltest/memory"
)

// With three arguments rpad is computed row by row.
func TestPaddingOfBatches(t *testing.T) {
	d := memory.New(memory.Executed, 1)
	run := func(sql string) []string {
		rows, err := d.Run(t.Context(), sql)
		require.NoError(t, err)
		return texts(rows, true)
	}
	run("create table t (s text)")
	run("insert into t values (''), (null), ('a'), ('1234567'), ('12345678'), ('1234567é9'), ('12345678€ab'), (repeat('😀', 9)), (repeat('ab', 200))")
	for _, length := range []int{-1, 0, 1, 7, 8, 9, 16, 256, 257} {
		require.Equal(t, run(fmt.Sprintf("select rpad(s, %d, ' ') || '.' from t", length)), run(fmt.Sprintf("select rpad(s, %d) || '.' from t", length)), length)
	}
}

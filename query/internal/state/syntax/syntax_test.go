package syntax_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/query/internal/state/syntax"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

func TestQuotedTableParsesToItsName(t *testing.T) {
	for _, name := range []string{"t", "Mixed", "select", `a"b`, `""`, "a.b", "a; b --", `back\`, "é"} {
		tree, err := syntax.ParseOne("truncate " + syntax.QuotedTable(&catalog.Table{Namespace: name, Name: name}))
		require.NoError(t, err, name)
		relation := tree.GetTruncateStmt().Relations[0].GetRangeVar()
		require.Equal(t, []string{name, name}, []string{relation.Schemaname, relation.Relname})
	}
}

func TestTokensCountAgainstMemoryMoreThanBytes(t *testing.T) {
	const memoryBytes = 1 << 20
	r := &runner.Runner{Memory: exec.NewMemory(memoryBytes), MemoryBytes: memoryBytes}
	list := strings.Repeat("1,", 40_000) + "1"
	_, err := syntax.ParseEmbedded(r, "select '"+list+"'")
	require.NoError(t, err)
	_, err = syntax.ParseEmbedded(r, "select array["+list+"]")
	require.Equal(t, sqlstate.OutOfMemory, sqlstate.Of(err))
	require.Equal(t, sqlstate.OutOfMemory, sqlstate.Of(syntax.CheckBodyBytes(r, "begin perform "+list+"; end")))
}

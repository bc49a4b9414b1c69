package catalog

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/txn"
)

// 0.2.0 stored the default privileges of a function but no later GRANT, and let all roles call it.
func TestGrantsOfOldFunctionAreIgnored(t *testing.T) {
	const access = `"Access":{"Owner":16384,"Grants":[{"To":16384,"By":16384,"May":128}]}`
	for record, public := range map[string]Privileges{"{" + access + "}": MayExecute, "{" + access + `,"Enforced":true}`: 0} {
		f, err := parseFunction(&txn.Row{Value: []byte(record)})
		require.NoError(t, err)
		require.Equal(t, public, f.Access.PrivilegesOf(FunctionObject, nil), record)
		require.EqualValues(t, 16384, f.Access.OwnerID())
	}
}

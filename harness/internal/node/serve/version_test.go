package serve

import (
	"runtime/debug"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDescribeCommit(t *testing.T) {
	require.Equal(t, "unknown", describeCommit(nil))
	require.Equal(t, "a12c87b (modified)", describeCommit([]debug.BuildSetting{{Key: "vcs.modified", Value: "true"}, {Key: "vcs.revision", Value: "a12c87b"}}))
}

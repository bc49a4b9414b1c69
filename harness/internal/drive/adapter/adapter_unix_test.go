//go:build unix

package adapter

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAdapterThatDoesNotStart(t *testing.T) {
	_, _, err := startAdapter(t.Context(), []string{"/bin/sh", "-c", "echo no such server $PHANTOM_CACHE_BYTES >&2"}, 64)
	require.EqualError(t, err, "no such server 64")

	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, _, err = startAdapter(ctx, []string{"/bin/sh", "-c", "read -r _"}, 0)
	require.ErrorIs(t, err, context.Canceled)

	t.Setenv("PATH", "")
	_, _, err = Set{}.Start(t.Context(), "redis", 0)
	require.ErrorContains(t, err, "go install -C harness/cmd/phantom-adapter")
}

package postgres

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLatestVersionComesFirst(t *testing.T) {
	dirs := []string{"/opt/postgresql/bin", "/opt/postgresql@15/bin", "/opt/postgresql@9.5/bin", "/opt/postgresql@9.6/bin"}
	sortLatestFirst(dirs)
	require.Equal(t, []string{"/opt/postgresql@15/bin", "/opt/postgresql@9.6/bin", "/opt/postgresql@9.5/bin", "/opt/postgresql/bin"}, dirs)
}

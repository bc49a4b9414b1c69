package dbserver

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Distributed databases have PostgreSQL's view of standbys, but not their replicas in it.
func TestCopiesOfServers(t *testing.T) {
	for version, want := range map[string]Info{
		"PostgreSQL 15.18 (Debian 15.18-0+deb12u1) on x86_64-pc-linux-gnu": {Version: "PostgreSQL 15.18", Copies: 1},
		"PostgreSQL 11.2-YB-2.20.1.0-b0 on x86_64-pc-linux-gnu":            {Version: "PostgreSQL 11.2-YB-2.20.1.0-b0"},
		"CockroachDB CCL v23.1.11 (x86_64-pc-linux-gnu)":                   {Version: "CockroachDB CCL v23.1.11"},
		"PostgreSQL 15.0 (PhantomDB)":                                      {Version: PhantomDB},
	} {
		answers := map[string]string{"select version()": version, copiesQuery: "1"}
		want.Settings = map[string]string{}
		require.Equal(t, want, Describe(func(sql string) string { return answers[sql] }, false))
	}
}

//go:build unix

package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/internal/command/processes"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
)

// BenchmarkOverload asks what a server completes while 512 clients offer it three times its capacity for 10 s, and how soon its latency
// is normal again. peak-share is the part of the peak that it completes meanwhile. PostgreSQL gets the same load. A case takes a minute.
//
//	PHANTOM_MODE=stress PHANTOM_MATRIX=full go test -run='^$' -bench=Overload -benchtime=1x -count=3 ./harness/cmd/phantom
func BenchmarkOverload(b *testing.B) {
	if harness.CurrentMode() != harness.ModeStress || !harness.Full() {
		b.SkipNow()
	}
	for _, mix := range []string{"tpcb-like", "simple-update"} {
		for _, server := range []struct {
			name  string
			nodes int
		}{{"phantomdb", 1}, {"phantomdb", 3}, {"postgres", 1}} {
			b.Run(harness.Name("mix", mix, "server", server.name, "nodes", server.nodes), func(b *testing.B) {
				harness.Begin(b)
				o := processes.Overload{Mix: mix, Clients: 512}
				if server.name == "postgres" {
					o.Addresses = []string{postgres.Need(b, "fsync=on", "max_connections=600").Address()}
				} else {
					f := launchIn(b, harness.DurableDir(b), false, 0)
					f.SizeFlags = nil // the defaults, as PostgreSQL has
					for range server.nodes {
						f.Add()
					}
					require.NoError(b, f.AwaitReplicated(b.Context()))
					o.Addresses = f.Addresses()
				}
				r, err := o.Measure(b.Context())
				require.NoError(b, err)
				b.ReportMetric(0, "ns/op")
				for unit, v := range r.Figures() {
					b.ReportMetric(v, unit)
				}
			})
		}
	}
}

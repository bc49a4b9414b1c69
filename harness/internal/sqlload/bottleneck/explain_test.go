package bottleneck

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestScansOfChecksAreNotThoseOfAStatement(t *testing.T) {
	l := &Load{Elapsed: time.Minute, Checks: []string{`select sum(bal) from "Savings"`}, CheckEvery: time.Second}
	for _, c := range []struct {
		table   string
		scans   float64
		isFound bool
	}{{"Savings", 62, false}, {"Savings", 152, true}, {"checking", 62, true}} {
		var p Plan
		p.Text, p.Count = `update "`+c.table+`" set bal = 0 where id = 1`, 90
		p.attributeScans(map[string]tableScans{c.table: {}}, map[string]tableScans{c.table: {c.scans, 1000}}, l)
		require.Equal(t, c.isFound, p.Table == c.table, c)
	}
}

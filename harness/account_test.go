package harness

import (
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/consensus/account"
	"github.com/phantomdb/phantomdb/harness/internal/explain/accounting"
	"github.com/phantomdb/phantomdb/harness/load"
)

// benchmarkAccounts has a system whose writes wait for the log of node 2, and one that knows no account.
func benchmarkAccounts(b *testing.B) {
	mix, err := load.NewMix(load.Kind{Name: "read", Weight: 1}, load.Kind{Name: "write", Weight: 1})
	require.NoError(b, err)
	b.Run(Name("charges", 1), func(b *testing.B) {
		Run(b, Spec{Clients: 2, Mix: mix}, func(c *Client) error {
			if hasMeter := account.Of(c.Context) != nil; hasMeter != (len(settings().profiles) > 0) {
				b.Error("a run has meters if and only if it has a profile")
			}
			if c.Kind == 1 {
				defer account.Begin(c.Context).EndAt(account.LogSync, 2)
				runtime.Gosched()
			}
			return nil
		})
	})
	b.Run(Name("charges", 0), func(b *testing.B) { Run(b, Spec{Clients: 2}, func(*Client) error { return nil }) })
}

func TestProfiledRunHasAnAccount(t *testing.T) {
	t.Parallel()
	accountsOf := func(env ...string) (list []*accounting.Account) {
		stdout, stderr, status, tree := artifactsOf(t, "accounts", env, "-test.benchtime=90x")
		require.Zero(t, status, stdout+stderr)
		for _, f := range tree.Folders {
			a, err := accounting.Read(f.Dir)
			require.NoError(t, err)
			list = append(list, a)
		}
		return list
	}
	require.Equal(t, []*accounting.Account{nil, nil}, accountsOf())
	profiled := accountsOf("PHANTOM_PROFILE=cpu")
	require.Nil(t, profiled[1], "its waits would pass for waits for a CPU")
	a := profiled[0]
	require.EqualValues(t, 90, a.Operations, "without the warm-up")
	require.Len(t, a.Nodes, 1)
	require.Positive(t, a.ShareOf(accounting.LogSync))
	for _, p := range a.Parts {
		if p.State == accounting.LogSync {
			require.Equal(t, []any{"kind=write", uint64(2)}, []any{p.Statement, p.Node})
		}
	}
}

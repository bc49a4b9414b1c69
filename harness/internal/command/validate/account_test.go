package validate

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/pprof/profile"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/drive/pgmock"
	"github.com/phantomdb/phantomdb/harness/internal/explain/accounting"
)

// accountWith returns an account in which a state on node 2 has a share of the time, and the clients have the rest. The three nodes
// share two CPUs, and use some of them.
func accountWith(state accounting.State, share, usedCPUs float64) *accounting.Account {
	const all = 20 * time.Second
	a := &accounting.Account{Elapsed: time.Second, Operations: 1000, Functions: []accounting.Function{{Name: "txn.hottest", Share: 0.3}}}
	a.Add(accounting.Part{Statement: "end", State: state, Node: 2, Time: time.Duration(share * float64(all))})
	a.Add(accounting.Part{State: accounting.Client, Time: all - a.Total()})
	for id := range uint64(3) {
		a.Nodes = append(a.Nodes, accounting.Node{ID: id + 1, CPUs: 2, UsedCPUs: usedCPUs / 3, MachineCPUs: 2, MachineUsedCPUs: usedCPUs})
	}
	return a
}

// .ci/bench/planted does the same with a real database.
func TestBottleneckIsTheLargestPartOfTheAccount(t *testing.T) {
	address, polls := pgmock.ListenAnswering(t, nil), accountWith(accounting.OtherNodes, 0.8, 0.5)
	polls.Add(accounting.Part{State: accounting.OtherNodes, Time: time.Minute})
	for _, x := range []struct {
		account   *accounting.Account
		resources string
		args      []string
		says      []string
	}{
		{accountWith(accounting.LogSync, 0.8, 0.5), "", []string{address}, []string{"sync of the log on node 2", "of it in: end", "about 67 % more"}},
		{accountWith(accounting.LogSync, 0.8, 0.5), "0.9 other-cpu", nil, []string{"sync of the log on node 2"}},
		{accountWith(accounting.Locks, 0.8, 1.94), "", nil, []string{"locks on node 2", "about 3 % more throughput; then the CPUs"}},
		{accountWith(accounting.Running, 0.8, 1.94), "", nil, []string{"CPU time on node 2", "CPU profile: txn.hottest 30 %"}},
		{accountWith(accounting.OtherNodes, 0.8, 0.5), "", []string{"--hosts", "local", "--latency", "2ms"}, []string{"network to node 2", "--latency adds 2ms"}},
		{polls, "", nil, []string{"for rounds of messages, or in polls"}},
		{accountWith(accounting.CPUWait, 0.8, 0.5), "0.9 cpu-throttled 0.5 cpu-quota", nil, []string{"quota of 0.5 CPUs", "Raise the CPU quota"}},
	} {
		f := newFakeCluster()
		f.rates[ProcessTransactions], f.resources = 500, f.resources+" "+x.resources
		f.ending.Accounts = map[string]Explained{ProcessTransactions: {x.account, &profile.Profile{}}}
		o, _ := f.validate(t, x.args...)
		r := o.record(t)
		require.Contains(t, o.words(), "tightest: transactions")
		require.Contains(t, o.words(), r.Bottleneck.Cause)
		for _, want := range x.says {
			require.Contains(t, fmt.Sprint(*r.Bottleneck, r.Recommendations), want)
		}
		require.Len(t, r.Accounts, 1, "both rows share it")
		require.Equal(t, []any{x.account, []uint64{2}, "end"}, []any{r.Accounts[0].Account, r.Accounts[0].Nodes, r.Accounts[0].Statement})
		require.FileExists(t, filepath.Join(o.dir, r.Accounts[0].Profile))
	}
}

func TestAFaultComesBeforeALackOfCPUs(t *testing.T) {
	f := newFakeCluster()
	f.rates[ProcessTransactions], f.rates[ProcessQueries], f.rates[ProcessCrossShard] = 900, 500, 400
	busy := Explained{Account: accountWith(accounting.Running, 0.8, 1.94)}
	f.ending.Accounts = map[string]Explained{ProcessTransactions: {Account: accountWith(accounting.LogSync, 0.8, 0.5)}, ProcessQueries: busy, ProcessCrossShard: busy}
	o, _ := f.validate(t, "--hosts", "local")
	var subjects []string
	for _, x := range o.record(t).Recommendations {
		subjects = append(subjects, x.Subject)
	}
	require.Equal(t, []string{"transactions", "cross-shard queries", "queries"}, subjects)
	require.Contains(t, o.stdout, "(transactions, throughput)", "the headline names the row that is explained")
}

// On busy CPUs each benchmark also waits for other nodes. A narrow miss of that kind must not hide a layer that has become slow.
func TestWaitOnBusyCPUsIsNoFault(t *testing.T) {
	for cpus, want := range map[float64]string{0.5: "transactions", 1.94: "cross-shard queries"} {
		f := newFakeCluster()
		f.rates[ProcessTransactions], f.rates[ProcessCrossShard] = 900, 400
		f.ending.Accounts = map[string]Explained{
			ProcessTransactions: {Account: accountWith(accounting.OtherNodes, 0.8, cpus)}, ProcessCrossShard: {Account: accountWith(accounting.Running, 0.8, 1.94)},
		}
		o, _ := f.validate(t, "--hosts", "local")
		require.Equal(t, want, o.record(t).Recommendations[0].Subject)
		require.Equal(t, cpus > 1, strings.Contains(o.stdout, "CPU profile: txn.hottest"), o.stdout)
	}
}

func TestLayersHaveTheAccountOfTheirProfiledRun(t *testing.T) {
	even := accountWith(accounting.Locks, 0.4, 0.5)
	even.Parts[1].Time /= 2
	even.Add(accounting.Part{State: accounting.LogSync, Time: even.Parts[1].Time})
	o := (&fakeMachine{account: even, values: only("Transactions", "4e7 avg-ns 500 ops/s")}).validate(t.Context(), t)
	r := o.record(t)
	require.Len(t, r.Accounts, 5)
	require.Equal(t, "No part of the time stands out.", r.Bottleneck.Cause)
	require.Empty(t, r.Recommendations[0].Gain)
	require.Contains(t, r.Recommendations[0].Command, "Transactions")
	require.Equal(t, 1, strings.Count(fmt.Sprint(r.Recommendations), r.Recommendations[0].Action), "no action is recommended twice")
}

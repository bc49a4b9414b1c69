package processes

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/gobench/validate"
	"github.com/phantomdb/phantomdb/harness/internal/sqlload/datacheck"
	"github.com/phantomdb/phantomdb/harness/internal/sqlload/dbserver"
	"github.com/phantomdb/phantomdb/harness/internal/sqlload/pgbench"
	"github.com/phantomdb/phantomdb/harness/internal/sqlload/run"
	"github.com/phantomdb/phantomdb/harness/internal/sqlload/workload"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/row"
	"github.com/phantomdb/phantomdb/query/value"
)

//go:embed bank.load
var bankText string

// branchesByBucket returns, for each bucket of a table that is hashed by an integer, the lowest value in it.
func branchesByBucket(buckets int) []int64 {
	branches := make([]int64, buckets)
	for branch, found := int64(1), 0; found < buckets; branch++ {
		if at := &branches[catalog.BucketOf(row.AppendKey(nil, value.NewInt(value.Int4, branch)), buckets)]; *at == 0 {
			*at = branch
			found++
		}
	}
	return branches
}

// bankWorkload returns bank.load for a table with some branches.
func bankWorkload(table string, kind validate.Tables, branches int) (*workload.Workload, error) {
	lookup := "case"
	for bucket, branch := range branchesByBucket(branches) {
		lookup += fmt.Sprintf(" when :bucket = %d then %d", bucket, branch)
	}
	text, archiveBytes := bankText, 0
	if kind == validate.DefaultTables {
		text, archiveBytes = shardClause.ReplaceAllString(text, ""), crowdedShardBytes*55/100
	}
	text = strings.NewReplacer("bank", table, ":branches", fmt.Sprint(branches), ":archive_bytes", fmt.Sprint(archiveBytes),
		"BRANCH_IN(:bucket)", lookup+" end").Replace(text)
	return workload.Parse(table+workload.Ending, text)
}

// connectToBank fills the table if it is missing, and connects a client of a mix for each branch, spread over all nodes.
func (b *bed) connectToBank(ctx context.Context, c validate.ScaleOutCase, seed uint64) (*sqlCase, error) {
	table, branches := "bank_"+string(c.Tables), bucketsPerNode*len(b.Nodes)
	cfg := &run.Config{
		Addresses: b.Addresses(), Clients: branches, Options: pgbench.Options{Protocol: pgbench.Prepared, Seed: 1},
		// The generator shares the crowded CPUs, and no row judges the latency.
		ClientRules: run.ClientRules{MaxTries: 10, Timeout: 30 * time.Second, MaxLagShare: 1, SeedOffset: seed},
	}
	w, err1 := bankWorkload(table, c.Tables, branches)
	sum, err2 := datacheck.Parse("constant = select sum(balance) from " + table)
	if err := errors.Join(err1, err2, cfg.Nodes.Add(cfg.Addresses...)); err != nil {
		return nil, err
	}
	cfg.Checks = datacheck.List{sum}
	if err := cfg.UseWorkload(w, string(c.Mix)); err != nil {
		return nil, err
	}
	clients := &sqlCase{Run: run.New(*cfg, dbserver.Info{})}
	if err := clients.Connect(ctx, quiet); err != nil {
		clients.Close()
		return nil, err
	}
	return clients, nil
}

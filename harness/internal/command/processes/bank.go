package processes

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"math/bits"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/command/validate"
	"github.com/phantomdb/phantomdb/harness/internal/drive/datacheck"
	"github.com/phantomdb/phantomdb/harness/internal/drive/dbserver"
	"github.com/phantomdb/phantomdb/harness/internal/drive/pgbench"
	"github.com/phantomdb/phantomdb/harness/internal/drive/workload"
	"github.com/phantomdb/phantomdb/harness/internal/study/loadrun"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/row"
	"github.com/phantomdb/phantomdb/query/value"
)

//go:embed bank.load
var bankText string

// clientsPerNode keep the one thread of a node busy while some of them wait for a sync or for another node.
const clientsPerNode = 4

// tenantsByBucket returns, for each bucket of a table that is hashed by an integer, the lowest value in it.
func tenantsByBucket(buckets int) []int64 {
	tenants := make([]int64, buckets)
	for tenant, found := int64(1), 0; found < buckets; tenant++ {
		if at := &tenants[catalog.BucketOf(row.AppendKey(nil, value.NewInt(value.Int4, tenant)), buckets)]; *at == 0 {
			*at = tenant
			found++
		}
	}
	return tenants
}

// tenantsOf returns the tenants of a table among some nodes: one for each shard, and at least two for each node. Splits by size halve a
// table, so they only separate the tenants of a default one if their number is a power of two.
func tenantsOf(kind validate.Tables, nodes int) []int64 {
	count := bucketsPerNode * nodes
	if kind == validate.DefaultTables {
		count = 1 << bits.Len(uint(count-1))
	}
	return tenantsByBucket(count) // in no order: a table that grows at its end is not halved
}

// homes has the tenants that each node leads.
type homes [][]int64

// A bank is the table of a kind in one cluster, and the way in which its clients draw tenants.
type bank struct {
	tables validate.Tables
	homes  homes
	load   validate.Load
	// comparedNodes is the size of the cluster whose share of remote rows the load RandomKeys has.
	comparedNodes int
}

func bankTable(kind validate.Tables) string { return "bank_" + string(kind) }

// byIndex returns an expression of a script for the element of a list at the value of another. It halves the list, so that the clients of
// a large cluster take about as much CPU time as those of a small one.
func byIndex[T int | int64](index string, first int, list []T) string {
	if len(list) == 1 {
		return fmt.Sprint(list[0])
	}
	half := len(list) / 2
	return fmt.Sprintf("case when %s < %d then %s else %s end", index, first+half, byIndex(index, first, list[:half]), byIndex(index, first+half, list[half:]))
}

// draws returns the commands of a script that set the variable tenant, and those that set from and to.
//
// The tenants are listed by their nodes, and a slot is a place in that list. The clients of a node have the own slots from first on.
func (k bank) draws() (one, pair string) {
	tenants := slices.Concat(k.homes...)
	firsts, counts := make([]int, len(k.homes)), make([]int, len(k.homes))
	for i, own := range k.homes {
		counts[i] = len(own)
		if i > 0 {
			firsts[i] = firsts[i-1] + counts[i-1]
		}
	}
	set := func(name, expression string) string { return `\set ` + name + " " + expression + "\n" }
	draw := func(name, slot string) string { return set("slot", slot) + set(name, byIndex(":slot", 0, tenants)) }
	const (
		anySlot   = "random(0, :tenants - 1)"
		otherSlot = "(:slot + random(1, :tenants - 1)) % :tenants"
		// As in TPC-C, a tenth of the transactions involves another tenant.
		nextSlot = "case when random(1, 10) > 1 then :slot else " + otherSlot + " end"
		// A node may lead no tenant, or all.
		ownSlot = "case when :own = 0 then " + anySlot + " else :first + random(0, :own - 1) end"
	)
	node := set("node", fmt.Sprint(":client_id % ", len(k.homes))) + set("first", byIndex(":node", 0, firsts)) + set("own", byIndex(":node", 0, counts))
	switch {
	case k.load == validate.Tenants:
		return node + set("slot", ownSlot) + draw("tenant", nextSlot), node + draw("from", ownSlot) + draw("to", nextSlot)
	case k.load == validate.RawRandomKeys:
		return draw("tenant", anySlot), draw("from", anySlot) + draw("to", anySlot)
	// The other loads have two shards in each transfer. Among the few of a reference, a fifth would otherwise commit in one.
	case k.comparedNodes == len(k.homes):
		return draw("tenant", anySlot), draw("from", anySlot) + draw("to", otherSlot)
	}
	// First comes a range of slots, the node's own or all others, and then a place in it.
	choose := set("isOwn", fmt.Sprintf(":own = :tenants or (:own > 0 and random(1, %d) = 1)", k.comparedNodes)) +
		set("start", "case when :isOwn then :first else :first + :own end") + set("count", "case when :isOwn then :own else :tenants - :own end")
	const slot = "(:start + :place % :count) % :tenants"
	first := node + choose + set("place", "random(0, 1000000)")
	return first + draw("tenant", slot), first + draw("from", slot) + choose + set("place", ":place + random(1, greatest(:count - 1, 1))") + draw("to", slot)
}

// workload returns bank.load for the bank.
func (k bank) workload() (*workload.Workload, error) {
	tenants := slices.Concat(k.homes...)
	one, pair := k.draws()
	text, archiveBytes := bankText, 0
	if k.tables == validate.DefaultTables {
		text, archiveBytes = shardClause.ReplaceAllString(text, ""), crowdedShardBytes*55/100
	}
	text = strings.NewReplacer("DRAW(tenant)\n", one, "DRAW_PAIR(from, to)\n", pair, "TENANT_IN(:slot)", byIndex(":slot", 0, tenants)).Replace(text)
	text = strings.NewReplacer("bank", bankTable(k.tables), ":tenants", fmt.Sprint(len(tenants)), ":archive_bytes", fmt.Sprint(archiveBytes)).Replace(text)
	return workload.Parse(bankTable(k.tables)+workload.Ending, text)
}

// connectToBank fills the table if it is missing, and connects the clients of a mix. Client i has the node i modulo their number.
func (b *bed) connectToBank(ctx context.Context, k bank, mix validate.Mix, seed uint64) (*sqlCase, error) {
	cfg := &loadrun.Config{
		Addresses: b.Addresses(), Options: pgbench.Options{Protocol: pgbench.Prepared, Seed: 1},
		ClientRules: loadrun.ClientRules{MaxTries: 10, Timeout: 30 * time.Second, SeedOffset: seed},
	}
	w, err1 := k.workload()
	sum, err2 := datacheck.Parse("constant = select sum(balance) from " + bankTable(k.tables))
	if err := errors.Join(err1, err2, cfg.Nodes.Add(cfg.Addresses...)); err != nil {
		return nil, err
	}
	if mix == validate.Transfers {
		cfg.Checks = datacheck.List{sum}
	}
	if err := cfg.UseWorkload(w, string(mix)); err != nil {
		return nil, err
	}
	return b.connectBy(ctx, cfg, dbserver.Info{}, clientsPerNode*len(b.Nodes), 0)
}

// fillBank creates the table of a kind, unless it exists.
func (b *bed) fillBank(ctx context.Context, kind validate.Tables) error {
	unplaced := make(homes, len(b.Nodes))
	unplaced[0] = tenantsOf(kind, len(b.Nodes))
	clients, err := b.connectToBank(ctx, bank{tables: kind, homes: unplaced}, validate.Reads, 0)
	if err == nil {
		clients.Close()
	}
	return err
}

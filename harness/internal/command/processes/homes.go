package processes

import (
	"context"
	"fmt"
	"regexp"
	"strconv"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/command/validate"
	"github.com/phantomdb/phantomdb/harness/internal/drive/dbserver"
)

// leaderInPlan matches the line of EXPLAIN that names the leader of a shard.
var leaderInPlan = regexp.MustCompile(`on node (\d+) \(leader`)

// findHomes returns the homes in each cluster, for each kind of table.
func (f fleet) findHomes(ctx context.Context) (map[validate.Tables][]homes, error) {
	placed := map[validate.Tables][]homes{}
	for _, kind := range validate.AllTables {
		found := make([]homes, len(f))
		err := f.each(func(i int, b *bed) (err error) {
			found[i], err = b.findHomes(ctx, kind)
			return err
		})
		if err != nil {
			return nil, err
		}
		placed[kind] = found
	}
	return placed, nil
}

// findHomes asks the cluster which node leads each tenant of a table, as an application would that routes its connections.
func (b *bed) findHomes(ctx context.Context, kind validate.Tables) (homes, error) {
	var nodes dbserver.Nodes
	if err := nodes.Add(b.Addresses()...); err != nil {
		return nil, err
	}
	found := make(homes, len(b.Nodes))
	return found, nodes.With(ctx, func(conn *pgconn.PgConn) error {
		for _, tenant := range tenantsOf(kind, len(b.Nodes)) {
			sql := fmt.Sprintf("explain (analyze, dist) select sum(balance) from %s where tenant = %d and id between 100 and 101", bankTable(kind), tenant)
			plan := conn.ExecParams(ctx, sql, nil, nil, nil, nil).Read()
			if plan.Err != nil {
				return plan.Err
			}
			node := 0
			for _, line := range plan.Rows {
				if m := leaderInPlan.FindSubmatch(line[0]); m != nil {
					node, _ = strconv.Atoi(string(m[1])) // it has only digits
				}
			}
			if node < 1 || node > len(found) { // the nodes have joined in the order of their IDs
				return fmt.Errorf("%s names no leader among %d nodes: %s", sql, len(found), plan.Rows)
			}
			found[node-1] = append(found[node-1], tenant)
		}
		return nil
	})
}

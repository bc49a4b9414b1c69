package simulation

import (
	"context"
	"fmt"

	"github.com/phantomdb/phantomdb/query/backup"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

const (
	parcels = 12
	// A parcel's weight is its partition key, from 0 to 19. The second operand is a large value in most rows.
	weightFormat = "(%s + length(%s) %% 10)"
)

// parcelLeaves are the partitions of parcels, on two levels, with the weights that each takes.
var parcelLeaves = []struct{ name, weights string }{{"light", "< 7"}, {"medium", "between 7 and 11"}, {"heavy", "> 11"}}

// partitions changes either operand of a partition key, through the parent and through the leaves. Each row stays in the table once, and is
// in the leaf for its key. A leaf refuses an update exactly if the row would have to leave it.
type partitions struct{ conflicting }

func (partitions) setup(ctx context.Context, c *client) error {
	weight := fmt.Sprintf(weightFormat, "base", "label")
	return c.exec(ctx,
		"create table parcels (id int not null, base int not null, label text not null) partition by range ("+weight+")",
		"create table light partition of parcels for values from (minvalue) to (7)",
		"create table not_light partition of parcels default partition by list ("+weight+")",
		"create table medium partition of not_light for values in (7, 8, 9, 10, 11)",
		"create table heavy partition of not_light default",
		"create index on parcels (id)",
		fmt.Sprintf("insert into parcels select i, i %% 10, repeat('x', 2100 + 3 * i) from generate_series(0, %d) i", parcels-1),
	)
}

func (partitions) touch(ctx context.Context, c *client) error {
	return c.exec(ctx, "update parcels set id = id")
}

// step avoids READ COMMITTED, where a row that another transaction has moved causes 40001, as in PostgreSQL.
func (p partitions) step(ctx context.Context, c *client) error {
	base, label := "base", "label"
	var assignment string
	if c.IntN(3) > 0 {
		base = fmt.Sprint(c.IntN(10))
		assignment = "base = " + base
	} else {
		label = fmt.Sprintf("repeat('y', %d)", oneOf(c, 0, 2100, 2100, 5000)+c.IntN(10))
		assignment = "label = " + label
	}
	begin, leaf := oneOf(c, "begin", beginRepeatableRead), oneOf(c, parcelLeaves...)
	update := func(table string, id int64) string {
		return fmt.Sprintf("update %s set %s where id = %d", table, assignment, id)
	}
	if c.IntN(2) == 0 {
		return c.transact(ctx, begin, update("parcels", c.Int64N(parcels)))
	}
	// A query of its own predicts the outcome. As a condition of the update it would make that read the large value.
	if err := c.exec(ctx, begin); err != nil {
		return err
	}
	rows, err := c.query(ctx, fmt.Sprintf("select id, "+weightFormat+" %s from %s order by id", base, label, leaf.weights, leaf.name))
	if err != nil || len(rows) == 0 {
		return err
	}
	row := oneOf(c, rows...)
	sql, stays := update(leaf.name, row[0].Int()), row[1].Bool()
	err = c.exec(ctx, sql)
	isRefused := sqlstate.Of(err) == sqlstate.CheckViolation
	switch {
	case (isRefused && stays) || (err == nil && !stays):
		c.w.fail("partition bound", "%v: %s: the row stays in the leaf: %t, but the error is %v", c.process.m, sql, stays, err)
		return nil
	case isRefused:
		return nil
	case err != nil:
		return err
	}
	return c.exec(ctx, "commit")
}

func (partitions) check(ctx context.Context, c *client) error {
	for _, leaf := range parcelLeaves {
		// With + 0 the planner cannot conclude anything from the bounds.
		misplaced := fmt.Sprintf("select id from %s where not ("+weightFormat+" + 0 %s)", leaf.name, "base", "label", leaf.weights)
		if err := c.expectNone(ctx, "partition bound", misplaced); err != nil {
			return err
		}
	}
	err := c.expectNone(ctx, "moved row", fmt.Sprintf("select count(*), count(distinct id) from parcels having count(*) <> %d or count(distinct id) <> %[1]d", parcels))
	if err != nil || c.process.m != c.w.members()[0] {
		return err
	}
	return verify(ctx, c)
}

// verify runs the checks of phantom verify on the whole cluster.
func verify(ctx context.Context, c *client) error {
	for check := new(backup.Check); !check.IsDone(); {
		err := runTool(ctx, c, "verify", func(ctx context.Context) error {
			findings, _, err := check.Step(ctx, backupNode{c.process})
			for _, f := range findings {
				if f.Count > 0 {
					c.w.fail("verify", "%s: %s: %s", f.Object, f.Problem, f.Example)
				}
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

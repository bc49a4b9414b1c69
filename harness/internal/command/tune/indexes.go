package tune

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/errorkinds"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
	"github.com/phantomdb/phantomdb/harness/internal/explain/diagnosis"
)

// A candidate is a fix, with the share of the time and the plans of the statements that it may serve.
type candidate struct {
	diagnosis.Fix
	share float64
	plans string
	cause string
}

// minShare of the time is too little for a gain that pairs can confirm, even if the statements hold up others.
const minShare = 0.01

// searchIndexes judges the fixes for the most expensive statements first, and then the indexes that the workload does not use. After each
// confirmed one it reads the plans again: they may now have other problems, such as the next table of a join.
func (t *tuner) searchIndexes(ctx context.Context) error {
	schema, err := readSchema(ctx, t.copy.config())
	if err != nil {
		return err
	}
	tried, names := map[string]candidate{}, map[string][]string{}
	for {
		c, err := t.checkup(ctx)
		if err != nil {
			return err
		}
		list := c.candidates()
		if t.applier.manager != nil {
			list = preferHarmless(schema, list)
		}
		i := slices.IndexFunc(list, func(x candidate) bool {
			earlier, isTried := tried[x.String()]
			isConfirmed := slices.ContainsFunc(t.best, func(c change) bool { return c.Title == x.String() })
			return !isConfirmed && (!isTried || x.plans != earlier.plans || x.share > 2*max(earlier.share, minShare))
		})
		if i < 0 {
			return t.judgeUnused(ctx, schema, c.footprint)
		}
		x := list[i]
		for _, index := range x.Indexes[len(names[x.String()]):] {
			names[x.String()] = append(names[x.String()], schema.NewName(index))
		}
		f, err := t.judgeFix(ctx, x, names[x.String()], c.footprint)
		if err != nil {
			return err
		}
		tried[x.String()], f.Cause = x, x.cause
		f.candidate.Fix, f.candidate.Names, f.candidate.SearchPath = x.Fix, names[x.String()], t.copy.searchPath
		f.Harm = writeHazard(schema, x.Fix)
		t.add(f)
	}
}

// candidates returns the fixes of all problems, those that serve most of the time first. So a wide index precedes a narrow one.
func (c checkup) candidates() (list []candidate) {
	for _, s := range c.Statements {
		for _, p := range s.Problems {
			for _, fix := range p.Fixes {
				if !slices.ContainsFunc(list, func(known candidate) bool { return known.String() == fix.String() }) {
					list = append(list, candidate{Fix: fix, cause: errorkinds.Printable(strings.TrimPrefix(s.Place()+": "+strings.Join(p.Evidence, "; "), ": "))})
				}
			}
		}
	}
	for i := range list {
		var plans []string
		for _, s := range c.Statements {
			if slices.ContainsFunc(s.Problems, func(p diagnosis.Problem) bool { return slices.ContainsFunc(p.Fixes, list[i].Serves) }) {
				list[i].share, plans = list[i].share+s.Share, append(plans, s.Outline)
			}
		}
		slices.Sort(plans)
		list[i].plans = strings.Join(plans, "\n")
	}
	slices.SortStableFunc(list, func(a, b candidate) int { return cmp.Compare(b.share, a.share) })
	return list
}

// concurrently returns the word that keeps the table writable while an index is built or dropped. Partitioned tables do not allow it.
func concurrently(table diagnosis.TableName) string {
	if table.IsPartitioned {
		return ""
	}
	return "CONCURRENTLY "
}

const blocksWrites = " -- blocks writes to the table while it runs"

// changeOf returns the statements of a fix whose indexes have some names.
func changeOf(fix diagnosis.Fix, names []string) change {
	c, table := change{Title: fix.String()}, fix.Table
	switch {
	case fix.Analyze:
		c.Apply, c.Undo, c.do = fix.String()+";", "-- Statistics need no undoing.", fix.String()
		return c
	case fix.ShardBy != "":
		c.Apply, c.Undo, c.do = fix.String()+";"+blocksWrites, "ALTER TABLE "+table.SQL+" SHARD BY "+fix.ShardedBy+";", fix.String()+statementBreak+"analyze "+table.SQL
		return c
	}
	var apply, undo, do, revert []string
	for i, x := range fix.Indexes {
		if x.Extension != "" {
			apply, do = append(apply, "CREATE EXTENSION IF NOT EXISTS "+x.Extension+";"), append(do, "create extension if not exists "+x.Extension)
		}
		apply, do = append(apply, fmt.Sprintf("CREATE INDEX %s%s ON %v;", concurrently(table), names[i], x)), append(do, fmt.Sprintf("create index %s on %v", names[i], x))
		undo = append(undo, fmt.Sprintf("DROP INDEX %sIF EXISTS %s.%s;", concurrently(table), table.SchemaSQL, names[i]))
		revert = append(revert, "drop index "+table.SchemaSQL+"."+names[i])
	}
	if slices.ContainsFunc(fix.Indexes, diagnosis.Index.HasExpression) { // an expression has no statistics yet
		apply, do = append(apply, "ANALYZE "+table.SQL+";"), append(do, "analyze "+table.SQL)
	}
	c.Apply, c.Undo, c.do, c.revert = strings.Join(apply, " "), strings.Join(undo, " "), strings.Join(do, statementBreak), strings.Join(revert, statementBreak)
	if table.IsPartitioned {
		c.Apply += blocksWrites
	}
	return c
}

// A build is what is known of a fix without a run.
type build struct {
	Error string
	Bytes float64
	footprint
}

// judgeFix applies a fix, and measures it if it changes what the statements do. before is what they do without it.
func (t *tuner) judgeFix(ctx context.Context, x candidate, names []string, before footprint) (finding, error) {
	c := changeOf(x.Fix, names)
	f := finding{change: c, Verdict: rejected}
	if x.share < minShare {
		f.Reason = fmt.Sprintf("its statements take less than %.0f %% of the time", 100*minShare)
		return f, nil
	}
	if f.Reason = t.applier.hold(c.Title); f.Reason != "" {
		return f, nil
	}
	b, err := remember(t.journal, fmt.Sprintf("building %s: %v", c.Title, t.best), func() (build, error) { return t.build(ctx, c, x.Fix, names) })
	// The plans of a partitioned table name the indexes of its partitions.
	isUnused := !x.Table.IsPartitioned && slices.ContainsFunc(names, func(name string) bool { return !slices.Contains(b.Indexes, name) })
	isSame := b.Outlines == before.Outlines && b.Work.Buffers > 0.7*before.Work.Buffers-1 && x.ShardBy == ""
	switch {
	case errors.Is(err, errBudget):
		f.Verdict, f.Reason, err = unmeasured, errBudget.Error(), nil
	case err != nil:
	case b.Error != "":
		f.Reason = "it cannot be built: " + b.Error
	case isUnused || isSame && x.Table.IsPartitioned:
		f.Reason = "the planner does not use it"
	case isSame && x.Analyze:
		f.Reason = "the plans stay the same"
	default:
		f, err = t.judge(ctx, t.best, c)
	}
	f.Bytes = b.Bytes
	f.candidate.Bytes = int64(b.Bytes)
	return f, err
}

// build applies a change on top of the confirmed ones, and traces the workload.
func (t *tuner) build(ctx context.Context, c change, fix diagnosis.Fix, names []string) (b build, err error) {
	if err := t.checkBudget(); err != nil {
		return b, err
	}
	t.progress.SetText("building " + c.Title + ",")
	t.needsNewData = true
	if err := t.apply(ctx, t.best); err != nil {
		return b, err
	}
	if err = t.apply(ctx, t.best.with(c)); errors.As(err, new(*pgconn.PgError)) {
		return build{Error: errorkinds.Printable(err.Error())}, nil
	} else if err != nil {
		return b, err
	}
	traced, err := t.trace(ctx, t.best.with(c))
	for _, name := range names {
		bytes, wrong := t.sizeOf(ctx, fix.Table, fix.Table.SchemaSQL+"."+name)
		b.Bytes, err = b.Bytes+bytes, errors.Join(err, wrong)
	}
	b.footprint = footprintOf(traced)
	return b, err
}

// sizeOf returns the bytes of an index of the copy.
func (t *tuner) sizeOf(ctx context.Context, table diagnosis.TableName, qualified string) (bytes float64, err error) {
	query := "select pg_relation_size(%s)"
	if table.IsPartitioned {
		query = "select sum(pg_relation_size(relid)) from pg_partition_tree(%s)"
	}
	err = sqladdress.With(ctx, t.copy.Admin(), func(conn *pgconn.PgConn) error {
		rows, err := sqlrows.Query(ctx, conn, fmt.Sprintf(query, sqlrows.Literal(qualified)))
		if err == nil {
			bytes = rows[0].Number(0)
		}
		return err
	})
	return bytes, err
}

// judgeUnused measures what each index costs that the workload maintains, but does not read. Other clients may need it, so the result is
// never part of the best configuration. The index of a partition cannot be dropped by itself.
func (t *tuner) judgeUnused(ctx context.Context, schema *diagnosis.Schema, used footprint) error {
	for _, name := range used.Changed {
		table := schema.Find(name)
		if table == nil || table.Root() != table {
			continue
		}
		for _, x := range table.Indexes {
			if x.Enforces || slices.Contains(used.Indexes, x.Name) {
				continue
			}
			f, err := t.judge(ctx, t.best, change{
				Title: "dropping the unused index " + x.SQL, Apply: fmt.Sprintf("DROP INDEX CONCURRENTLY %s;", x.SQL),
				Undo: strings.Replace(x.Definition, "CREATE INDEX ", "CREATE INDEX CONCURRENTLY ", 1) + ";", do: "drop index " + x.SQL, revert: x.Definition,
			})
			if err == nil {
				err = t.apply(ctx, t.best)
			}
			if err == nil {
				f.Bytes, err = t.sizeOf(ctx, table.TableName, x.SQL)
			}
			if err != nil {
				return err
			}
			if f.Verdict == confirmed {
				f.Verdict = onlyCosts
			}
			t.add(f)
		}
	}
	return nil
}

package ddl_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

func TestIndexes(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := sqltest.Boot(t, 3, 4)
		s := w.Engines[0].Session()
		run(t, s, "set statement_forwarding = off") // or node 2 could have a lease of the schema, which the drop at the end does not revoke
		var values []string
		for i := range 700 {
			values = append(values, fmt.Sprintf("(%d, %d, 'x%d')", i, i%350, i))
		}
		play(t, s, []step{
			{"create table t (a int primary key, b int, c text)", nil},
			{"insert into t values " + strings.Join(values, ", "), nil},
			{"create index on t (b)", nil},
			{"create unique index u on t (c)", nil},
			{"create unique index v on t (b)", []string{"!23505"}},
			{"create unique index v on t (b, a)", nil}, // nothing is left of the one before
			{"insert into t values (1000, 0, 'x5')", []string{"!23505"}},
			{"insert into t values (1000, 0, 'x5') on conflict (c) do update set a = 1001 returning a", []string{"1001"}},
			{"delete from t where a < 350", nil},
		})
		require.Equal(t, 4*351, w.CheckKeys(t))
		_, err := s.Run(t.Context(), "create unique index on t (b, c, a, b)")
		require.NoError(t, err)
		var known *sqlstate.Error
		play(t, s, []step{{"update t set b = 7 where a in (500, 600)", nil}})
		_, err = s.Run(t.Context(), "create unique index w on t (b)")
		require.ErrorAs(t, err, &known)
		require.Equal(t, []string{`could not create unique index "w"`, "Key (b)=(7) is duplicated."}, []string{known.Message, known.Detail})
		run(t, s, "create table n (a int unique nulls not distinct)")
		_, err = s.Run(t.Context(), "insert into n values (null), (null)")
		require.ErrorAs(t, err, &known)
		require.Equal(t, "Key (a)=(null) already exists.", known.Detail)
		run(t, s, "drop table n")
		play(t, s, []step{
			{"drop index v, u", nil}, {"begin", nil}, {"create index concurrently on t (c)", []string{"!25001"}}, {"rollback", nil},
			{"drop index t_b_idx", nil}, {"drop index t_b_c_a_b1_idx", nil},
		})
		require.Equal(t, 351, w.CheckKeys(t))
		play(t, s, []step{{"create index on t (c)", nil}, {"truncate t", nil}, {"select count(*) from t", []string{"0"}}})
		require.Zero(t, w.CheckKeys(t))
		play(t, s, []step{{"insert into t values (1, 2, 'x')", nil}})
		ctx := t.Context()
		require.NoError(t, w.Clients[0].Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error {
			schema, err := catalog.Load(ctx, tx, nil)
			if err == nil {
				_, err = schema.Drop(tx, schema.Table("t"))
			}
			return err // the node fails here, before it has removed the rows
		}))
		play(t, w.Engines[1].Session(), []step{{"select 1 from t", []string{"!42P01"}}, {"create table t (a int)", nil}, {"select 1 from t", []string{}}})
		require.Zero(t, w.CheckKeys(t))
	})
}

// Existing rows have an added column's default at that time, also when read by column.
func TestAddedColumns(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := sqltest.Boot(t, 1, 1)
		play(t, w.Engines[0].Session(), []step{
			{"create table t (a int primary key)", nil}, {"insert into t values (1)", nil}, {"alter table t add b int default 5, add c text, add d text default 'x'", nil},
			{"alter table t alter b set default 6", nil}, {"insert into t (a, d) values (2, null)", nil}, {"select * from t order by a", []string{"1|5|NULL|x", "2|6|NULL|NULL"}},
		})
		ctx := t.Context()
		require.NoError(t, w.Clients[0].Run(ctx, txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) error {
			schema, err := catalog.Load(ctx, tx, nil)
			require.NoError(t, err)
			table := schema.Table("t")
			start, end := table.Span(0)
			rows, err := tx.Scan(ctx, start, end, 0)
			require.NoError(t, err)
			d, into := table.Decoder([]int{3, 1}), []*batch.Vector{{}, {}}
			d.Begin(into, len(rows))
			var got []string
			for i, r := range rows {
				require.NoError(t, d.Decode(r.Key, string(r.Value), into, i))
				got = append(got, into[0].Value(i).String()+into[1].Value(i).String())
			}
			require.Equal(t, []string{"x5", "NULL6"}, got)
			return nil
		}))
	})
}

// While a unique index is being filled, two rows can have the same key. Deleting one must not delete
// the entry of the other.
func TestFillingIndex(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := sqltest.Boot(t, 1, 2)
		s := w.Engines[0].Session()
		play(t, s, []step{{"create table t (a int primary key, b int, c int)", nil}, {"insert into t values (1, 7, 0), (2, 7, 0)", nil}})
		ctx := t.Context()
		require.NoError(t, w.Clients[0].Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error {
			schema, err := catalog.Load(ctx, tx, nil)
			if err != nil {
				return err
			}
			c := schema.Table("t").Copy()
			c.AddIndex(catalog.Index{Name: "x", Columns: []int{1}, Unique: true, Filling: true})
			_, err = schema.Alter(tx, schema.Table("t"), c)
			return err
		}))
		play(t, s, []step{
			{"update t set b = 8 where a = 1", nil},
			{"update t set b = 7 where a = 1", nil}, // which puts it into the index
			{"insert into t values (3, 7, 0) on conflict (b) do nothing", []string{"!42P10"}},
			{"insert into t values (3, 7, 0)", []string{"!23505"}},
			{"select (select a from t x where x.b = t.b) from t", []string{"!21000"}}, // and not just one of the duplicates
			{"delete from t where a = 2", nil},
		})
		require.Equal(t, 2, w.CheckKeys(t))
		play(t, s, []step{{"drop index x", nil}})
		require.Equal(t, 1, w.CheckKeys(t))
	})
}

// If the session that creates an index has failed, the same statement finishes the index. Other
// statements report that it is unfinished.
func TestUnfinishedIndex(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := sqltest.Boot(t, 1, 2)
		s, ctx := w.Engines[0].Session(), t.Context()
		play(t, s, []step{{"create table t (a int primary key, b int, c int)", nil}, {"insert into t values (1, 7, 1), (2, 7, 2)", nil}})
		change := func(fn func(schema *catalog.Schema, tx *txn.Tx) error) {
			require.NoError(t, w.Clients[0].Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error {
				schema, err := catalog.Load(ctx, tx, nil)
				if err != nil {
					return err
				}
				return fn(schema, tx)
			}))
		}
		for _, c := range []struct {
			x    catalog.Index
			make string
		}{
			{catalog.Index{Name: "x", Columns: []int{1}}, "create index if not exists x on t (b)"},
			{catalog.Index{Name: "y", Columns: []int{1, 2}}, "create index on t (b, c)"},
			{catalog.Index{Name: "z", Columns: []int{2}, Unique: true, Constraint: true}, "alter table t add unique (c)"},
		} {
			c.x.Filling = true
			change(func(schema *catalog.Schema, tx *txn.Tx) error {
				next := schema.Table("t").Copy()
				next.AddIndex(c.x)
				_, err := schema.Alter(tx, schema.Table("t"), next)
				return err
			})
			var known *sqlstate.Error
			_, err := s.Run(ctx, "create index "+c.x.Name+" on t (a, b)")
			require.ErrorAs(t, err, &known)
			require.Equal(t, sqlstate.DuplicateTable, known.Code)
			require.Contains(t, known.Detail, "its build was interrupted")
			play(t, s, []step{{c.make, nil}})
			change(func(schema *catalog.Schema, _ *txn.Tx) error {
				_, x := schema.Index(c.x.Name)
				require.Positive(t, x.ID, c.make)
				require.False(t, x.Filling, c.make)
				return nil
			})
		}
		require.Equal(t, 8, w.CheckKeys(t))
	})
}

// An index that is created during writes has exactly the entries of the rows, at every isolation level.
func TestIndexesWhileRowsChange(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := sqltest.Boot(t, 3, 2)
		s := w.Engines[0].Session()
		play(t, s, []step{{"create table t (a int primary key, b int, c int)", nil}, {"insert into t select x * 10 + y, x * 10 + y, 0 from (values (0), (1), (2), (3), (4)) p (x), (values (0), (1), (2), (3), (4), (5)) q (y)", nil}})
		seed := harness.Seed()
		t.Logf("seed %d (PHANTOM_SEED)", seed)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var work sync.WaitGroup
		for i, e := range w.Engines {
			work.Go(func() {
				rng := rand.New(rand.NewPCG(seed, uint64(i)))
				for ctx.Err() == nil && assert.NoError(t, disturb(ctx, e.Session(), rng, i == 0)) {
				}
			})
		}
		// A build that fails lets the writers commit, whose entries may stay: see Schema.AbandonIndex. No later index has its id.
		var abandoned []meta.Span
		createUnique := func(e *query.Engine, sql string) {
			if _, err := e.Session().Run(t.Context(), sql); err != nil {
				require.Equal(t, sqlstate.UniqueViolation, sqlstate.Of(err), "%v", err)
				table := w.Table(t, "t")
				for bucket := range table.Group.Buckets {
					start, end := table.IndexSpan(bucket, table.LastIndex)
					abandoned = append(abandoned, meta.Span{Start: start, End: end})
				}
			}
		}
		for range sqltest.Rounds(slowtest.Rounds(1, 3), 8) {
			play(t, s, []step{{"create index x on t (c)", nil}})
			createUnique(w.Engines[1], "create unique index y on t (b)")
			createUnique(w.Engines[2], "create unique index z on t ((b / 2)) where c % 3 = 0")
			w.CheckKeysOutside(t, abandoned)
			play(t, s, []step{{"drop index x", nil}, {"drop index if exists y", nil}, {"drop index if exists z", nil}})
		}
		cancel()
		work.Wait()
		w.CheckKeysOutside(t, abandoned)
	})
}

// disturb changes some rows. Two may have the same b for a moment.
func disturb(ctx context.Context, s *query.Session, rng *rand.Rand, snapshot bool) error {
	a, b := rng.IntN(50), rng.IntN(50)
	sql := []string{
		fmt.Sprintf("insert into t values (%d, %d, %d)", a, b, a%5),
		fmt.Sprintf("delete from t where a = %d", a),
		fmt.Sprintf("update t set b = %d, c = c + 1 where a = %d", b, a),
		fmt.Sprintf("update t set a = %d where a = %d", b, a),
	}[rng.IntN(4)]
	list := []string{sql}
	if snapshot {
		list = []string{"begin isolation level repeatable read", sql, "commit"}
	}
	defer s.Close(ctx)
	for _, sql := range list {
		_, err := s.Run(ctx, sql)
		switch sqlstate.Of(err) {
		case sqlstate.UniqueViolation, sqlstate.SerializationFailure, sqlstate.QueryCanceled:
			return nil
		}
		if err != nil && ctx.Err() == nil {
			return fmt.Errorf("%s: %w", sql, err)
		}
	}
	return nil
}

// An index can be created on a table whose rows change all the time.
func TestIndexOfBusyTable(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := sqltest.Boot(t, 1, 2)
		const rows = 2_000
		play(t, w.Engines[0].Session(), []step{
			{"create table t (a int primary key, b int, c int)", nil}, {fmt.Sprintf("insert into t select x, x, 0 from generate_series(1, %d) x", rows), nil},
		})
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var work sync.WaitGroup
		for i := range 3 {
			rng, s := rand.New(rand.NewPCG(harness.Seed(), uint64(i))), w.Engines[0].Session()
			work.Go(func() {
				for n := 0; ctx.Err() == nil && assert.Less(t, n, 3_000, "writers starve CREATE INDEX"); n++ {
					_, err := s.Run(ctx, fmt.Sprintf("update t set c = c + 1 where a = %d", 1+rng.IntN(rows)))
					assert.True(t, err == nil || ctx.Err() != nil, "%v", err)
				}
			})
		}
		for _, sql := range []string{"create unique index x on t (b)", "create index y on t (c)"} {
			_, err := w.Engines[0].Session().Run(t.Context(), sql)
			require.NoError(t, err)
		}
		cancel()
		work.Wait()
		w.CheckKeys(t)
	})
}

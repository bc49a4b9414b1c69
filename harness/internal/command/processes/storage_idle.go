package processes

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/command/validate"
	"github.com/phantomdb/phantomdb/harness/internal/drive/serverusage"
)

// restLength passes between the last statement and an idle minute, so that shards can quiesce.
const restLength = 30 * time.Second

// measureIdle measures what nodes use for data and shards without requests.
func (s *session) measureIdle(ctx context.Context) error {
	// The nodes have the default --history, because a short one speeds their periodic work up.
	err := s.withNodes(ctx, 1, []string{"--memory", fmt.Sprint(minMemoryBytes)}, func(b *storageBed) error { return b.measureIdleData(ctx) })
	if err != nil {
		return err
	}
	return s.withNodes(ctx, 3, []string{"--memory", fmt.Sprint(2 * minMemoryBytes)}, func(b *storageBed) error { return b.measureIdleShards(ctx) })
}

// rest lets the work for earlier statements end.
func (b *storageBed) rest(ctx context.Context) error {
	replicating, cancel := context.WithTimeout(ctx, 10*time.Minute)
	defer cancel()
	if err := b.AwaitReplicated(replicating); err != nil {
		return err
	}
	return errors.Join(sleep(ctx, restLength), b.awaitBackgroundWork(ctx))
}

// idleMinute returns the usage of a minute without statements, after a rest.
func (b *storageBed) idleMinute(ctx context.Context, name string) (usage, error) {
	if err := b.rest(ctx); err != nil {
		return usage{}, err
	}
	b.Progress(name + ", an idle minute")
	return b.usageOf(ctx, func() error { return sleep(ctx, time.Minute) })
}

// measureIdleData restarts a node whose rows exceed its caches. It measures an idle minute, and then one in which a single row changes.
func (b *storageBed) measureIdleData(ctx context.Context) error {
	table := newArchive("archive", minMemoryBytes)
	write := func(name string, u usage, read float64) {
		b.writeStorageLine(name, figures{validate.CoreShareUnit: u.coreShare(), validate.ReadUnit: read},
			fmt.Sprintf("%.1f %% of a core and %sB read, with %sB of rows", 100*u.coreShare(), textfmt.SI(read), textfmt.SI(table.bytes())))
	}
	if err := b.fill(ctx, table); err != nil {
		return err
	}
	restart := func() error { return errors.Join(b.conn.Close(ctx), b.ShutDown(1), b.Start(1), b.reconnect(ctx)) }
	if err := errors.Join(b.exec(ctx, "analyze archive"), b.awaitBackgroundWork(ctx), restart()); err != nil {
		return err
	}
	var u usage
	sinceRestart, err := b.usageOf(ctx, func() (err error) { // the rest is long enough to read all rows
		u, err = b.idleMinute(ctx, validate.IdleRestarted)
		return err
	})
	if err != nil {
		return err
	}
	write(validate.IdleRestarted, u, sinceRestart.increase(readMetric))

	b.Progress(validate.IdleOneRow)
	b.Flags = append(b.Flags, "--history", shortHistory.String()) // or no version would become garbage within the minute
	if err := errors.Join(restart(), b.rest(ctx)); err != nil {
		return err
	}
	u, err = b.usageOf(ctx, func() (err error) {
		for second := 1; err == nil && second <= 60; second++ {
			err = errors.Join(b.expect(ctx, "update archive set amount = amount + 1 where id = 1000 returning amount", fmt.Sprint(second)), sleep(ctx, time.Second))
		}
		return err
	})
	if err == nil {
		write(validate.IdleOneRow, u, u.increase(readMetric))
	}
	return err
}

// measureIdleShards compares an idle minute of a new cluster with one after it has got many shards.
func (b *storageBed) measureIdleShards(ctx context.Context) error {
	const (
		tables, buckets = 9, 64 // on average: tables with equally many buckets would share their shards
		// leastSyncs in a minute is the floor of the ratio's base, so that a few more syncs than almost none are no miss.
		leastSyncs = 30
		// defaultHistory after its last write, a shard raises its GC threshold once. The leaders spread meanwhile.
		defaultHistory = 5 * time.Minute
	)
	few, err := b.idleMinute(ctx, validate.IdleShards)
	if err != nil {
		return err
	}
	b.Progress("creating shards")
	for i := range tables {
		if err := b.exec(ctx, fmt.Sprintf("create table t%d (id int primary key) shard by hash (id) buckets %d", i, buckets-tables/2+i),
			fmt.Sprintf("insert into t%d select generate_series(1, 1000)", i)); err != nil {
			return err
		}
	}
	b.Progress("waiting for garbage collection")
	if err := sleep(ctx, defaultHistory); err != nil {
		return err
	}
	many, err := b.idleMinute(ctx, validate.IdleShards)
	if err != nil {
		return err
	}
	if replicas := many.after.mean(serverusage.CopiesMetric); replicas < tables*buckets {
		return fmt.Errorf("%w: a node has %.0f replicas, expected at least %d", validate.ErrNotMeasured, replicas, tables*buckets)
	}
	describe := func(u usage) string {
		return fmt.Sprintf("%.1f %% of a core and %.0f syncs with %.0f shards", 100*u.coreShare(), u.increase(syncsMetric), u.after.mean(shardsMetric))
	}
	b.writeStorageLine(validate.IdleShards, figures{
		validate.CostRatioUnit: many.coreShare() / few.coreShare(), validate.SyncRatioUnit: many.increase(syncsMetric) / max(few.increase(syncsMetric), leastSyncs),
	}, describe(many)+", and "+describe(few)+", per node and minute")
	return nil
}

//go:build unix

package liveindex

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/explain/diagnosis"
	"github.com/phantomdb/phantomdb/harness/internal/study/statmix"
	"github.com/phantomdb/phantomdb/harness/slowtest"
)

func TestNothingIsBuiltWhereItHarms(t *testing.T) {
	slowtest.Mark(t)
	onBothServers(t, func(s *server) {
		ctx := s.Context()
		harmful := byCustomer
		harmful.Harm = "it harms"
		s.requireLast(s.round(harmful), NotBuilt, "it harms")

		// The database becomes read-only after the session has begun.
		database := s.column("select current_database()")[0]
		m := s.open()
		s.sql("alter database " + database + " set default_transaction_read_only = on")
		require.ErrorContains(s, m.Check(ctx), "read-only")
		require.ErrorContains(s, m.Try(ctx, byCustomer), "read-only")
		s.sql("alter database " + database + " reset default_transaction_read_only")

		if !s.isPhantomDB {
			s.sql("select pg_create_physical_replication_slot('standby')")
			require.ErrorContains(s, m.Check(ctx), "--allow-standbys")
			m.session.allowsStandbys = true
			require.NoError(s, m.Check(ctx))
			s.sql("select pg_drop_replication_slot('standby')")
		}

		colleague := s.connect()
		require.NoError(s, colleague.Exec(ctx, "set application_name = notebook; begin isolation level repeatable read; select 1").Close())
		m.minOldTransaction = 0
		require.NoError(s, m.Try(ctx, byCustomer))
		r, err := m.Report(ctx)
		require.NoError(s, err)
		s.requireLast(r, NotBuilt, fmt.Sprintf("put off.* session %d .*notebook", colleague.PID()))
		require.True(s, r.IsIncomplete)

		s.sql("create role reporter; grant select on orders to reporter")
		m.readStatements = func(context.Context) ([]statmix.Statement, error) {
			return []statmix.Statement{{Query: "<insufficient privilege>", Role: "reporter", Calls: 1}}, nil
		}
		require.NoError(s, m.Try(ctx, byCustomer))
		r, err = m.Report(ctx)
		require.NoError(s, err)
		s.requireLast(r, NotBuilt, "hides the statements of reporter")
		require.Empty(s, s.built())
		m.Close(ctx)

		// A younger transaction is named while the build waits for it.
		s.options.OnStep = func(_ string, step Step) {
			if strings.Contains(step.Text, "notebook") {
				_ = colleague.Exec(ctx, "commit").Close() // otherwise the build does not end
			}
		}
		s.requireLast(s.round(byCustomer), Kept, "less time")
	})
}

// The user builds an index under the name in the record, after tune has died before its own build.
func TestIndexWithoutMarkIsLeft(t *testing.T) {
	slowtest.Mark(t)
	onBothServers(t, func(s *server) {
		require.True(s, s.killAt(1, true))
		m := s.open()
		name := m.record.Entries[0].Parts[0].Name
		m.Close(s.Context())
		s.sql("create index " + name + " on orders (customer)")
		s.requireLast(s.undo(), Removed, name+" stays")
		require.Equal(s, []string{name}, s.built())
	})
}

// A cancellation can arrive between a build and its comment. A statement that fails only once stands in for that comment.
func TestStatementAfterABuildIsRepeated(t *testing.T) {
	slowtest.Mark(t)
	onBothServers(t, func(s *server) {
		s.sql("create sequence attempts")
		m := s.open()
		defer m.Close(s.Context())
		statements := []string{"create index concurrently on public.orders (customer)", "select 1 / (nextval('public.attempts') - 1)"}
		require.ErrorContains(s, m.session.alter(s.Context(), statements, func(string) {}), "division by zero")
		require.Equal(s, []string{"3"}, s.column("select nextval('attempts')"))
	})
}

// A migration has locked one table, and then locks another. A reader that held the other while it waited would deadlock with it.
func TestCatalogReadsAbortNoMigration(t *testing.T) {
	slowtest.Mark(t)
	onBothServers(t, func(s *server) {
		if s.isPhantomDB { // its catalog functions lock nothing
			return
		}
		s.sql(`create table parts (id int) partition by range (id);
			create table a partition of parts for values from (0) to (1); create table b partition of parts for values from (1) to (2);
			create view of_a as table a; create view of_b as table b`)
		ctx, m, reader := s.Context(), s.open(), s.connect()
		defer m.Close(ctx)
		for _, read := range []func() error{
			func() error { _, err := m.session.scopeOf(ctx, "public.parts"); return err },
			func() error { _, err := m.session.leavesOf(ctx, "public.parts"); return err },
			func() error { _, err := diagnosis.ReadSchema(ctx, reader); return err },
		} {
			migration, ended := s.connect(), make(chan error, 1)
			require.NoError(s, migration.Exec(ctx, "begin; lock table b").Close())
			go func() { ended <- read() }()
			s.await("select 1 from pg_locks where relation = 'b'::regclass and not granted")
			require.NoError(s, migration.Exec(ctx, "lock table a; commit").Close())
			require.NoError(s, <-ended)
		}

		patient, cancel := context.WithTimeout(ctx, time.Minute)
		defer cancel()
		s.sql("begin; lock table b")
		_, err := m.session.scopeOf(patient, "public.orders")
		require.NoError(s, err, "the views of other tables need no lock")
	})
}

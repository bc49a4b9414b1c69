//go:build unix

package processes

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/internal/command/validate"
	"github.com/phantomdb/phantomdb/harness/internal/drive/dbserver"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
)

func TestDeploymentGetsItsRowsAndKeepsNoTable(t *testing.T) {
	slowtest.Mark(t)
	address := postgres.Need(t).Address()
	conn, err := pgconn.Connect(t.Context(), address)
	require.NoError(t, err)
	defer conn.Close(t.Context())
	ask := func(sql string) string { return dbserver.QueryValue(t.Context(), conn, sql) }
	const tables = "select count(*) from pg_tables where schemaname = 'public'"
	// A sample ends before any client begins, as on a busy machine.
	plan := &validate.ProcessPlan{
		Deployed: []string{address}, Mode: harness.ModeQuick, Clients: 2, Samples: 1, Length: time.Nanosecond, DataBytes: 200_000, Progress: func(string) {},
		Begin: func(validate.Part, validate.ProcessResults) {},
	}
	r, err := Measure(t.Context(), quiet, plan)
	require.NoError(t, err)
	require.NoError(t, r.Failure)
	set := results.Read("results", strings.NewReader(r.Text))
	require.Empty(t, set.Problems)
	require.Len(t, set.Samples, len(sqlMixes))
	require.Equal(t, "0", ask(tables))
	require.Len(t, r.Accounts, len(sqlMixes))

	// The checks of the data survive the loss of their connections, and the errors of the clients are kept.
	plan.Progress = func(step string) {
		if strings.HasPrefix(step, validate.ProcessQueries+"/") && strings.Contains(step, "sample") {
			require.Equal(t, "3", ask("select count(pg_terminate_backend(pid)) from pg_stat_activity where query like 'select sum(amount)%'"))
			ask("alter table " + ask("select tablename from pg_tables where tablename like 'phantom%customer'") + " rename region to area")
		}
	}
	plan.Queries = 60
	r, err = Measure(t.Context(), quiet, plan)
	require.NoError(t, err)
	require.NoError(t, r.Failure)
	require.Contains(t, r.Errors[plan.CaseName(validate.ProcessCrossShard)], "c.region does not exist")

	apart := *plan
	apart.Deployed = []string{address, postgres.Need(t).Address()}
	_, err = Measure(t.Context(), quiet, &apart)
	require.ErrorContains(t, err, "address 2 cannot read the new tables")

	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	plan.Progress = func(step string) {
		if strings.Contains(step, "sample") {
			require.Equal(t, "2000", ask("select reltuples from pg_class where relname like 'phantom%order'"))
			interrupt()
		}
	}
	_, err = Measure(ctx, quiet, plan)
	require.ErrorIs(t, err, context.Canceled)
	require.Equal(t, "0", ask(tables))
}

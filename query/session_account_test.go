package query_test

import (
	"testing"

	"github.com/phantomdb/phantomdb/query/internal/sqltest"
)

// A role sees the time of other roles' statements, but neither their texts nor the nodes' functions.
func TestAccountHidesOtherRolesStatements(t *testing.T) {
	sqltest.PlayAlone(t, []step{
		{"create role reader login", nil},
		{"select count(*) from pg_sleep(1)", []string{"1"}},
		{"select state, time from phantom_stat_time where query like '%pg_sleep%' and time > 100", []string{"clock|1000"}},
		{"select 1 / (count(*) - 1) as failing from pg_sleep(0.1)", []string{"!22012"}},
		{"select time from phantom_stat_time where query like '%failing from%' and state = 'clock'", []string{"100"}},
		{"select phantom_cpu_profile(1, 0)", []string{"!22023"}},
		{"select phantom_cpu_profile(7, 1)", []string{"!22023"}},
		{"select phantom_cpu_profile(null, 1) is null", []string{"t"}},
		{"set role reader", nil},
		{"select query, queryid is null, time from phantom_stat_time where state = 'clock' and time > 100", []string{"<insufficient privilege>|t|1000"}},
		{"select phantom_cpu_profile(1, 1)", []string{"!42501"}},
	})
}

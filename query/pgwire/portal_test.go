package pgwire_test

import (
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/pgwire"
)

const portalSuspended = "s\x00\x00\x00\x04"

func requireInOrder(t *testing.T, said string, parts ...string) {
	t.Helper()
	for _, want := range parts {
		_, rest, found := strings.Cut(said, want)
		require.True(t, found, "%q in %q", want, said)
		said = rest
	}
}

// Execute computes the rows up to its limit and no more: in a transaction block, in an implicit one, and outside of both.
func TestPortalComputesRowsOnDemand(t *testing.T) {
	t.Parallel()
	s := serve(t, boot(t), pgwire.Options{})
	parse, bind := &pgproto3.Parse{Query: "select 'row' || nextval('n') from generate_series(1, 5000)"}, &pgproto3.Bind{DestinationPortal: "p"}
	execute, sync := &pgproto3.Execute{Portal: "p", MaxRows: 2}, &pgproto3.Sync{}
	next := &pgproto3.Query{String: "select 'next' || nextval('n') || '.'"}
	said := s.say(t, hello+message(t, &pgproto3.Query{String: "create sequence n"},
		parse, bind, execute, sync, next,
		parse, bind, execute, &pgproto3.Flush{}, execute, sync, next,
		&pgproto3.Query{String: "begin"}, parse, bind, execute, sync, next, execute, sync, &pgproto3.Execute{Portal: "p"}, sync))
	requireInOrder(t, said, "row2", portalSuspended, "next3.", "row5", portalSuspended, "row7", portalSuspended, "next8.",
		"row10", portalSuspended, "next11.", "row13", portalSuspended, "SELECT 4996\x00")
}

// ROLLBACK TO closes the portals that were bound after the savepoint, whether they have run or not.
func TestRollbackToClosesPortals(t *testing.T) {
	t.Parallel()
	s := serve(t, boot(t), pgwire.Options{})
	sync, rollback := &pgproto3.Sync{}, &pgproto3.Query{String: "rollback to a"}
	bind := func(name string) *pgproto3.Bind {
		return &pgproto3.Bind{DestinationPortal: name, PreparedStatement: "s"}
	}
	execute := func(name string) *pgproto3.Execute { return &pgproto3.Execute{Portal: name, MaxRows: 1} }
	said := s.say(t, hello+message(t, &pgproto3.Query{String: "begin"}, &pgproto3.Parse{Name: "s", Query: "select 'row' || g from generate_series(1, 9) g"},
		bind("early"), execute("early"), sync, &pgproto3.Query{String: "savepoint a"}, bind("run"), execute("run"), bind("bound"), sync,
		rollback, execute("run"), sync, execute("early"), sync, rollback, execute("bound"), sync, rollback, execute("early"), sync))
	requireInOrder(t, said, `portal "run" does not exist`, "25P02", `portal "bound" does not exist`, "row2")
}

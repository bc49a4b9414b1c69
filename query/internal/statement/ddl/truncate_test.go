package ddl_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// TRUNCATE CASCADE needs a new ID for each table, also at the end of the block of IDs that its database has.
func TestTruncateCascadeReservesIDs(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := sqltest.Boot(t, 1, 0).Engines[0]
		run(t, e.Session(), "create database shop")
		s, err := e.Connect(t.Context(), query.Client{User: "ann", Database: "shop"}, func(*sqlstate.Error) {}, nil)
		require.NoError(t, err)
		defer s.Close(t.Context())
		run(t, s, "create table parent (id int primary key)")
		for i := range 6 {
			run(t, s, fmt.Sprintf("create table child%d (id int references parent)", i))
		}
		for range 18 { // two blocks of 64, one of which does not end after a multiple of 7
			run(t, s, "truncate parent cascade")
		}
	})
}

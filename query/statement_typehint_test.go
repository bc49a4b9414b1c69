package query_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// The hint for an unknown type names created types too, and does not take a type of PostgreSQL for a misspelling.
func TestHintsForTypes(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := boot(t, 1, 1).Engines[0].Session()
		defer s.Close(t.Context())
		_, err := s.Run(t.Context(), "create type colour as enum ()")
		require.NoError(t, err)
		for name, hint := range map[string]string{"color": `Perhaps you meant "public.colour".`, "polygon": "The supported types are "} {
			_, err := s.Run(t.Context(), "select null::"+name)
			known := new(sqlstate.Error)
			require.ErrorAs(t, err, &known)
			require.Contains(t, known.Hint, hint)
		}
	})
}

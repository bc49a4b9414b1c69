package catalogcache_test

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/txn"
)

// A node reads only the changes since a recent version, and all definitions if the log since its version is trimmed.
func TestTrimmedChangesAreNotMissed(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		n := startLeasingNodes(t)[0]
		var versions []*catalog.Schema
		const changes = 600 // more than twice as many as are kept
		for i := range changes {
			versions = append(versions, n.Schema(t))
			require.NoError(t, n.Database.Change(t.Context(), func(tx *txn.Tx, schema *catalog.Schema) error {
				_, err := schema.CreateNamespace(tx, catalog.Namespace{Name: strconv.Itoa(i)})
				return err
			}))
		}
		readsAll := func(earlier *catalog.Schema) (all bool) {
			n.Commit(t, func(tx *txn.Tx) error {
				schema, err := catalog.First.LoadSince(t.Context(), tx, nil, earlier)
				require.NoError(t, err)
				require.Len(t, schema.Namespaces, changes)
				all = schema.Table("t") != earlier.Table("t")
				return nil
			})
			return all
		}
		require.False(t, readsAll(versions[0]))
		require.NoError(t, n.Database.TrimChanges(t.Context()))
		require.True(t, readsAll(versions[0]))
		require.True(t, readsAll(versions[changes/2]))
		require.False(t, readsAll(versions[changes-250]))
	})
}

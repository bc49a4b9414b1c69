package corpus

import (
	"testing"

	"github.com/phantomdb/phantomdb/query/value"
)

// Questions is Queries.
//
// Deprecated: Use Queries.
func Questions(t testing.TB, path string) (list []string) { return Queries(t, path) }

// Copied is FormatCopy.
//
// Deprecated: Use FormatCopy.
func Copied(values [][]value.Value) []string { return FormatCopy(values) }

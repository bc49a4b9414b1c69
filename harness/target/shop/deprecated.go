package shop

import (
	"testing"

	"github.com/phantomdb/phantomdb/harness"
)

// Ask is RunQueries.
//
// Deprecated: Use RunQueries.
func (s *Shop) Ask(b *testing.B, c Case, spec harness.Spec) { s.RunQueries(b, c, spec) }

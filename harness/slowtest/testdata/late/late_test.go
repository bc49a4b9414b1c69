// Package late marks only a subtest as slow, which .ci/slow must refuse.
package late

import (
	"testing"

	"github.com/phantomdb/phantomdb/harness/slowtest"
)

func TestSubtest(t *testing.T) {
	t.Run("slow", func(t *testing.T) {
		slowtest.Mark(t)
	})
}

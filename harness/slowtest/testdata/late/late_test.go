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

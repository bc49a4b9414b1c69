// Package renamed imports package slowtest under another name, which .ci/slow must refuse.
package renamed

import (
	"testing"

	slow "github.com/phantomdb/phantomdb/harness/slowtest"
)

func TestRenamed(t *testing.T) {
	slow.Mark(t)
}

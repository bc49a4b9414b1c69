// Package helper marks a test as slow in a helper function, which .ci/slow must refuse.
package helper

import (
	"testing"

	"github.com/phantomdb/phantomdb/harness/slowtest"
)

func launch(t *testing.T) {
	slowtest.Mark(t)
}

func TestLaunch(t *testing.T) { launch(t) }

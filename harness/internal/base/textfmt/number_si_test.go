package textfmt_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
)

func TestTextFmtSIRoundsToTheNextPrefix(t *testing.T) {
	for v, want := range map[float64]string{999.4: "999", 999.6: "1 k", 999_600: "1 M", -1500: "-1.5 k", 2e15: "2000 T"} {
		require.Equal(t, want, textfmt.SI(v))
	}
}

package textfmt_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
)

func TestTextFmtPlural(t *testing.T) {
	require.Equal(t, []string{"0 files", "1 file", "2 files"}, []string{textfmt.Plural(0, "file"), textfmt.Plural(1, "file"), textfmt.Plural(2, "file")})
}

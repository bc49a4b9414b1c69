package pgwire

import (
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgtype"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/value"
)

// The binary form of a wide numeric is that of pgx, and is read back.
func TestWideNumericsInBinary(t *testing.T) {
	for _, text := range []string{"NaN", "Infinity", "-Infinity", "-" + strings.Repeat("9", 500) + ".125", "0." + strings.Repeat("0", 900) + "1"} {
		v, err := value.Parse(text, value.Type{Kind: value.Numeric})
		require.NoError(t, err)
		b := appendNumeric(nil, v)
		var n pgtype.Numeric
		require.NoError(t, pgtype.NewMap().Scan(pgtype.NumericOID, pgtype.BinaryFormatCode, b, &n))
		theirs, err := n.Value()
		require.NoError(t, err)
		require.Equal(t, text, theirs)
		back, err := parseNumeric(b)
		require.NoError(t, err)
		require.Equal(t, v, back)
	}
}

package pgwire

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/value"
)

// Format codes work as in PostgreSQL: none, one for all values, or one for each.
func TestFormats(t *testing.T) {
	for i, want := range []int16{formatBinary, formatText, formatText} {
		require.Equal(t, want, formatCode([]int16{formatBinary, formatText}, i))
		require.EqualValues(t, formatBinary, formatCode([]int16{formatBinary}, i))
		require.EqualValues(t, formatText, formatCode(nil, i))
	}
}

// What the server sends in binary format, it also reads.
func TestBinaryTimesRoundTrip(t *testing.T) {
	for k, texts := range map[value.Kind][]string{
		value.Time:        {"00:00", "12:34:56.789", "24:00"},
		value.Date:        {"1999-12-31", "infinity", "-infinity"},
		value.Timestamp:   {"1969-07-20 20:17", "infinity", "-infinity"},
		value.TimestampTZ: {"2024-02-29 01:02+03", "infinity", "-infinity"},
	} {
		for _, text := range texts {
			want, err := value.Parse(text, value.Type{Kind: k})
			require.NoError(t, err)
			b, err := appendBinary(nil, want, k)
			require.NoError(t, err)
			got, err := decodeParameter(b, 0, k, formatBinary)
			require.NoError(t, err, "%v %s", k, text)
			require.Equal(t, want, got, "%v %s", k, text)
		}
	}
	_, err := decodeParameter([]byte{1, 0, 0, 0, 0, 0, 0, 0}, 0, value.Time, formatBinary)
	require.ErrorContains(t, err, "time out of range")
}

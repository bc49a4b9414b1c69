package pgwire

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/value"
)

// The short cut for plain digits accepts and rejects what value.Parse does, also next to a field that it does not take.
func TestCopyParsesIntegersAsLiterals(t *testing.T) {
	for _, kind := range []value.Kind{value.Int2, value.Int4, value.Int8, value.Numeric, value.Text} {
		l := copyParser{CopyFormat: &query.CopyFormat{}, columns: []plan.Output{{Type: value.Type{Kind: kind}}, {Type: value.Type{Kind: value.Text}}}}
		for _, text := range []string{
			"", "0", "007", "-1", " 1", "1/", "1:", "9999", "32768", "999999999", "2147483648", "999999999999999999", "9223372036854775808",
		} {
			row := make([]value.Value, 2)
			err := l.parseValues([][]byte{[]byte(text), []byte("next")}, row)
			want, wantErr := value.Parse(text, value.Type{Kind: kind})
			require.Equal(t, wantErr, err, "%v %q", kind, text)
			if err == nil {
				require.Equal(t, []value.Value{want, value.NewText("next")}, row, "%v %q", kind, text)
			}
		}
	}
}

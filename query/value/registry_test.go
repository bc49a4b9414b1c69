package value

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// The samples of each type come back unchanged from its text format, and from its binary format if the registry has one.
func TestSamplesSurviveTheirFormats(t *testing.T) {
	for k := range Kinds() {
		valid := 0
		for _, text := range k.Info().Samples {
			v, err := Parse(text, Type{Kind: k})
			if err != nil { // some are past the limits
				continue
			}
			valid++
			again, err := Parse(string(v.Append(nil)), Type{Kind: k})
			require.NoError(t, err, "%v %q", k, text)
			require.Equal(t, v.Append(nil), again.Append(nil), "%v %q", k, text)
			if k.descriptor().send == nil {
				continue
			}
			data, err := v.Send(nil)
			require.NoError(t, err, "%v %q", k, text)
			again, err = Receive(data, k)
			require.NoError(t, err, "%v %q", k, text)
			require.Equal(t, v.Append(nil), again.Append(nil), "%v %q", k, text)
		}
		require.True(t, valid > 1 || k.Info().Format == 0, "%v needs samples", k)
	}
}

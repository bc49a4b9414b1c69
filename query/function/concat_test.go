package function

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

func TestConcatenatedBytesAreBounded(t *testing.T) {
	half := value.NewBytes(strings.Repeat("x", MaxTextBytes/2+1))
	_, err := concatBytes(args{half, half})
	require.Equal(t, sqlstate.ProgramLimit, sqlstate.Of(err))
}

package instructions

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyTimedPartsOfLastRunCount(t *testing.T) {
	var text strings.Builder
	// Part i has 2^i instructions, and ends before a function.
	for i, function := range []string{resetTimer, startTimer, resetTimer, stopTimer, startTimer, stopTimer, printResult, resetTimer, startTimer, stopTimer} {
		_, err := parse(strings.NewReader(text.String()))
		require.Equal(t, i < 7, err != nil, "a process that ends before its result has no count")
		fmt.Fprintf(&text, "desc: Trigger: --dump-before=%s\nfn=(1) f\n0x10 %d\ncfn=(2)\ncalls=3 0x20 \n0x10 500\n", function, 1<<i)
	}
	c, err := parse(strings.NewReader(text.String()))
	require.NoError(t, err)
	require.Equal(t, counts{map[uint64]float64{0x10: 1<<3 + 1<<5}, map[call]callCost{{0x10, 0x20}: {6, 1000}}}, c)
}

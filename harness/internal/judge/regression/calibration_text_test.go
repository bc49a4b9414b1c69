package regression

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestReliabilityInSentences(t *testing.T) {
	c := Calibration{Pairs: 12, Relabellings: 500, False: 0.002, Flagged: 0.03, Power: []Power{
		{Counter, 0.05, 1}, {Counter, 0.1, 1}, {Time, 0.05, 0.03}, {Time, 0.1, 0.82}, {Tail, 0.05, 0}, {Tail, 0.1, 0.4},
	}}
	require.Equal(t, []string{
		"False alarms: 0.2 % of 500 gates without a change, simulated with the noise of these pairs.",
		"Caught by pairs in four of five gates: a counter that is 5 % worse, a time that is 10 % worse, a tail only if it is more than 10 % worse.",
	}, c.Sentences())
	c.Equal = true
	require.Equal(t, []string{
		"False alarms: 0.2 % of 500 gates without a change, simulated with the noise of these pairs.",
		"Measured again: 3.0 % of rows.",
		"A counter that is worse is caught: by 5 % in 100 %, by 10 % in 100 % of gates.",
		"A time that is worse is caught: by 5 % in 3 %, by 10 % in 82 % of gates.",
		"A tail that is worse is caught: by 5 % in 0 %, by 10 % in 40 % of gates.",
	}, c.Sentences())
	require.Empty(t, (&Calibration{}).Sentences())
}

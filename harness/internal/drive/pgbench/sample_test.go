package pgbench

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSampleSetsVariablesFromOneRow(t *testing.T) {
	script, err := Parse("a.sql", "\\sample id name (1, 'it''s (a, b)') \\\r\n ( -2.5,null ) (3,'')\nselect :id, :name;")
	require.NoError(t, err)
	c, seen := NewClients(1, Options{Seed: 1})[0], map[string]bool{}
	for range 50 {
		c.setSample(script.steps[0].sample)
		text := script.steps[1].statement.simpleText(c)
		require.Equal(t, text == "select -2.5, NULL;", script.steps[1].statement.parameters(c)[1] == nil, text)
		seen[text] = true
	}
	require.Equal(t, map[string]bool{"select 1, 'it''s (a, b)';": true, "select -2.5, NULL;": true, "select 3, '';": true}, seen)
	require.Equal(t, 3, script.steps[1].line)

	for text, want := range map[string]string{
		"a": "expected names and rows", "a (1, 2)": "row 1 has 2 values", "a (1) (": "row 2: expected values in parentheses", "a ('b": "row 1: expected values", "a (,)": "expected a number", "1 (1)": "expected the name",
	} {
		_, err := Parse("a.sql", `\sample `+text)
		require.ErrorContains(t, err, want, text)
	}
}

func TestPartsThatControlTransactions(t *testing.T) {
	var got []bool
	for _, p := range Split("Begin; rollback to a; /* x */ ROLLBACK work; prepare a as select 1; prepare transaction 'a'; commit and chain; select 'commit'") {
		got = append(got, p.ControlsTransaction())
	}
	require.Equal(t, []bool{true, false, true, false, true, true, false}, got)
}

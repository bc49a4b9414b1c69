package pgbench_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/phantomdb/phantomdb/harness/internal/drive/pgbench"
)

// Errors in a script are reported before it runs, with their line.
func TestWrongScripts(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"":                              `s: no statement and no command`,
		"-- nothing\n":                  `s: no statement and no command`,
		"select 1;\n\n\\shell rm -rf .": `s:3: \shell: a workload does not run programs: expected SQL, or a variable that -D sets`,
		"\\setshell a date":             `s:1: \setshell: a workload does not run programs: expected SQL, or a variable that -D sets`,
		"\\copy t from f":               `s:1: \copy: no such command`,
		"\\set":                         `s:1: \set: expected the name of a variable and an expression`,
		"\\set 1a 5":                    `s:1: \set: expected the name of a variable and an expression`,
		"\\set a":                       `s:1: \set: unexpected end of the line`,
		"\\set a 1 +":                   `s:1: \set: unexpected end of the line`,
		"\\set a 1 2":                   `s:1: \set: unexpected "2"`,
		"\\set a 1 < 2 < 3":             `s:1: \set: unexpected "<"`,
		"\\set a (1":                    `s:1: \set: unexpected end of the line: expected ")"`,
		"\\set a random(1)":             `s:1: \set: random has 1 arguments: expected 2`,
		"\\set a least()":               `s:1: \set: least has 0 arguments: expected 1 or more`,
		"\\set a hash(1,2,3)":           `s:1: \set: hash has 3 arguments: expected 1 or 2`,
		"\\set a sin(1)":                `s:1: \set: there is no function sin`,
		"\\set a 'text'":                `s:1: \set: unexpected character '\''`,
		"\\set a 9223372036854775808":   `s:1: \set: 9223372036854775808 is out of the range of an integer`,
		"\\set a case 1 end":            `s:1: \set: unexpected "1": expected WHEN`,
		"\\if true\nselect 1;":          `s:1: \if without \endif`,
		"\\else":                        `s:1: \else: there is no \if before it`,
		"\\if 1\n\\else\n\\else":        `s:3: \else: expected \endif after \else`,
		"\\sleep":                       `s:1: \sleep: "": expected a whole number with the unit us, ms or s`,
		"\\sleep 5 h":                   `s:1: \sleep: "h" is not a unit: expected us, ms or s`,
		"\\set a 1\n\\gset":             `s:2: \gset: expected a statement before it`,
		"select 1 \\gset a b":           `s:1: \gset: unexpected "b"`,
		"\\endpipeline":                 `s:1: \endpipeline: there is no \startpipeline before it`,
	} {
		_, err := pgbench.Parse("s", text)
		assert.EqualError(t, err, want, "%q", text)
	}
}

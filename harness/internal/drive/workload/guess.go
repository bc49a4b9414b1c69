package workload

import (
	"regexp"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqllex"
)

// Guess precedes a value of a generated statement that may not be the application's. It stays in the text that is traced.
const Guess = "/*guess*/"

// guessList is the line in which 0.4.0 has named the guesses of a script.
var guessList = regexp.MustCompile(`(?m)^-- Guessed: [^\r\n]*`)

// markGuesses marks the guesses in a script of 0.4.0, whose last line is its statement.
func markGuesses(script string) string {
	list := guessList.FindString(script)
	if list == "" {
		return script
	}
	last := strings.LastIndexByte(strings.TrimRight(script, " \r\n"), '\n') + 1
	var marked strings.Builder
	for kind, value := range sqllex.All(script[last:]) {
		if kind != sqllex.Other && kind != sqllex.Space && strings.Contains(list+",", " = "+value+",") {
			marked.WriteString(Guess)
		}
		marked.WriteString(value)
	}
	return script[:last] + marked.String()
}

package publish

import (
	"regexp"
	"strings"
	"sync"
)

// listedLine matches the part of a line of a benchmark's output that its readers need: a result, its configuration, or how a run ended.
var listedLine = lazy(`^(Benchmark\S*\s+\d+(\s+([-+.\d]\S*|NaN)\s+\S+)+|Unit \S+( +\w+=\w+)+|(goos|goarch|pkg|cpu|phantom-mode|phantom-fs): .*|` +
	`# phantom: (mode|incomplete: ).*|# skipped Benchmark\S*: |\s*--- (FAIL|SKIP): \S+|(ok|FAIL)(\t|  )\s*\S+(\s+[\d.]+s)?|(PASS|FAIL|)$)`)

// structure matches what the readers of a whole output need besides: a name, the report of a turn, and the lines of a stack.
var structure = lazy(`^((# case )?Benchmark\S*|turns: .*|goroutine \d+ .*|[\w./*()\[\]%-]+\(([{}, ?.]|0x[\da-f]+)*\)$|\t\S+\.(go|s):\d+.*)`)

// figures matches the end of a result whose line the program's own output has split.
var figures = lazy(`\s\d+\t\s*[\d.]+ \S+(\t\s*[-\d.]+ \S+)*$`)

func lazy(pattern string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(pattern) })
}

// Results returns the listed lines of the plain output of benchmarks.
func Results(output string) string {
	var kept strings.Builder
	for line := range strings.Lines(output) {
		text := strings.TrimRight(line, " \t\r\n")
		listed := listedLine().FindString(text)
		switch {
		case listed == "" && text != "":
			continue
		case strings.HasPrefix(listed, "# skipped"):
			listed += Message(text[len(listed):])
		}
		kept.WriteString(listed + line[len(text):])
	}
	return kept.String()
}

// Output is Message for the whole output of benchmarks, which stays readable for their parsers.
func Output(output string, given ...string) string {
	secrets := sync.OnceValue(func() []secret { return secretsOf(given) })
	var kept strings.Builder
	for line := range strings.Lines(output) {
		text := strings.TrimRight(line, "\r\n")
		begin := max(len(listedLine().FindString(text)), len(structure().FindString(text)))
		if begin == len(text) {
			kept.WriteString(line)
			continue
		}
		end := len(text) - len(figures().FindString(text[begin:]))
		kept.WriteString(text[:begin] + hide(text[begin:end], secrets()) + line[end:])
	}
	return kept.String()
}

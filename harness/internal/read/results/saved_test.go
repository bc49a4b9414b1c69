package results_test

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// theirs is the output of two packages that know nothing of the harness.
const theirs = "goos: linux\ngoarch: amd64\npkg: example.com/codec\ncpu: Some Processor @ 2.00GHz\n" +
	"BenchmarkEncode/small-8         \t 5000000\t       230 ns/op\t 140.21 MB/s\t      48 B/op\t       2 allocs/op\n" +
	"BenchmarkEncode/small-8         \t 5000000\t       233.5 ns/op\t 139.00 MB/s\t      48 B/op\t       2 allocs/op\n" +
	"BenchmarkDecode-8               \t    2000\t    911200 ns/op\t        12.5 rows/s\n" +
	"PASS\nok  \texample.com/codec\t14.210s\n" +
	"goos: linux\ngoarch: amd64\npkg: example.com/store\ncpu: Some Processor @ 2.00GHz\n" +
	"BenchmarkEncode/small-8         \t 1000000\t      1100 ns/op\n" +
	"PASS\nok  \texample.com/store\t1.100s\n"

// each changes every line of a text.
func each(text string, change func(i int, line string) string) string {
	lines := strings.Split(strings.TrimSuffix(text, "\n"), "\n")
	for i := range lines {
		lines[i] = change(i, lines[i])
	}
	return strings.Join(lines, "\n") + "\n"
}

func before(prefix string) func(string) string {
	return func(text string) string {
		return each(text, func(i int, line string) string {
			return strings.ReplaceAll(prefix, "SS", fmt.Sprintf("%02d", i)) + line
		})
	}
}

func wide(order binary.AppendByteOrder) func(string) string {
	return func(text string) string {
		var file []byte
		for _, unit := range utf16.Encode([]rune("\ufeff" + text)) {
			file = order.AppendUint16(file, unit)
		}
		return string(file)
	}
}

// events are what go test -json makes of a text: names and figures come apart, and packages side by side.
func events(text string) string {
	var files [2][]string
	at := 0
	for line := range strings.Lines(text) {
		name, figures, torn := strings.Cut(line, "\t")
		pieces := []string{line}
		if torn && strings.HasPrefix(line, "Benchmark") {
			pieces = []string{name + "\t", figures}
		}
		for _, piece := range pieces {
			event, _ := json.Marshal(map[string]string{"Time": "2026-01-02T03:04:05Z", "Action": "output", "Package": []string{"example.com/codec", "example.com/store"}[at], "Output": piece})
			files[at] = append(files[at], string(event))
		}
		if strings.HasPrefix(line, "ok  \t") {
			at++
		}
	}
	var all []string
	for i := range max(len(files[0]), len(files[1])) {
		for _, f := range files {
			if i < len(f) {
				all = append(all, strings.Replace(f[i], `{"Action"`, `{"Time":"2026-01-02T03:04:05Z","Action"`, 1))
			}
		}
	}
	return strings.Join(all, "\n") + "\n"
}

// However people have kept the output of go test, its results are the same.
func TestEveryFormOfAFile(t *testing.T) {
	want := read(theirs)
	require.Len(t, want.Samples, 4)
	require.Len(t, want.Rows(), 3)
	require.Equal(t, "example.com/store", want.Rows()[2].Package)
	for name, form := range map[string]func(string) string{
		"Windows line ends":     func(s string) string { return strings.ReplaceAll(s, "\n", "\r\n") },
		"old Mac line ends":     func(s string) string { return strings.ReplaceAll(s, "\n", "\r") },
		"mixed line ends":       func(s string) string { return strings.Replace(s, "\n", "\r\n", 6) },
		"no last line end":      func(s string) string { return strings.TrimSuffix(s, "\n") },
		"trailing spaces":       func(s string) string { return strings.ReplaceAll(s, "\n", " \n") },
		"byte-order mark":       func(s string) string { return "\ufeff" + s },
		"marks of joined files": func(s string) string { return "\ufeff" + strings.Replace(s, "goos: linux\n", "\ufeffgoos: linux\n", 2) },
		"UTF-16 of Windows":     wide(binary.LittleEndian),
		"UTF-16, big end first": wide(binary.BigEndian),
		"colours": func(s string) string {
			return each(s, func(_ int, line string) string { return "\x1b[1;32m" + line + "\x1b[0m\x1b[K" })
		},
		"colours as text": func(s string) string {
			return each(s, func(_ int, line string) string { return "^[[32m" + line + "^[[0m" })
		},
		"GitHub, raw":          before("2026-03-04T10:11:SS.1234567Z "),
		"GitHub, by job":       before("bench (1.26, linux)\tRun benchmarks\t2026-03-04T10:11:SS.1234567Z "),
		"GitLab":               before("2026-03-04T10:11:SS.123456Z 00O "),
		"Jenkins":              before("[2026-03-04T10:11:SS.123Z] "),
		"Kubernetes":           before("2026-03-04T10:11:SS.123456789+01:00 stdout F "),
		"time of day":          before("10:11:SS "),
		"syslog":               before("Mar  4 10:11:SS host bench[123]: "),
		"docker compose":       before("bench-1  | "),
		"docker build":         before("#12 3.4SS "),
		"mail":                 before("> "),
		"mail without a space": before(">"),
		"answer to an answer":  before("> > "),
		"comment":              before("// "),
		"a block for each package": func(s string) string {
			return "```\n" + strings.Replace(s, "goos: linux\ngoarch: amd64\npkg: example.com/store", "```\n\n```\ngoos: linux\ngoarch: amd64\npkg: example.com/store", 1) + "```\n"
		},
		"spaces of a page":       func(s string) string { return strings.ReplaceAll(s, "\t", "\u00a0\u00a0") },
		"Go's own log":           before("2026/03/04 10:11:SS "),
		"four spaces":            before("    "),
		"tab":                    before("\t"),
		"numbered":               before("    SS\t"),
		"fence":                  func(s string) string { return "# Speed\n\nIt takes 230 ns/op now.\n\n```text\n" + s + "```\n" },
		"spaces for tabs":        func(s string) string { return strings.ReplaceAll(s, "\t", "    ") },
		"go test -json":          events,
		"go test -json in a log": func(s string) string { return before("2026-03-04T10:11:SS.1234567Z ")(events(s)) },
		"go test -json from a window": func(s string) string {
			return wide(binary.LittleEndian)(strings.ReplaceAll(events(s), "\n", "\r\n"))
		},
		"go test -v": func(s string) string {
			return strings.ReplaceAll(strings.ReplaceAll(s, "BenchmarkDecode-8", "=== RUN   BenchmarkDecode\nBenchmarkDecode\nBenchmarkDecode-8"), "BenchmarkEncode/small-8",
				"=== RUN   BenchmarkEncode\nBenchmarkEncode\n=== RUN   BenchmarkEncode/small\nBenchmarkEncode/small\nBenchmarkEncode/small-8")
		},
		"go test -v with a skip": func(s string) string {
			return strings.ReplaceAll(s, "BenchmarkDecode-8", "BenchmarkSkip\n    y_test.go:17: not here\n--- SKIP: BenchmarkSkip\nBenchmarkDecode\nBenchmarkDecode-8")
		},
		"half a line under -json": func(s string) string {
			return events(strings.ReplaceAll(s, "BenchmarkDecode", "half a line BenchmarkDecode"))
		},
		"go test -v of old": func(s string) string {
			return strings.ReplaceAll(s, "BenchmarkDecode-8", "BenchmarkDecode\nBenchmarkDecode-8")
		},
		"log in a result": func(s string) string {
			return strings.ReplaceAll(s, "-8         \t", "-8         \t2026/03/04 10:11:12 warm after 5 s\nanother line\n")
		},
		"half a line in a result": func(s string) string {
			return strings.ReplaceAll(s, "-8         \t", "-8         \tread 3 files ")
		},
		"half a line before a result": func(s string) string { return strings.ReplaceAll(s, "BenchmarkDecode", "done. BenchmarkDecode") },
		"wrapped by a mail":           func(s string) string { return strings.ReplaceAll(s, "140.21 MB/s\t", "140.21 MB/s\n") },
		"headers of long ago": func(s string) string {
			return strings.ReplaceAll(strings.ReplaceAll(s, "pkg: example.com/codec\n", ""), "pkg: example.com/store\n", "")
		},
	} {
		t.Run(name, func(t *testing.T) {
			got := read(form(theirs))
			for _, p := range got.Problems {
				require.Equal(t, results.Foreign, p.Kind, "%v", p)
			}
			require.Len(t, got.Samples, len(want.Samples))
			for i, s := range got.Samples {
				w := *want.Samples[i]
				w.Line = s.Line
				require.Equal(t, &w, s)
			}
			plain := results.ToPlainText([]byte(form(theirs)))
			require.Len(t, read(string(plain)).Samples, len(want.Samples))
			require.Equal(t, string(plain), string(results.ToPlainText(plain)), "what is plain stays so")
		})
	}
}

// The results of a run that ended early count, and its end is reported with the cause.
func TestResultsOfAnIncompleteRun(t *testing.T) {
	first, _, _ := strings.Cut(theirs, "BenchmarkDecode")
	for _, c := range []struct {
		name, end string
		kind      results.Kind
		want      string
	}{
		{"panic", "panic: runtime error: index out of range [3] with length 3\n\ngoroutine 35 [running]:\nexit status 2\nFAIL\texample.com/codec\t3.0s\n",
			results.Failed, "bench.txt:11: package example.com/codec failed after 2 results, which count: panic: runtime error: index out of range [3] with length 3"},
		{"timeout", "panic: test timed out after 10m0s\nFAIL\texample.com/codec\t600.0s\n",
			results.Failed, "bench.txt:8: package example.com/codec failed after 2 results, which count: panic: test timed out after 10m0s"},
		{"killed", "", results.Interrupted, "bench.txt:6: the results of example.com/codec end here: expected PASS or FAIL after them"},
		{"killed, without a line end", "PASS\nok  \texample.com/codec\t1s\npkg: a.b/c\nBenchmarkX 1 1 ns/op", results.Interrupted,
			"bench.txt:10: the results of a.b/c end here: expected PASS or FAIL after them"},
		{"cut in a figure", "BenchmarkDecode-8 \t 2000\t 91", results.Truncated, "bench.txt:7: the input ends in the middle of a line: the result of Decode-8 is left out"},
		{"cut in a unit", "BenchmarkDecode-8 \t 2000\t 91 ns/o", results.Truncated, "bench.txt:7: the input ends in the middle of a line: the result of Decode-8 is left out"},
		{"cut in a name", "BenchmarkDec", results.Truncated, "bench.txt:7: the input ends in the middle of a line: the result of Dec is left out"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := read(first + c.end)
			require.Len(t, s.Samples, 2+strings.Count(c.end, "BenchmarkX"))
			require.Equal(t, c.kind, s.Problems[0].Kind)
			require.Equal(t, c.want, s.Problems[0].String())
			require.Equal(t, results.Foreign, s.Problems[1].Kind)
			require.Len(t, s.Problems, 2)
		})
	}
}

// A file without results is rejected with a message that names its format.
func TestLinesThatAreNotResults(t *testing.T) {
	const want = ": expected the output of go test -run='^$' -bench=."
	for _, c := range []struct{ name, text, want string }{
		{"empty", " \n", "bench.txt: no benchmark results: the file is empty" + want},
		{"tests", "?   \ta.b/c\t[no test files]\nPASS\nok  \ta.b/d\t0.003s\n", "bench.txt: no benchmark results: tests ran, and no benchmark" + want},
		{"no build", "# a.b/c\n./x.go:1:1: no\nFAIL\ta.b/c [build failed]\n", "bench.txt: no benchmark results: a package does not build" + want},
		{"benchstat", "goos: linux\n         │   old.txt   │              new.txt               │\n         │   sec/op    │   sec/op     vs base               │\nEncode-8   230.0n ± 1%   180.0n ± 2%  -21.74% (p=0.000 n=10)\n",
			"bench.txt: no benchmark results: this is the output of benchstat: expected the files that it has read"},
		{"benchstat of old", "name      old time/op  new time/op  delta\nEncode-8  230ns ± 1%  180ns ± 2%  -21.74%  (p=0.000 n=10+10)\n",
			"bench.txt: no benchmark results: this is the output of benchstat: expected the files that it has read"},
		{"benchcmp", "benchmark           old ns/op     new ns/op     delta\nBenchmarkEncode-8     230           180           -21.74%\n",
			"bench.txt: no benchmark results: this is the output of benchcmp: expected the files that it has read"},
		{"JSON", `[{"name": "BenchmarkEncode", "value": 230, "unit": "ns/op"}]`, "bench.txt: no benchmark results: this is JSON, and not that of go test -json" + want},
		{"gzip", "\x1f\x8b\x08\x00", "bench.txt: compressed by gzip: expected plain text: decompress it with gunzip"},
		{"zip", "PK\x03\x04\x00", "bench.txt: a zip archive: expected plain text: extract the file"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := read(c.text)
			require.Empty(t, s.Samples)
			require.Equal(t, c.want, s.Problems[len(s.Problems)-1].String())
		})
	}
}

// Results before and after a change in one text are two versions.
func TestTwoVersionsInOneText(t *testing.T) {
	block := "```\n" + theirs + "```\n"
	s := read("Before:\n" + block + "After:\n" + block)
	require.Equal(t, results.Ambiguous, s.Problems[0].Kind)
	require.Equal(t, "bench.txt:26: Encode/small occurs in two sections of the input, as before and after a change: expected a file for each version", s.Problems[0].String())
	require.True(t, s.Problems[0].Kind.Bad())
	require.False(t, s.Problems[0].Kind.Partial())

	s = read(before("bench\tbase\t2026-03-04T10:11:SS.1234567Z ")(theirs) + before("bench\thead\t2026-03-04T10:12:SS.1234567Z ")(theirs))
	require.Equal(t, `bench.txt:21: Encode/small comes from "bench base" and from "bench head", as before and after a change: expected a file for each version`, s.Problems[0].String())
}

// The other names of a run determine whether a number at the end of a name is the number of processors.
func TestNumberAtTheEndOfAName(t *testing.T) {
	for _, c := range []struct{ name, names, want string }{
		{"on one", "Put/batch-1", "Put/batch-1@1"},
		{"on three", "Put/batch-1 Put/batch-1-2 Put/batch-1-4", "Put/batch-1@1 Put/batch-1@2 Put/batch-1@4"},
		{"any number", "Put/batch-16 Put/batch-16-2 Put/batch-16-4", "Put/batch-16@1 Put/batch-16@2 Put/batch-16@4"},
		{"several on one", "Get Put/batch-1 Put/batch-64", "Get@1 Put/batch-1@1 Put/batch-64@1"},
		{"several on eight", "Get-8 Put/batch-1-8 Put/batch-64-8", "Get@8 Put/batch-1@8 Put/batch-64@8"},
		{"several on two", "Get Get-4 Put/batch-64 Put/batch-64-4", "Get@1 Get@4 Put/batch-64@1 Put/batch-64@4"},
		{"interrupted", "Get Get-4 Put/batch-64", "Get@1 Get@4 Put/batch-64@1"},
		{"not on one", "Get-2 Get-4", "Get@2 Get@4"},
		{"zeros", "Put/at-0 Put/at-08", "Put/at-0@1 Put/at-08@1"},
	} {
		t.Run(c.name, func(t *testing.T) {
			text := "pkg: a.b/c\n"
			for name := range strings.FieldsSeq(c.names) {
				text += "Benchmark" + name + " 1 1 ns/op\n"
			}
			var got, printed []string
			for _, s := range read(text + "PASS\n").Samples {
				got, printed = append(got, fmt.Sprintf("%s@%d", s.Name, s.Procs)), append(printed, s.Printed())
			}
			require.Equal(t, c.want, strings.Join(got, " "))
			require.Equal(t, c.names, strings.Join(printed, " "))
		})
	}
}

// The better direction of a unit comes from the text if that declares it, and otherwise from the unit.
func TestDirections(t *testing.T) {
	s := read("BenchmarkX 1 1 ns/op 2 hit-ratio 3 score 4 req/s 5 decode_ms/block 6 lag/s\nUnit hit-ratio better=higher\nUnit lag/s better=lower\n")
	for unit, want := range map[string]int{"hit-ratio": 1, "lag/s": -1, "score": 0, "req/s": 1, "ns/op": -1, "decode_ms/block": -1, "MB/s": 1, "B/op": -1, "p99-us": -1, "allocs/op": -1, "fairness": 1} {
		require.Equal(t, want, s.Better(unit), unit)
	}
	require.True(t, s.Declares("hit-ratio"))
	require.False(t, s.Declares("req/s"))
}

package benchtext

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/stretchr/testify/require"
)

// parse returns all lines of a file.
func parse(file []byte) (lines []Line, err error) {
	err = Scan(bytes.NewReader(file), func(line Line) bool {
		lines = append(lines, line)
		return true
	})
	return lines, err
}

func texts(t *testing.T, file string) (list []string, numbers []int) {
	t.Helper()
	lines, err := parse([]byte(file))
	require.NoError(t, err)
	for _, line := range lines {
		list, numbers = append(list, line.Text), append(numbers, line.Number)
	}
	return list, numbers
}

// Lines that only resemble a frame, a name or an event are left unchanged.
func TestPlainLinesAreUnchanged(t *testing.T) {
	for _, text := range []string{
		"pkg: a.b/c\nBenchmarkX 1 1 ns/op\n2026/03/04 10:11:12 pkg: other.org/d\nBenchmarkY 1 1 ns/op\nPASS",
		"pkg: a.b/c\nusing pkg: other.org/d\nBenchmarkX 1 1 ns/op",
		"BenchmarkX \ta log line\nBenchmarkY 1 1 ns/op\n  12  10 ns/op",
		"BenchmarkX\n5 3 retries",
		"BenchmarkX \ta log line\nPASS\n  12  10 ns/op",
		`{"Time":"x"}` + "\n" + `{"Action":` + "\nBenchmarkX 1 1 ns/op",
		"goos: linux\n    a_test.go:7: indented\nBenchmarkX 1 1 ns/op",
		"[TestBenchmarkX 1 1 ns/op",
	} {
		got, _ := texts(t, text+"\n")
		require.Equal(t, strings.Split(text, "\n"), got)
	}
}

// A log message without a line end may precede a result, or come between its name and its figures.
func TestLogsWithinAResult(t *testing.T) {
	got, _ := texts(t, "a log lineBenchmarkX-2 \t 1\t 5 ns/op\nBenchmarkY-2\na log line\t 1\t 6 ns/op\t 7 B/op\nPASS\n")
	require.Equal(t, []string{"BenchmarkX-2 \t 1\t 5 ns/op", "BenchmarkY-2\t1\t 6 ns/op\t 7 B/op", "PASS"}, got)
}

// Two containers that write at a time are two runs, whose lines keep their numbers.
func TestSourcesSideBySide(t *testing.T) {
	got, numbers := texts(t, "a-1  | pkg: x.org/a\nb-1  | pkg: x.org/b\na-1  | BenchmarkX 1 1 ns/op\nb-1  | BenchmarkX 1 2 ns/op\na-1  | PASS\n")
	require.Equal(t, []string{"pkg: x.org/a", "BenchmarkX 1 1 ns/op", "PASS", "pkg: x.org/b", "BenchmarkX 1 2 ns/op"}, got)
	require.Equal(t, []int{1, 3, 5, 2, 4}, numbers)
}

func TestOldMacLineEndsAreCounted(t *testing.T) {
	_, numbers := texts(t, "a\rb\rc\r")
	require.Equal(t, []int{1, 2, 3}, numbers)
	got, numbers := texts(t, "10 %\r100 %\rBenchmarkX 1 1 ns/op\nPASS\n")
	require.Equal(t, []string{"10 %", "100 %", "BenchmarkX 1 1 ns/op", "PASS"}, got, "progress is written over itself")
	require.Equal(t, []int{1, 1, 1, 2}, numbers)
}

// An adversarial text takes no longer than a normal one of its size.
func TestTimeGrowsWithTheSize(t *testing.T) {
	const size = 1 << 20
	usual := took(t, "BenchmarkX-8 1000 230 ns/op\n", size)
	for _, part := range []string{
		"/Benchmark", "BenchmarkX 1 1 ns/op\n2 B/op\n", "BenchmarkX\n", "x: BenchmarkX 1 1 ns/op\n", "> ", "\x1b[",
		`{"Action":"output","Package":"a","Output":"x"}` + "\n", "\r", "BenchmarkX 1 1 ns/op\n" + strings.Repeat("2 B/op\n", 200),
	} {
		require.Less(t, took(t, part, size), 50*usual+5*time.Second, "%.40q", part)
	}
}

// A text that exceeds the memory of a spool keeps its lines and their order, with or without a temporary file.
func TestLongText(t *testing.T) {
	var file strings.Builder
	var want [2][]string
	for i := range 6000 {
		line := fmt.Sprintf("BenchmarkX%d/%s 1 1 ns/op", i, strings.Repeat("x", 1000))
		fmt.Fprintf(&file, "%c | %s\n", 'a'+i%2, line)
		want[i%2] = append(want[i%2], line)
	}
	dir := t.TempDir()
	for _, temporary := range []string{dir, filepath.Join(dir, "missing")} {
		t.Setenv("TMPDIR", temporary)
		t.Setenv("TMP", temporary)
		got, _ := texts(t, file.String())
		require.True(t, slices.Equal(slices.Concat(want[0], want[1]), got))
		left, err := os.ReadDir(dir)
		require.NoError(t, err)
		require.Empty(t, left)
	}
}

func TestResultAfterMuchOutput(t *testing.T) {
	for _, log := range []string{strings.Repeat("a log line\n", 2*maxHeldLines+5), strings.Repeat(".", 2*maxLineBytes) + "\n"} {
		got, _ := texts(t, "BenchmarkX-2 \t"+log+" 1\t 5 ns/op\n")
		require.True(t, slices.Contains(got, "BenchmarkX-2\t1\t 5 ns/op"))
		require.Len(t, got, strings.Count(log, "\n"))
	}
}

// A surrogate pair may lie across the end of a buffer.
func TestLongUTF16(t *testing.T) {
	text := strings.Repeat("a😀", 5000)
	file := []byte{0xff, 0xfe}
	for _, u := range utf16.Encode([]rune(text)) {
		file = binary.LittleEndian.AppendUint16(file, u)
	}
	got, _ := texts(t, string(file))
	require.Equal(t, []string{text}, got)
}

func took(t *testing.T, part string, size int) time.Duration {
	text := []byte(strings.Repeat(part, size/len(part)))
	start := time.Now()
	_, err := parse(text)
	require.NoError(t, err)
	return time.Since(start)
}

func FuzzParse(f *testing.F) {
	f.Add([]byte("\xff\xfeg\x00"))
	f.Add([]byte("a | pkg: x\na | BenchmarkX 1 1 ns/op\n{\"Action\":\"output\",\"Output\":\"BenchmarkY \\t\"}"))
	f.Add([]byte("Benchmark\n 1 1 x/op\r\r\n\x1b[0m"))
	f.Fuzz(func(t *testing.T, file []byte) {
		lines, err := parse(file)
		if err != nil {
			return
		}
		for _, line := range lines {
			if line.Number < 1 || strings.ContainsAny(line.Text, "\r\n\x00") {
				t.Fatalf("line %d: %q", line.Number, line.Text)
			}
		}
	})
}

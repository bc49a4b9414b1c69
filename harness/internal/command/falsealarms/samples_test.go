package falsealarms

import (
	"compress/gzip"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const samplesFile = "testdata/samples.txt.gz"

var round = flag.Bool("round", false, "measure one round; TestMeasure sets it")

var measureFor = flag.Duration("measure", 0, "measure rounds of all benchmarks for this `time`, and add them to the samples")

// runLength is that of a run. Package testing takes half as long again to find the number of operations.
const runLength = "30ms"

// TestMeasure adds to testdata, or makes it.
func TestMeasure(t *testing.T) {
	if *measureFor == 0 {
		t.Skip("-measure is not set")
	}
	self, err := os.Executable()
	require.NoError(t, err)
	var text strings.Builder
	if _, err := os.Stat(samplesFile); err == nil {
		text.WriteString(readText(t, samplesFile))
	}
	start, rounds := time.Now(), 0
	for ; time.Since(start) < *measureFor; rounds++ {
		out, err := exec.CommandContext(t.Context(), self, "-test.run=^TestRound$", "-round", "-test.benchtime="+runLength).Output()
		require.NoError(t, err, "%s", out)
		if text.Len() == 0 {
			fmt.Fprintf(&text, "# %s/%s, %d processors, Go %s, %s\n", runtime.GOOS, runtime.GOARCH, runtime.NumCPU(), runtime.Version()[2:], start.UTC().Format(time.DateOnly))
			for _, b := range benchmarks {
				fmt.Fprintf(&text, "%s ", b.name)
			}
			text.WriteByte('\n')
		}
		for line := range strings.Lines(string(out)) {
			if value, ok := strings.CutPrefix(line, resultMark); ok {
				text.WriteString(strings.TrimSpace(value) + " ")
			}
		}
		text.WriteByte('\n')
	}
	t.Logf("%d rounds", rounds)
	writeText(t, samplesFile, text.String())
}

func writeText(t *testing.T, file, text string) {
	t.Helper()
	f, err := os.Create(file)
	require.NoError(t, err)
	z, err := gzip.NewWriterLevel(f, gzip.BestCompression)
	require.NoError(t, err)
	_, err = z.Write([]byte(text))
	require.NoError(t, err)
	require.NoError(t, z.Close())
	require.NoError(t, f.Close())
}

// resultMark begins the lines of a round.
const resultMark = "processor time: "

// TestRound is the process of a round.
func TestRound(t *testing.T) {
	if !*round {
		t.Skip("-round is not set")
	}
	for _, b := range benchmarks {
		fmt.Printf("%s%.4g\n", resultMark, testing.Benchmark(b.measure).Extra[processorUnit])
	}
}

func readText(t *testing.T, file string) string {
	t.Helper()
	f, err := os.Open(file)
	require.NoError(t, err)
	defer f.Close()
	z, err := gzip.NewReader(f)
	require.NoError(t, err)
	text, err := io.ReadAll(z)
	require.NoError(t, err)
	return string(text)
}

// samples are the processor times of an operation in nanoseconds, by benchmark and in the order of time.
type samples struct {
	machine string
	names   []string
	times   [][]float64 // of each name
}

func readSamples(t *testing.T, file string) *samples {
	t.Helper()
	s := &samples{}
	for line := range strings.Lines(readText(t, file)) {
		words := strings.Fields(line)
		switch {
		case words[0] == "#":
			s.machine = strings.Join(words[1:], " ")
		case s.names == nil:
			s.names, s.times = words, make([][]float64, len(words))
		default:
			for i, w := range words {
				v, err := strconv.ParseFloat(w, 64)
				require.NoError(t, err)
				s.times[i] = append(s.times[i], v)
			}
		}
	}
	return s
}

package bisectsearch

import (
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/internal/judge/regression"
)

func TestMain(m *testing.M) { harness.Main(m) }

// A simulation is a Lab whose commits have known values.
type simulation struct {
	values   map[string]float64
	programs map[string]string // fingerprints that are not the commit's name
	broken   map[string]bool
	branches map[string][][]string // by merge
	noise    func(value float64) float64
	random   *rand.Rand

	answers map[string][2]float64
	built   map[string]bool
	runs    int
	maxRuns int // 0: no limit
}

var errInterrupted = errors.New("interrupted")

func newSimulation(seed uint64) *simulation {
	return &simulation{
		values: map[string]float64{}, programs: map[string]string{}, broken: map[string]bool{}, branches: map[string][][]string{},
		answers: map[string][2]float64{}, built: map[string]bool{},
		noise: func(v float64) float64 { return v }, random: rand.New(rand.NewPCG(seed, 1)),
	}
}

// line adds the commits prefix1 to prefixN after the commit from, and returns their path. steps are added to the value.
func (l *simulation) line(from, prefix string, n int, steps map[int]float64) []string {
	path, value := []string{from}, l.values[from]
	for i := 1; i <= n; i++ {
		value += steps[i]
		path = append(path, fmt.Sprint(prefix, i))
		l.values[path[i]] = value
	}
	return path
}

// history adds the commits c0 to cN, which start at the value 100.
func (l *simulation) history(n int, steps map[int]float64) []string {
	l.values["c0"] = 100
	return l.line("c0", "c", n, steps)
}

func (l *simulation) Build(commit string) (string, error) {
	if l.broken[commit] {
		return "", &UnusableError{commit, "does not build"}
	}
	if p, ok := l.programs[commit]; ok {
		commit = p
	}
	l.built[commit] = true
	return commit, nil
}

// answer runs some commits in random order, unless it has an answer for the key.
func (l *simulation) answer(key string, commits ...string) ([2]float64, error) {
	values, ok := l.answers[key]
	if ok {
		return values, nil
	}
	if l.maxRuns > 0 && l.runs >= l.maxRuns {
		return values, errInterrupted
	}
	for _, i := range l.random.Perm(len(commits)) {
		values[i] = l.noise(l.values[commits[i]])
		l.runs++
	}
	l.answers[key] = values
	return values, nil
}

func (l *simulation) Run(commit string, n int) (float64, error) {
	v, err := l.answer(fmt.Sprint(commit, " ", n), commit)
	return v[0], err
}

func (l *simulation) Pair(base, head string, stage regression.Stage, n int) (float64, float64, error) {
	v, err := l.answer(fmt.Sprint(base, head, stage, n), base, head)
	return v[0], v[1], err
}

func (l *simulation) Branches(_, head string) (string, [][]string, error) {
	return head, l.branches[head], nil
}

// recordedTimes returns the runs of the false-alarm study: for each of its benchmarks, the times of one binary on a busy
// machine, in their order.
func recordedTimes(t *testing.T) (names []string, times [][]float64) {
	t.Helper()
	f, err := os.Open("../../command/falsealarms/testdata/samples.txt.gz")
	require.NoError(t, err)
	defer f.Close()
	z, err := gzip.NewReader(f)
	require.NoError(t, err)
	text, err := io.ReadAll(z)
	require.NoError(t, err)
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	names = strings.Fields(lines[1])
	times = make([][]float64, len(names))
	for _, line := range lines[2:] {
		for i, word := range strings.Fields(line) {
			v, err := strconv.ParseFloat(word, 64)
			require.NoError(t, err)
			times[i] = append(times[i], v)
		}
	}
	return names, times
}

// replay makes the noise that of recorded times. Besides, the speed of the machine drifts, and one run in fifty takes up
// to three times as long.
func (l *simulation) replay(times []float64) {
	at, drift := l.random.IntN(len(times)), 1.0
	l.noise = func(v float64) float64 {
		at, drift = (at+1)%len(times), drift*(1+0.005*l.random.NormFloat64())
		if l.random.IntN(50) == 0 {
			v *= 1 + 2*l.random.Float64()
		}
		return v * drift * times[at]
	}
}

// names returns the last commit of each change that is worse, or of each that is better.
func names(list []Change, worse bool) (commits []string) {
	for _, c := range list {
		if _, head := c.Ends(); c.Worse == worse {
			commits = append(commits, head)
		}
	}
	return commits
}

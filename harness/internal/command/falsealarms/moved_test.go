package falsealarms

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/judge/regression"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
)

const movedFile = "testdata/moved.txt.gz"

var movedRounds = flag.Int("moved", 0, "measure this `number` of rounds of testdata/moved, in place of the stored ones")

// loops are the measured functions of testdata/moved.
var loops = []string{"ramp", "sum", "count", "mask"}

// builds are the binaries of a round: the ordinary builds of both versions, and a new layout of each.
var builds = []string{"plain", "grown", "plain-shuffled", "grown-shuffled"}

// TestMeasureMoved measures two versions that differ only in a function that is not measured.
func TestMeasureMoved(t *testing.T) {
	if *movedRounds == 0 {
		t.Skip("-moved is not set")
	}
	dir, random := t.TempDir(), rand.New(rand.NewPCG(*seed, 0))
	var text strings.Builder
	fmt.Fprintf(&text, "# %s/%s, %d processors, Go %s\n", runtime.GOOS, runtime.GOARCH, runtime.NumCPU(), runtime.Version()[2:])
	for _, build := range builds {
		for _, loop := range loops {
			fmt.Fprintf(&text, "%s/%s ", build, loop)
		}
	}
	for round := range *movedRounds {
		for _, build := range builds {
			tag, shuffled := strings.CutSuffix(build, "-shuffled")
			args := []string{"build", "-tags=" + tag, "-o", filepath.Join(dir, build+".exe")}
			if shuffled {
				args = append(args, fmt.Sprintf("-ldflags=-s -w -randlayout=%d", 1+random.Int64N(1e18)))
			} else if round > 0 {
				continue
			}
			out, err := exec.CommandContext(t.Context(), "go", append(args, "./testdata/moved")...).CombinedOutput()
			require.NoError(t, err, "%s", out)
		}
		times := make([]string, len(builds))
		for _, i := range random.Perm(len(builds)) {
			out, err := exec.CommandContext(t.Context(), filepath.Join(dir, builds[i]+".exe")).Output()
			require.NoError(t, err)
			times[i] = string(out)
		}
		text.WriteString("\n" + strings.Join(times, ""))
	}
	writeText(t, movedFile, text.String()+"\n")
}

// movedRules judge the times of an old and a new version. suffix selects their builds.
var movedRules = []struct {
	name, suffix string
	alarms       func(before, after []float64) bool
}{
	{"`phantom gate`", "-shuffled", gateAlarms},
	{"`phantom gate --layouts 1`", "", gateAlarms},
	{"github-action-benchmark, 110 %", "", func(before, after []float64) bool { return mean(after) > 1.1*mean(before) }},
	{"benchstat, interleaved, more than 5 %", "", func(before, after []float64) bool {
		return (&comparison{slower: 1}).benchstat(split(before), split(after)) > 1.05
	}},
}

// gateAlarms reports whether a gate with the default plan fails for these pairs.
func gateAlarms(before, after []float64) bool {
	var pairs []regression.Pair
	for i := range before {
		pairs = append(pairs, regression.Pair{Base: regression.Values{"ns/op": before[i]}, Head: regression.Values{"ns/op": after[i]}})
	}
	screen := regression.DefaultPlan().Screen
	r := regression.Judge([]regression.Series{{Screen: pairs[:screen], Confirm: pairs[screen:]}})[0]
	return r.Verdict == verdict.Regress || r.Unconfirmed
}

// TestFalseAlarmsOfMovedCode prints how often each rule says that moved code is slower, and compares it with the page.
func TestFalseAlarmsOfMovedCode(t *testing.T) {
	s := readSamples(t, movedFile)
	table := "| says that the new version is slower | only moved | +10 % | +20 % | +50 % |\n|---|--:|--:|--:|--:|\n"
	for _, r := range movedRules {
		table += "| " + r.name + " |"
		for _, slower := range []float64{1, 1.1, 1.2, 1.5} {
			alarms, all := 0, 0
			for _, loop := range loops {
				times := func(build string) []float64 { return s.times[slices.Index(s.names, build+r.suffix+"/"+loop)] }
				// Each version is the new one once: the function grows, or shrinks.
				for _, sides := range [][2][]float64{{times("plain"), times("grown")}, {times("grown"), times("plain")}} {
					for end := span / 2; end <= len(sides[0]); end += span / 2 {
						if all++; r.alarms(sides[0][end-span/2:end], scaled(sides[1][end-span/2:end], slower)) {
							alarms++
						}
					}
				}
			}
			table += fmt.Sprintf(" %d of %d |", alarms, all)
		}
		table += "\n"
	}
	t.Logf("%s\n\n%s", s.machine, table)
	requireOnPage(t, table)
}

// scaled returns times that are longer by a factor.
func scaled(times []float64, factor float64) (list []float64) {
	for _, v := range times {
		list = append(list, v*factor)
	}
	return list
}

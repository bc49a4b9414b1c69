package compare_test

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/judge/compare"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

const header = "goos: linux\ngoarch: amd64\npkg: example.com/codec\ncpu: Some Processor\n"

func build(t *testing.T, old, fresh string, thresholds ...string) *compare.Comparison {
	t.Helper()
	c, err := try(old, fresh, thresholds...)
	require.NoError(t, err)
	return c
}

func try(old, fresh string, thresholds ...string) (*compare.Comparison, error) {
	var o compare.Options
	for _, text := range thresholds {
		if err := o.Thresholds.Set(text); err != nil {
			return nil, err
		}
	}
	return compare.Build([2]string{"old.txt", "new.txt"}, results.Read("old.txt", strings.NewReader(old+"PASS\n")), results.Read("new.txt", strings.NewReader(fresh+"PASS\n")), o)
}

// lines are results of one benchmark with the values, of which each line has one.
func lines(unit string, values ...float64) string {
	var s strings.Builder
	for _, v := range values {
		fmt.Fprintf(&s, "BenchmarkEncode-8 1000 %g %s\n", v, unit)
	}
	return s.String()
}

func around(middle float64) []float64 {
	var list []float64
	for i := range 10 {
		list = append(list, middle*(1+float64(i%5)/500))
	}
	return list
}

func TestVerdicts(t *testing.T) {
	const lower, higher = "Unit load better=lower\n", "Unit load better=higher\n"
	for _, c := range []struct {
		name, unit string
		old, fresh []float64
		declared   string
		thresholds []string
		want       verdict.Change
		status     int
		sentence   string
	}{
		{"slower", "ns/op", around(100), around(120), "", nil, verdict.Regress, 1, "1 of 1 benchmark regressed"},
		{"faster", "ns/op", around(100), around(80), "", nil, verdict.Improve, 0, "nothing regressed, 1 improved"},
		{"below the threshold", "ns/op", around(100), around(103), "", nil, verdict.Equivalent, 0, "nothing regressed"},
		{"above a lower threshold", "ns/op", around(100), around(103), "", []string{"2%"}, verdict.Regress, 1, "1 of 1 benchmark regressed"},
		{"below a higher threshold", "ns/op", around(100), around(120), "", []string{"1%,ns/op=30%"}, verdict.Equivalent, 0, "nothing regressed"},
		{"more of a rate", "req/s", around(100), around(120), "", nil, verdict.Improve, 0, "nothing regressed, 1 improved"},
		{"less of a rate", "req/s", around(100), around(80), "", nil, verdict.Regress, 1, "1 of 1 benchmark regressed"},
		{"more of what is better higher", "load", around(100), around(120), higher, nil, verdict.Improve, 0, "nothing regressed, 1 improved"},
		{"more of what is better lower", "load", around(100), around(120), lower, nil, verdict.Regress, 1, "1 of 1 benchmark regressed"},
		{"more of an unknown unit", "load", around(100), around(120), "", nil, verdict.Inconclusive, 3, "nothing could be compared, 1 changed in a unit without a known direction"},
		{"one allocation more", "allocs/op", []float64{2, 2}, []float64{3, 3}, "", nil, verdict.Regress, 1, "1 of 1 benchmark regressed"},
		{"one allocation more in single runs", "allocs/op", []float64{2}, []float64{3}, "", nil, verdict.Regress, 1, "1 of 1 benchmark regressed"},
		{"the first allocation", "allocs/op", []float64{0, 0}, []float64{1, 1}, "", nil, verdict.Regress, 1, "1 of 1 benchmark regressed"},
		{"no allocation any more", "allocs/op", []float64{1, 1}, []float64{0, 0}, "", nil, verdict.Improve, 0, "nothing regressed, 1 improved"},
		{"as many allocations", "allocs/op", []float64{9}, []float64{9}, "", nil, verdict.Equivalent, 0, "nothing regressed"},
		{"a few bytes", "B/op", []float64{131120, 131121}, []float64{131127, 131126}, "", nil, verdict.Equivalent, 0, "nothing regressed"},
		{"many bytes", "B/op", []float64{131120, 131121}, []float64{262240, 262242}, "", nil, verdict.Regress, 1, "1 of 1 benchmark regressed"},
		{"more bytes in single runs", "B/op", []float64{216}, []float64{224}, "", nil, verdict.Inconclusive, 3, "1 of 1 benchmark may have regressed: the samples are too few or too noisy to decide"},
		{"as many bytes in single runs", "B/op", []float64{216}, []float64{216}, "", nil, verdict.Equivalent, 0, "nothing regressed"},
		{"much slower in two runs", "ns/op", []float64{230, 233}, []float64{530, 533}, "", nil, verdict.Inconclusive, 3, "1 of 1 benchmark may have regressed: the samples are too few or too noisy to decide"},
		{"much faster in two runs", "ns/op", []float64{530, 533}, []float64{230, 233}, "", nil, verdict.Inconclusive, 3, "ns/op of 1 of 1 benchmark not judged: too few samples"},
		{"noise", "ns/op", []float64{100, 150, 90, 130, 110, 170, 95, 140}, []float64{105, 155, 92, 128, 115, 160, 99, 150}, "", nil, verdict.Inconclusive, 3, "these samples are inconclusive"},
		{"an exact counter", "load", []float64{8}, []float64{9}, "Unit load better=lower assume=exact\n", nil, verdict.Regress, 1, "1 of 1 benchmark regressed"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := build(t, header+lines(c.unit, c.old...), header+lines(c.unit, c.fresh...)+c.declared, c.thresholds...)
			require.Len(t, r.Rows, 1)
			require.Equal(t, c.want, r.Rows[0].Verdict, "%+v", r.Rows[0])
			require.Equal(t, c.status, r.Status)
			require.Equal(t, c.sentence, r.Sentence)
			require.NotEmpty(t, r.Caution)
			require.Equal(t, "go tool phantom gate --packages=example.com/codec --bench='^BenchmarkEncode$'", r.Gate)
		})
	}
}

// What cannot be compared is refused with the reason.
func TestFilesWithoutCommonBenchmarks(t *testing.T) {
	old := header + lines("ns/op", 1)
	for _, c := range []struct{ name, fresh, want string }{
		{"other CPUs", strings.Replace(old, "Encode-8", "Encode-4", 1), "the old results are of 8 CPUs, the new ones of 4: expected the same in both, as -cpu sets it"},
		{"other packages", strings.Replace(old, "codec", "other", 1) + "pkg: a.b/c\nBenchmarkX-8 1 1 ns/op\n", "the old results are of package example.com/codec, the new ones of example.com/other: expected the same benchmarks in both"},
		{"other benchmarks", strings.Replace(old, "Encode", "Decode", 1), "no benchmark in common: the old file has example.com/codec Encode-8, the new one example.com/codec Decode-8: expected two versions of the same"},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := try(old, c.fresh)
			require.EqualError(t, err, c.want)
		})
	}
	r := build(t, lines("ns/op", 1), old)
	require.Len(t, r.Rows, 1, "lines that were picked from a text have lost their package")
	r = build(t, old, header+lines("ns/op", 1)+"BenchmarkNew-8 1 1 ns/op\n")
	require.Equal(t, []string{"example.com/codec New-8"}, r.OnlyNew)
	r = build(t, header+lines("ns/op", around(100)...)+lines("allocs/op", 2), strings.Replace(header, "Some", "Another", 1)+lines("ns/op", around(200)...)+lines("allocs/op", 3))
	require.Equal(t, verdict.Inconclusive, r.Rows[0].Verdict, "times of two machines")
	require.Equal(t, verdict.Regress, r.Rows[1].Verdict, "counters do not depend on the machine")
	require.Contains(t, r.Notices[0], "The files come from different machines")
	for _, text := range []string{"10", "x%", "-1%", "ns/op=", "NaN%"} {
		_, err := try(old, old, text)
		require.ErrorContains(t, err, "expected a percentage such as 10%", text)
	}
}

// Medians, intervals, changes, probabilities and means are those that benchstat prints.
func TestAgreesWithBenchstat(t *testing.T) {
	if _, err := exec.LookPath("go"); err != nil {
		t.Skip("no go command to run benchstat with")
	}
	random := rand.New(rand.NewPCG(1, 2))
	var texts [2]string
	for i := range texts {
		texts[i] = header
		for b, n := range []int{1, 3, 5, 6, 10, 20} {
			for range n {
				texts[i] += fmt.Sprintf("BenchmarkX/n=%d-8 1000 %.1f ns/op %d B/op %d allocs/op %.2f rows/s\n", b, 100*float64(b+1)*(1+0.03*float64(i)+0.05*random.Float64()), 1000+random.IntN(9)+500*i, 3+i*(b%2), 1e3*random.Float64())
			}
		}
	}
	c := build(t, texts[0], texts[1])
	files := []string{"tool", "benchstat", "-format=csv"}
	for i, text := range texts {
		files = append(files, filepath.Join(t.TempDir(), fmt.Sprint(i, ".txt")))
		require.NoError(t, os.WriteFile(files[3+i], []byte(text), 0o600))
	}
	cmd := exec.CommandContext(t.Context(), "go", files...)
	var errs bytes.Buffer
	cmd.Stderr = &errs
	out, err := cmd.Output()
	require.NoError(t, err, errs.String())
	r := csv.NewReader(bytes.NewReader(out))
	r.FieldsPerRecord = -1
	table, err := r.ReadAll()
	require.NoError(t, err)
	scale := map[string]float64{"sec/op": 1e-9, "B/op": 1, "allocs/op": 1, "rows/s": 1}
	names := map[string]string{"sec/op": "ns/op"}
	unit, seen := "", 0
	near := func(want string, got float64) {
		v, err := strconv.ParseFloat(want, 64)
		require.NoError(t, err)
		require.InEpsilon(t, v, got*scale[unit], 1e-4)
	}
	for _, f := range table {
		if len(f) > 2 && scale[f[1]] > 0 {
			unit = f[1]
			continue
		}
		name := unit
		if names[unit] != "" {
			name = names[unit]
		}
		if len(f) > 5 && f[0] == "geomean" {
			for _, g := range c.Geomeans {
				if g.Unit == name {
					near(f[1], g.Old)
					near(f[3], g.New)
					require.Equal(t, f[5], fmt.Sprintf("%+.2f%%", 100*g.Effect))
					seen++
				}
			}
		}
		for _, row := range c.Rows {
			if len(f) > 6 && row.Title() == f[0] && row.Unit == name {
				near(f[1], row.Old.Median)
				near(f[3], row.New.Median)
				require.Equal(t, []string{f[2], f[4], f[5], f[6]}, []string{row.Old.Spread, row.New.Spread, row.Delta, row.Test()}, "%s %s", f[0], unit)
				seen++
			}
		}
	}
	require.Equal(t, 6*4+4, seen, string(out))
}

func TestJSON(t *testing.T) {
	names := "BenchmarkA|b-8 1000 100 ns/op 3 allocs/op\nBenchmark@me/<i>-8 1000 100 ns/op\n"
	c := build(t, header+names, header+strings.Replace(names, "3 allocs", "4 allocs", 1))
	var text bytes.Buffer
	require.NoError(t, c.WriteJSON(&text))
	var doc struct {
		Status int
		Rows   []map[string]any
	}
	require.NoError(t, json.Unmarshal(text.Bytes(), &doc))
	require.Equal(t, 1, doc.Status)
	require.Equal(t, "regress", doc.Rows[1]["verdict"])
	require.InDelta(t, 1.0/3, doc.Rows[1]["effect"], 1e-9)

	c = build(t, header+lines("allocs/op", 0, 0), header+lines("allocs/op", 5, 5))
	require.Nil(t, c.Rows[0].Effect, "JSON has no number for it")
	require.NoError(t, c.WriteJSON(&text))
	require.Equal(t, "from 0", c.Rows[0].Change())
	require.False(t, math.IsNaN(c.Rows[0].P))
}

func TestMovedPackagesAreCompared(t *testing.T) {
	file := func(packages string) (text string) {
		for pkg := range strings.FieldsSeq(packages) {
			text += fmt.Sprintf("pkg: %s\nBenchmarkPut-8 1000 %d allocs/op\nPASS\n", pkg, pkg[len(pkg)-1]%2)
		}
		return text
	}
	for _, c := range []struct {
		old, fresh, move string
		compared         int
	}{
		{"x.org/shop", "y.org/market", "x.org/shop to y.org/market", 1},
		{"x.org/m0 x.org/m0/a x.org/m0/b", "x.org/m0/v2 x.org/m0/v2/a x.org/m0/v2/b", "x.org/m0 to x.org/m0/v2", 3},
		{"x.org/m/a x.org/m/b x.org/m/c", "y.org/n/b y.org/n/a", "x.org/m to y.org/n", 2},
		{"x.org/tool x.org/lib/v2", "x.org/tool x.org/lib/v4", "x.org/lib/v2 to x.org/lib/v4", 2},
		{"x.org/tool x.org/json", "x.org/tool x.org/xml", "", 1},
	} {
		r := build(t, file(c.old), file(c.fresh))
		require.Len(t, r.Rows, c.compared, "%+v", c)
		require.Empty(t, r.Changes, "each package is compared with its own successor: %+v", c)
		if c.move != "" {
			require.Equal(t, "The import path has changed from "+c.move+": benchmarks with the same name are compared.", r.Notices[0])
		}
	}
}

func TestTiesAreNoRegression(t *testing.T) {
	sample := func(high, low int) string {
		return header + strings.Repeat(lines("req/s", 120), high) + strings.Repeat(lines("req/s", 100), low)
	}
	r := build(t, sample(16, 4), sample(2, 3)).Rows[0]
	require.Equal(t, verdict.Inconclusive, r.Verdict)
	require.InDelta(t, 0.226, r.P, 0.001)
}

func TestTimeAndThroughputAreOneChange(t *testing.T) {
	file := func(ns, bytes float64) (text string) {
		for _, v := range around(ns) {
			text += fmt.Sprintf("BenchmarkCopy-8 1000 %g ns/op %.2f MB/s\n", v, 1e3*bytes/v)
		}
		return header + text
	}
	c := build(t, file(100, 512), file(120, 512))
	require.Len(t, c.Changes, 1)
	require.Equal(t, []*compare.Row{c.Changes[0], c.Changes[0].Restated}, c.WorstFirst())
	require.Len(t, build(t, file(100, 512), file(120, 256)).Changes, 2, "the size has changed too")
	require.Empty(t, build(t, file(100, 512), file(120, 512), "sec/op=30%").Changes)
}

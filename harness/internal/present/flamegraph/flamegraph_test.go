package flamegraph_test

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/xml"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/pprof/profile"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/command/report"
	"github.com/phantomdb/phantomdb/harness/internal/present/document"
	"github.com/phantomdb/phantomdb/harness/internal/present/flamegraph"
	"github.com/phantomdb/phantomdb/harness/internal/present/pagetest"
)

const (
	flameWidth = 1176 // of a panel
	flameGrey  = "#dcdfe1"
)

// foldedStacks has the values of stacks such as "main;put+hash". A plus sign precedes an inlined function.
type foldedStacks map[string]int64

// flameSide returns a side with the given runs. Their samples are in random order.
func flameSide(value string, period, operations int64, runs ...foldedStacks) flamegraph.Profile {
	side := flamegraph.Profile{Operations: operations}
	for _, stacks := range runs {
		p := &profile.Profile{Period: period, SampleType: []*profile.ValueType{{Type: "samples"}, {Type: value}}}
		for stack, cost := range stacks {
			s := &profile.Sample{Value: []int64{1, cost}}
			for _, call := range slices.Backward(strings.Split(stack, ";")) {
				l := new(profile.Location)
				for _, name := range slices.Backward(strings.Split(call, "+")) {
					l.Line = append(l.Line, profile.Line{Function: &profile.Function{Name: name}})
				}
				s.Location = append(s.Location, l)
			}
			p.Sample = append(p.Sample, s)
		}
		side.Runs = append(side.Runs, p)
	}
	return side
}

// A drawnFrame is a frame as an XML parser reads it.
type drawnFrame struct {
	Tooltip string `xml:"title"`
	Label   string `xml:"text"`
	Rect    struct {
		X      float64 `xml:"x,attr"`
		Y      float64 `xml:"y,attr"`
		Width  float64 `xml:"width,attr"`
		Fill   string  `xml:"fill,attr"`
		Dashes string  `xml:"stroke-dasharray,attr"`
	} `xml:"rect"`
}

// A drawnGraph has the frames of both panels by function.
type drawnGraph struct {
	svg        string
	texts      []string
	base, head map[string]drawnFrame
}

func formatCost(value float64, unit string) string { return report.NumberOf(value, unit).String() }

func drawFlames(t *testing.T, base, head flamegraph.Profile, value, title string) drawnGraph {
	t.Helper()
	g, err := flamegraph.Compare(base, head, value, formatCost)
	require.NoError(t, err)
	var svg strings.Builder
	require.NoError(t, g.WriteSVG(&svg, title))
	var file struct {
		Texts  []string `xml:"text"`
		Panels []struct {
			Frames []drawnFrame `xml:"g"`
		} `xml:"g"`
	}
	require.NoError(t, xml.Unmarshal([]byte(svg.String()), &file))
	require.Len(t, file.Panels, 2)
	panels := [2]map[string]drawnFrame{{}, {}}
	for i, p := range file.Panels {
		for _, f := range p.Frames {
			f.Tooltip = strings.ReplaceAll(f.Tooltip, "\u202f", " ")
			function, _, _ := strings.Cut(f.Tooltip, "\n")
			panels[i][function] = f
		}
	}
	return drawnGraph{svg: svg.String(), texts: file.Texts, head: panels[0], base: panels[1]}
}

// drawCPU draws one operation of each side, with a sample for each nanosecond.
func drawCPU(t *testing.T, base, head foldedStacks) drawnGraph {
	t.Helper()
	return drawFlames(t, flameSide("cpu", 1, 1, base), flameSide("cpu", 1, 1, head), "cpu", "Put")
}

// redness returns how much more red than blue a frame is.
func (f drawnFrame) redness(t *testing.T) int {
	var red, green, blue int
	_, err := fmt.Sscanf(f.Rect.Fill, "#%02x%02x%02x", &red, &green, &blue)
	require.NoError(t, err)
	return red - blue
}

func TestFlameGraphWidthsAreCostsPerOperation(t *testing.T) {
	base := flameSide("cpu", 100, 10, foldedStacks{"main;get": 10_000, "main;put+hash": 10_000})
	head := flameSide("cpu", 100, 20, foldedStacks{"main;get": 20_000, "main;put+hash": 20_000}, foldedStacks{"main;put+hash": 30_000, "main;put": 10_000})
	g := drawFlames(t, base, head, "cpu", "Put")
	require.Equal(t, "put\nbase: 1.00 µs/op\nhead: 3.00 µs/op, self 500 ns/op\nchange: +2.00 µs/op (+200.0 %)", g.head["put"].Tooltip)
	require.Contains(t, g.head["get"].Tooltip, "change: none")
	require.InDelta(t, flameWidth/4, g.head["put"].Rect.X, 0.01)
	require.InDelta(t, flameWidth*3/4, g.head["put"].Rect.Width, 0.01)
	require.InDelta(t, flameWidth/2, g.base["put"].Rect.Width, 0.01)
	require.Greater(t, g.head["put"].Rect.Y, g.head["main"].Rect.Y)
	require.Greater(t, g.head["hash"].Rect.Y, g.head["put"].Rect.Y, "an inlined function is below its caller")
}

func TestFlameGraphColoursOnlyChangesBeyondTheSamplingError(t *testing.T) {
	g := drawCPU(t,
		foldedStacks{"much": 1000, "little": 1000, "noise": 1000, "cheaper": 1000, "gone": 500},
		foldedStacks{"much": 3000, "little": 1150, "noise": 1130, "cheaper": 500, "new": 500})
	require.Greater(t, g.head["much"].redness(t), g.head["little"].redness(t))
	require.Greater(t, g.head["little"].redness(t), 20)
	require.Less(t, g.head["cheaper"].redness(t), -20)
	require.Equal(t, flameGrey, g.head["noise"].Rect.Fill)
	require.Contains(t, g.head["noise"].Tooltip, "within the sampling error")

	require.NotContains(t, g.head, "gone")
	require.Less(t, g.base["gone"].redness(t), -20)
	require.Contains(t, g.base["gone"].Tooltip, "change: -500 ns/op (only in the base)")
	require.NotEmpty(t, g.base["gone"].Rect.Dashes)
	require.NotEmpty(t, g.head["new"].Rect.Dashes)
	require.Empty(t, g.head["much"].Rect.Dashes)
}

func TestFlameGraphUnitsFollowTheSampleType(t *testing.T) {
	for value, want := range map[string]string{
		"alloc_space": "base: 2.00 kB/op\nhead: 2.00 kB/op\nchange: +3 B/op (+0.1 %), within the sampling error",
		"inuse_space": "base: 2.00 kB\nhead: 2.00 kB\nchange: +3 B (+0.1 %), within the sampling error",
		"goroutine":   "base: 2,000\nhead: 2,003\nchange: +3 (+0.1 %)", // counted, not sampled
	} {
		g := drawFlames(t, flameSide(value, 1, 1, foldedStacks{"f": 2000}), flameSide(value, 1, 1, foldedStacks{"f": 2003}), value, "")
		require.Equal(t, "f\n"+want, g.head["f"].Tooltip)
	}
}

func TestFlameGraphSubtractsRunsAndLeavesOutTheProfiler(t *testing.T) {
	run := foldedStacks{"main;setup": 500, "main;a": 300, "main;b": 300, "main;runtime/pprof.StartCPUProfile;alloc": 9000, "runtime/pprof.profileWriter": 9000}
	head := flameSide("cpu", 1, 3, run, foldedStacks{"main;setup": -800})
	g := drawFlames(t, flamegraph.Profile{}, head, "cpu", "")
	require.Len(t, g.head, 4, "all, main, a and b")
	require.Contains(t, g.head["all"].Tooltip, "head: 100 ns/op")
	require.Contains(t, g.head["b"].Tooltip, "head: 100 ns/op")
	require.InDelta(t, flameWidth, g.head["b"].Rect.X+g.head["b"].Rect.Width, 0.01, "callees stay within their caller")
	require.Contains(t, g.texts, "No samples.")
}

func TestFlameGraphIsEmptyOnlyWithoutCostsOnBothSides(t *testing.T) {
	costly := flameSide("cpu", 1, 1, foldedStacks{"f": 1})
	cancelled := flameSide("cpu", 1, 10, foldedStacks{"f": 1}, foldedStacks{"f": 2}, foldedStacks{"f": -3})
	for _, c := range []struct {
		base, head flamegraph.Profile
		want       bool
	}{{want: true}, {cancelled, cancelled, true}, {costly, cancelled, false}, {cancelled, costly, false}} {
		g, err := flamegraph.Compare(c.base, c.head, "cpu", formatCost)
		require.NoError(t, err)
		require.Equal(t, c.want, g.IsEmpty())
		require.NotContains(t, drawFlames(t, c.base, c.head, "cpu", "").svg, "NaN")
	}
}

func TestFlameGraphRefusesOtherSampleTypes(t *testing.T) {
	_, err := flamegraph.Compare(flamegraph.Profile{}, flameSide("cpu", 1, 1, foldedStacks{}), "goroutine", formatCost)
	require.ErrorContains(t, err, "a profile of the head has no sample type goroutine")
	_, err = flamegraph.Compare(flamegraph.Profile{}, flamegraph.Profile{}, "delay", formatCost)
	require.ErrorContains(t, err, `sample type "delay"`)
}

func TestFlameGraphLabelsFitTheirFrames(t *testing.T) {
	// A unit of cost is a pixel.
	stacks := foldedStacks{"x.org/m/store.Map[go.shape.*x.org/m/a.B].Put": 990, "x.org/m/store.Delete": 60, "store.Compaction": 50, "store.表表表表表": 56, "store.Get": 20}
	g := drawCPU(t, stacks, stacks)
	for function, want := range map[string]string{
		"x.org/m/store.Map[go.shape.*x.org/m/a.B].Put": "store.Map[…].Put", "x.org/m/store.Delete": "Delete",
		"store.Compaction": "Compa…", "store.表表表表表": "表表表…", "store.Get": "",
	} {
		require.Contains(t, g.head, function)
		require.Equal(t, want, g.head[function].Label)
	}
}

func TestFlameGraphNamesStayText(t *testing.T) {
	const name = `<b a="1">&']]>`
	side := flameSide("cpu", 1, 1, foldedStacks{name + "\x00\xff": 1})
	g := drawFlames(t, side, side, "cpu", name)
	require.Equal(t, name, g.texts[0])
	require.Equal(t, name+"\ufffd\ufffd", g.head[name+"\ufffd\ufffd"].Label)
	require.NotContains(t, g.svg, "<b ")
}

func TestFlameGraphOfALargeProfileIsBoundedAndDeterministic(t *testing.T) {
	stacks := foldedStacks{strings.Repeat("recurse;", 500) + "end": 1000, "hot;" + strings.Repeat("long", 1<<18): 1000}
	for i := range 1000 {
		stacks[fmt.Sprintf("a%d;b%[1]d;c%[1]d;d%[1]d", i)] = 10
	}
	g := drawCPU(t, stacks, stacks)
	require.Equal(t, 2*1500, strings.Count(g.svg, "<title>"))
	require.Less(t, len(g.svg), 1<<20)
	require.Contains(t, g.svg, "Too narrow or too deep to draw: 3004 frames.")
	require.Contains(t, g.head, "hot")
	require.InDelta(t, 99*18, g.head["recurse"].Rect.Y, 0)
	for function := range g.head {
		if number, ok := strings.CutPrefix(function, "b"); ok {
			require.Contains(t, g.head, "a"+number, "a frame keeps its caller")
		}
	}
	require.True(t, g.svg == drawCPU(t, stacks, stacks).svg)
}

func TestFlameGraphZoomsOnlyTheClickedGraphInChromium(t *testing.T) {
	chromium := pagetest.Browser(t)
	const script = `
		const [first, second] = [...document.querySelectorAll("svg")].map(svg => svg.querySelector(".panel"));
		const labels = panel => [...panel.children].filter(g => g.style.display != "none").map(g => g.lastChild.textContent).join();
		const click = name => second.querySelector('[data-name="' + name + '"]').dispatchEvent(new Event("click"));
		click("store.Put");
		const seen = [labels(first), labels(second)];
		click("all");
		parent.postMessage([...seen, labels(second), document.documentElement.scrollWidth <= innerWidth].join(" "), "*");`
	graph := document.FlameGraph{SVG: []byte(drawCPU(t, foldedStacks{"main;get": 1000}, foldedStacks{"main;get": 1000, "main;store.Put;hash": 20, "main;store.Put": 20}).svg)}
	var text strings.Builder
	require.NoError(t, (&document.Document{Blocks: []document.Block{graph, graph}}).WriteHTML(&text))
	// The page's policy stays in force, so the test fails if it blocks the graphs' script.
	hash := sha256.Sum256([]byte(script))
	page := strings.Replace(text.String(), "script-src ", "script-src 'sha256-"+base64.StdEncoding.EncodeToString(hash[:])+"' ", 1)
	for _, message := range pagetest.Open(t, chromium, page, script, false, 400, 1300) {
		require.Equal(t, "all,main,get,Put, all,main,store.Put,hash all,main,get,Put, true", message)
	}
}

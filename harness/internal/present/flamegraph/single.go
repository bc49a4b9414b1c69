package flamegraph

import (
	"fmt"
	"slices"
	"strings"

	"github.com/google/pprof/profile"
)

// singleLimits keep a graph below about 80 kB, since a report has one for each baseline.
var singleLimits = limits{frames: 350, width: 0.003}

// The fills of a single graph.
const ownFill, libraryFill = "#a9d0f0", "#dcecf8"

// Single draws the CPU time of one profile as an SVG element for a page. The functions whose names begin with own stand out. It returns "" for
// a profile without CPU samples.
func Single(p *profile.Profile, title, own string, number Formatter) string {
	column := slices.IndexFunc(p.SampleType, func(t *profile.ValueType) bool { return t.Type == "cpu" })
	if column < 0 {
		return ""
	}
	g := &Graph{sampleType: sampleTypes["cpu"], root: &frame{function: "all"}}
	g.addRun(headSide, p, column, 1)
	boxes := g.layOut(headSide, singleLimits).boxes
	if len(boxes) == 0 {
		return ""
	}
	var body strings.Builder
	height := writeBoxes(&body, margin, boxes, func(b box) (tooltip, paint string) {
		fill := libraryFill
		if first, _, _ := strings.Cut(b.function, "/"); strings.HasPrefix(b.function, own) || strings.HasPrefix(b.function, "main.") {
			fill = ownFill
		} else if first == b.function || !strings.Contains(first, ".") { // the standard library
			fill = grey
		}
		return fmt.Sprintf("%s\n%.1f %%, %s", escape(shortName(b.function)), 100*b.width, number(b.cost(headSide), "ns")), `fill="` + fill + `"`
	})
	return image(title, height+margin, body.String())
}

package flamegraph

import (
	"bytes"
	"crypto/sha256"
	_ "embed" // the script
	"encoding/base64"
	"fmt"
	"io"
	"math"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
)

// The geometry, in pixels. zoom.js repeats the last two.
const (
	imageWidth   = 1200
	margin       = 12
	panelWidth   = imageWidth - 2*margin
	rowHeight    = 18
	labelPadding = 3
	columnWidth  = 6.7 // of a monospace font of 11 pixels
)

// svgStart begins each graph.
const svgStart = `<svg xmlns="http://www.w3.org/2000/svg" class="flamegraph" `

// svgStyle names the class in each rule, because the style of an inline SVG applies to the whole page.
const svgStyle = `.flamegraph text{fill:#1b2024}` +
	`.flamegraph .soft{fill:#56616b}` +
	`.flamegraph .panel text{font:11px ui-monospace,Menlo,Consolas,"DejaVu Sans Mono",monospace;pointer-events:none}` +
	`.flamegraph .panel g:hover rect{stroke:#1b2024;stroke-width:1}`

// oneSided outlines a frame that only one side has.
const oneSided = ` stroke="#1b2024" stroke-width=".7" stroke-dasharray="3 2"`

const grey = "#dcdfe1"

//go:embed zoom.js
var zoomScript string

// WriteSVG writes the graph as a self-contained file, which a page can also include as it is.
func (g *Graph) WriteSVG(w io.Writer, title string) error {
	panels := [2]panel{g.layOut(baseSide, comparisonLimits), g.layOut(headSide, comparisonLimits)}
	largest := 0.0 // the change with the strongest colour
	for _, p := range panels {
		for _, b := range p.boxes {
			if b.hasChanged() {
				largest = max(largest, math.Abs(b.change()))
			}
		}
	}

	var body strings.Builder
	t := g.sampleType
	fmt.Fprintf(&body, `<text x="%d" y="26" font-size="16" font-weight="600">%s</text>`+"\n", margin, escape(truncate(title, 120)))
	fmt.Fprintf(&body, `<text x="%d" y="46">%s: %s in the base, %s in the head. Change: %s.</text>`+"\n",
		margin, strings.ToUpper(t.noun[:1])+t.noun[1:], t.format(g.root.cost(baseSide)), t.format(g.root.cost(headSide)), t.formatChange(g.root))
	g.writeLegend(&body, 58, largest)
	bottom := g.writePanel(&body, 84, "Head", panels[headSide], largest)
	bottom = g.writePanel(&body, bottom+margin, "Base", panels[baseSide], largest)

	if _, err := io.WriteString(w, image(title, bottom+margin, `<rect width="100%" height="100%" fill="#fff"/>`+"\n"+body.String())); err != nil {
		return fmt.Errorf("flamegraph: svg: %w", err)
	}
	return nil
}

// image returns an SVG element with a body, the style and the script.
func image(title string, height int, body string) string {
	return fmt.Sprintf(`%swidth="%d" height="%d" viewBox="0 0 %[2]d %[3]d" font-family="system-ui,sans-serif" font-size="12" role="group" aria-label="%s">
<style>%s</style>
%s<script><![CDATA[%s]]></script>
</svg>
`, svgStart, imageWidth, height, escape(title), svgStyle, body, zoomScript)
}

// IsGraph reports whether a file begins and ends as WriteSVG writes it. A truncated graph would swallow the rest of the page.
func IsGraph(svg []byte) bool {
	return bytes.HasPrefix(svg, []byte(svgStart)) && bytes.HasSuffix(bytes.TrimSpace(svg), []byte("</svg>"))
}

// ScriptHash returns the SHA-256 of the graphs' script, for a content security policy.
func ScriptHash() string {
	hash := sha256.Sum256([]byte(zoomScript))
	return base64.StdEncoding.EncodeToString(hash[:])
}

// writeLegend writes one line that explains the colours and the outline.
func (g *Graph) writeLegend(s *strings.Builder, top int, largest float64) {
	left := margin
	entry := func(text, attributes string, fills ...string) {
		for _, fill := range fills {
			fmt.Fprintf(s, `<rect x="%d" y="%d" width="14" height="14" fill="%s"%s/>`, left, top, fill, attributes)
			left += 14
		}
		fmt.Fprintf(s, `<text class="soft" x="%d" y="%d">%s</text>`+"\n", left+5, top+11, text)
		left += 30 + 6*len(text) // an estimate, since the viewer chooses the font
	}
	entry("costlier in the head", "", colour(0.05), colour(0.4), colour(1))
	entry("cheaper in the head", "", colour(-0.05), colour(-0.4), colour(-1))
	entry("within the sampling error", "", grey)
	entry("only on this side", oneSided, "#fff")
	if largest > 0 {
		entry("The strongest colour is a change of "+g.sampleType.format(largest)+".", "")
	}
}

// writePanel writes the frames of a side below a heading, and returns the y coordinate of its end.
func (g *Graph) writePanel(s *strings.Builder, top int, heading string, p panel, largest float64) int {
	note := fmt.Sprintf("Width is the share of the %s's %s. Callers are above their callees.", strings.ToLower(heading), g.sampleType.noun)
	if len(p.boxes) == 0 {
		note = "No samples."
	}
	if p.leftOut > 0 {
		note += fmt.Sprintf(" Too narrow or too deep to draw: %s.", textfmt.Plural(p.leftOut, "frame"))
	}
	fmt.Fprintf(s, `<text x="%d" y="%d" font-size="13" font-weight="600">%s</text><text class="soft" x="%d" y="%[2]d">%[5]s</text>`+"\n", margin, top+14, heading, margin+48, note)
	return writeBoxes(s, top+22, p.boxes, func(b box) (tooltip, paint string) {
		fill, outline := grey, ` stroke="#fff" stroke-width=".5"`
		if b.hasChanged() {
			fill = colour(b.change() / largest)
			// A frame with a few samples is often on one side by chance, and gets no outline.
			if b.cost(baseSide) == 0 || b.cost(headSide) == 0 {
				outline = oneSided
			}
		}
		return g.sampleType.tooltip(b.frame), `fill="` + fill + `"` + outline
	})
}

// writeBoxes writes the frames of a panel, and returns the y coordinate of its end. describe returns the escaped tooltip of a frame, and the
// attributes that paint it.
func writeBoxes(s *strings.Builder, top int, boxes []box, describe func(box) (tooltip, paint string)) (bottom int) {
	bottom = top
	fmt.Fprintf(s, `<g class="panel" transform="translate(%d %d)">`+"\n", margin, top)
	for _, b := range boxes {
		x, y, width := b.left*panelWidth, b.row*rowHeight, b.width*panelWidth
		name := shortName(b.function)
		tooltip, paint := describe(b)
		fmt.Fprintf(s, `<g data-name="%s"><title>%s</title><rect x="%.2f" y="%d" width="%.2f" height="%d" %s/><text x="%.2f" y="%d">%s</text></g>`+"\n",
			escape(name), tooltip, x, y, width, rowHeight-1, paint,
			x+labelPadding, y+12, escape(fitLabel(name, int((width-2*labelPadding)/columnWidth))))
		bottom = top + y + rowHeight
	}
	s.WriteString("</g>\n")
	return bottom
}

// colour returns the fill of a change, which is a share of the largest one from -1 to 1. Dark text is legible on each fill.
func colour(share float64) string {
	pale, strong := [3]float64{255, 222, 214}, [3]float64{244, 98, 80}
	if share < 0 {
		pale, strong = [3]float64{214, 232, 255}, [3]float64{84, 152, 240}
	}
	fill := "#"
	for i := range pale {
		fill += fmt.Sprintf("%02x", int(math.Round(pale[i]+(strong[i]-pale[i])*math.Abs(share))))
	}
	return fill
}

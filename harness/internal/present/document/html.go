package document

import (
	"cmp"
	"crypto/sha256"
	_ "embed" // the page's assets
	"encoding/base64"
	"fmt"
	"html/template"
	"io"
	"math"
	"slices"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"

	"github.com/phantomdb/phantomdb/harness/internal/present/flamegraph"
	"github.com/phantomdb/phantomdb/harness/internal/present/webpage"
)

var (
	//go:embed page.html
	pageTemplate string
	//go:embed page.css
	pageStyle string
	//go:embed page.js
	pageScript string
	//go:embed charts.js
	chartsScript string
)

// themeScript runs before the page is drawn, so that it does not flash in the other theme.
const themeScript = `try { const t = localStorage.getItem("phantom-theme"); if (t) document.documentElement.dataset.theme = t } catch { }`

var parsePage = sync.OnceValue(func() *template.Template {
	return template.Must(template.New("page").Funcs(template.FuncMap{
		"nested": nested, "capitalize": capitalize, "percent": percent, "barWidth": barWidth, "draw": draw,
		"isGraph": flamegraph.IsGraph, "svg": func(svg []byte) template.HTML { return template.HTML(svg) },
		"class":    func(t Tone) string { return toneClasses[t] },
		"isCode":   func(s Span) bool { return s.Style == Code },
		"isStrong": func(s Span) bool { return s.Style == Strong || s.Style == Verdict },
	}).Parse(pageTemplate))
})

var (
	toneClasses = [...]string{Neutral: "", Good: "kept", Bad: "missed", Open: "open", Soft: "none"}
	toneSigns   = [...]string{Neutral: "", Good: "✓", Bad: "✕", Open: "?", Soft: "–"}
)

// A page is the input of the template.
type page struct {
	*Document
	Class, Sign   string
	Sections      []Section // those of the navigation
	Style         template.CSS
	Theme, Script template.JS
	Policy        string // allows only these scripts, and no request
}

// WriteHTML writes the document as one page that needs no other file, of the kind wholefile.Page.
func (d *Document) WriteHTML(w io.Writer) error {
	p := page{Document: d, Class: toneClasses[d.tone()], Sign: toneSigns[d.tone()], Theme: themeScript}
	p.Style, p.Script = webpage.Style()+template.CSS(pageStyle), webpage.Script()
	if hasChart(d.Blocks) {
		p.Style, p.Script = webpage.ChartStyle()+p.Style, webpage.Charts()+template.JS(chartsScript)
	}
	p.Script += template.JS(pageScript)
	p.Policy = fmt.Sprintf("style-src 'unsafe-inline'; img-src data:; script-src 'sha256-%s' 'sha256-%s' 'sha256-%s'",
		scriptHash(p.Theme), scriptHash(p.Script), flamegraph.ScriptHash())
	for _, b := range nonEmpty(d.Blocks) {
		if s, ok := b.(Section); ok && s.ID != "" {
			p.Sections = append(p.Sections, s)
		}
	}
	if err := parsePage().Execute(w, p); err != nil {
		return fmt.Errorf("writing the page: %w", err)
	}
	return nil
}

// A placedBlock is a block with what its template needs to know.
type placedBlock struct {
	Kind  string // the name of its type
	Level int    // of a section's heading
	Block Block
}

// nested returns the blocks within a heading of the given level.
func nested(level int, blocks []Block) (placed []placedBlock) {
	for _, b := range nonEmpty(blocks) {
		_, kind, _ := strings.Cut(fmt.Sprintf("%T", b), ".")
		p := placedBlock{kind, level, b}
		if kind == "Section" {
			p.Level++
		}
		placed = append(placed, p)
	}
	return placed
}

func hasChart(blocks []Block) bool {
	return slices.ContainsFunc(nonEmpty(blocks), func(b Block) bool {
		switch b := b.(type) {
		case Section:
			return hasChart(b.Blocks)
		case Fold:
			return hasChart(b.Blocks)
		case Grid:
			return hasChart(b)
		case Stack:
			return hasChart(b)
		case Breakdown:
			return slices.ContainsFunc(b.Rows, func(row BreakdownRow) bool { return hasChart(row.Details) })
		}
		_, isChart := b.(Chart)
		return isChart
	})
}

func scriptHash(script template.JS) string {
	sum := sha256.Sum256([]byte(script))
	return base64.StdEncoding.EncodeToString(sum[:])
}

// percent returns a position of a bar in percent of its width.
func percent(share float64) float64 {
	if cmp.Less(share, 0) { // also NaN
		return 0
	}
	return math.Round(1000*min(share, 1)) / 10
}

func barWidth(b *Bar) float64 { return math.Round(10*max(0, percent(b.To)-percent(b.From))) / 10 }

// capitalize returns a text with its first letter in upper case.
func capitalize(text string) string {
	first, size := utf8.DecodeRuneInString(text)
	if size == 0 {
		return ""
	}
	return string(unicode.ToUpper(first)) + text[size:]
}

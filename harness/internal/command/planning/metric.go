package planning

import (
	"fmt"
	"regexp"
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/judge/forecast"
	"github.com/phantomdb/phantomdb/harness/internal/present/document"
)

var (
	// spareName matches the name of something that runs out, and usageName that of something that must not grow.
	spareName = regexp.MustCompile(`(?i)(?:^|[^a-z]|mem)(?:free|avail(?:able|ability)?|remaining|left|idle|headroom)`)
	usageName = regexp.MustCompile(`(?i)(?:^|[^a-z])(?:used|usage|size|load|latency|p\d\d|[tqr]ps|rate|errors?)(?:$|[^a-z])|utili[sz]ation`)
	usedName  = regexp.MustCompile(`(?i)(?:^|[^a-z])(?:used|usage)(?:$|[^a-z])`)
	// complement matches a query such as 100 - idle.
	complement = regexp.MustCompile(` - |^\(*\d+ *-`)
)

// limitOf returns --limit, nil without it. Unless --floor or the name decides, it is a floor if the values fall from above it. A last value
// above the limit does not make it one: that limit is rather exceeded.
func (f *forecastFlags) limitOf(g *forecast.Grid) *limit {
	if f.limit == nil {
		return nil
	}
	l := &limit{value: *f.limit}
	switch isSpare, isUsage := spareName.MatchString(g.Name), usageName.MatchString(g.Name); {
	case f.isFloor != nil:
		l.isFloor = *f.isFloor
	case complement.MatchString(g.Name):
	case isSpare:
		l.isFloor, l.isGuess = true, usedName.MatchString(g.Name)
	case !isUsage:
		l.isFloor, l.isGuess = g.Falls() && g.Values[0] > l.value, g.Values[0] > l.value
	}
	return l
}

// reportMetric prints the forecast of a metric by itself, and returns the exit status. l is nil without --limit.
func (s *planSpec) reportMetric(c *cli.Console, f *forecast.Forecast, l *limit) int {
	told := summarizeForecast(f)
	h := newHeadline(clause{unasked, describeExtreme(f, told, l != nil && l.isFloor)})
	facts := append([]string{describeHistory(f), told.record()}, describePatterns(f)...)
	var lines []chartLimit
	if l != nil {
		words, hint := wording{"the limit of " + textfmt.SI(l.value), "reached", "is exceeded", textfmt.SI}, ""
		if f.History.IsRate {
			words.subject += " per second"
		}
		switch {
		case l.isFloor:
			words.verb, words.already, hint = "reached from above", "is crossed from above", "the values must stay above the limit; if below, add --floor=false"
		case l.isReachedBy(f.History.Values[0]):
			hint = "the values must stay below the limit; if above, add --floor"
		}
		if hint != "" && s.isFloor == nil {
			facts = append(facts, hint)
		}
		extreme := h.Sentence
		h, lines = newHeadline(l.judge(f).clause(words)), []chartLimit{{"limit", l.value}}
		h.Sentence += " " + extreme
	}
	d := h.document()
	d.Add(s.chart(f, lines), document.Items(facts...))
	err := s.show(c, d, told.asCSV(c, &s.csv, h), cli.JSON(&s.json, struct {
		headline

		Status   int           `json:"status"`
		Forecast *loadForecast `json:"forecast"`
	}{h, h.Verdict.status(), told}))
	if err != nil {
		cli.Complain(c, "plan", err)
		return cli.StatusBadInput
	}
	return h.Verdict.status()
}

// describeExtreme names the highest or the lowest value of a forecast. If the highest comes early, it also says where the forecast ends.
func describeExtreme(f *forecast.Forecast, told *loadForecast, isLowest bool) string {
	number, word, extreme := textfmt.SI, "highest", slices.Max(f.Values)
	if isLowest {
		word, extreme = "lowest", slices.Min(f.Values)
	}
	p := told.Points[slices.Index(f.Values, extreme)]
	text := fmt.Sprintf("the %s value of the forecast is %s (%s to %s), on %s", word, number(p.Value), number(p.Lower), number(p.Upper), p.Time)
	if !isLowest && number(told.Load) != number(extreme) {
		text += fmt.Sprintf("; that of its last week is %s (%s to %s)", number(told.Load), number(told.Low), number(told.High))
	}
	return text
}

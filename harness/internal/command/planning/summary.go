package planning

import (
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/errorkinds"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/judge/forecast"
)

// A loadForecast is the last step of a forecast, with the record of its method.
type loadForecast struct {
	Day     string   `json:"day"`
	Load    float64  `json:"load"`
	Low     float64  `json:"low"`
	High    float64  `json:"high"`
	PerDay  float64  `json:"growth_per_day"`
	Error   *float64 `json:"error,omitempty"`
	Loads   int      `json:"loads"`
	Checked int      `json:"past_intervals"`
	Held    int      `json:"past_intervals_that_held"`
	Points  []point  `json:"points"`
}

type point struct {
	Time  string  `json:"time"`
	Value float64 `json:"value"`
	Lower float64 `json:"lower"`
	Upper float64 `json:"upper"`
}

// summarizeForecast describes the highest step of a forecast's last week: the last one may be a Sunday.
func summarizeForecast(f *forecast.Forecast) *loadForecast {
	g, n := f.History, len(f.Values)
	week, at := g.Week(), n-1
	for i := n - 1; i >= max(n-week, 0); i-- {
		if f.Values[i] > f.Values[at] {
			at = i
		}
	}
	s := &loadForecast{
		Day: g.Format(len(g.Values) + at), Load: f.Values[at], Low: f.Low[at], High: f.High[at], Loads: len(g.Values) - g.Gaps(), Checked: f.Checked, Held: f.Held,
	}
	for back := (at/week + 1) * week; back <= len(g.Values)+at && s.PerDay == 0; back += week { // the same weekday
		if earlier := g.Values[len(g.Values)+at-back]; !math.IsNaN(earlier) && !slices.Contains(f.Outliers, len(g.Values)+at-back) {
			for _, shift := range f.Shifts {
				if shift.Step > len(g.Values)+at-back && f.ShiftsEvery == 0 {
					earlier += shift.Size
				}
			}
			s.PerDay = (s.Load - earlier) / (float64(f.At(at).Sub(f.At(at-back))) / float64(forecast.Day))
		}
	}
	if !math.IsNaN(f.Error) && !math.IsInf(f.Error, 0) {
		s.Error = &f.Error
	}
	for i, v := range f.Values {
		s.Points = append(s.Points, point{g.Format(len(g.Values) + i), v, f.Low[i], f.High[i]})
	}
	return s
}

// record says how the method has done on the history.
func (s *loadForecast) record() string {
	if s.Checked == 0 || s.Error == nil {
		return "the history is too short to check earlier forecasts"
	}
	return fmt.Sprintf("earlier forecasts of this history were off by %s %% on average, and their %.0f %% intervals held for %.0f %% of %d values",
		textfmt.Digits(math.Round(1000**s.Error)/10, 3), 100*forecast.Confidence, 100*float64(s.Held)/float64(s.Checked), s.Checked)
}

// asCSV has the forecast, and remarks its headline, if it has a verdict, and its record.
func (s *loadForecast) asCSV(c *cli.Console, f *cli.Format, h headline) cli.Form {
	return f.Of(func(w io.Writer) error {
		number, text := func(v float64) string { return textfmt.Digits(v, 7) }, []byte("time,value,lower,upper\n")
		for _, p := range s.Points {
			text = fmt.Appendf(text, "%s,%s,%s,%s\n", p.Time, number(p.Value), number(p.Lower), number(p.Upper))
		}
		if f.Prints() && h.Verdict != unasked {
			c.Remark("plan", "%s", h.Sentence)
		}
		if f.Prints() {
			c.Remark("plan", "%s", s.record())
		}
		_, err := w.Write(text)
		return err
	})
}

// describeHistory says what was read, and what was left out.
func describeHistory(f *forecast.Forecast) string {
	g := f.History
	step := strings.TrimSuffix(strings.TrimSuffix(g.Step.String(), "0m0s"), "m0s")
	switch {
	case g.Months > 0:
		step = textfmt.Plural(g.Months, "month")
	case g.Step%forecast.Day == 0:
		step = textfmt.Plural(int(g.Step/forecast.Day), "day")
	case g.Step%time.Minute == 0 && g.Step%time.Hour != 0:
		step = fmt.Sprint(int(g.Step/time.Minute), "m")
	}
	text := fmt.Sprintf("%d steps of %s from %s", len(g.Values), step, g.Format(0))
	if g.Name != "" && !strings.HasPrefix(g.Name, "column ") {
		text = errorkinds.Printable(g.Name) + ", " + text
	}
	if n := g.Gaps(); n > 0 {
		text += ", " + textfmt.Plural(n, "gap")
	}
	if g.Restarts > 0 {
		text += ", " + textfmt.Plural(g.Restarts, "restart")
	}
	if n := len(f.Outliers); n > 0 {
		last := f.Outliers[n-1]
		text += fmt.Sprintf(", %s left out of the trend (the last: %s on %s)", textfmt.Plural(n, "outlier"), textfmt.SI(g.Values[last]), g.Format(last))
	}
	return text
}

// describePatterns says what the forecast does with recurring peaks and level shifts.
func describePatterns(f *forecast.Forecast) (lines []string) {
	if len(f.Recurring) > 0 {
		lines = append(lines, "the forecast repeats the peaks that came "+strings.Join(f.Recurring, " and "))
	}
	if n := len(f.Shifts); n > 0 {
		last, treatment := f.Shifts[n-1], "left out of the trend; the forecast assumes no more"
		if f.ShiftsEvery > 0 {
			treatment = fmt.Sprintf("expected to go on every %.0f steps", f.ShiftsEvery)
		}
		lines = append(lines, fmt.Sprintf("%s (the last: by %s on %s), %s", textfmt.Plural(n, "level shift"), textfmt.SI(last.Size), f.History.Format(last.Step), treatment))
	}
	return lines
}

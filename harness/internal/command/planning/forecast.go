package planning

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/wholefile"
	"github.com/phantomdb/phantomdb/harness/internal/judge/forecast"
	"github.com/phantomdb/phantomdb/harness/internal/read/table"
)

// forecastFlags are the flags of plan that concern a history.
type forecastFlags struct {
	history, metric string // files: of loads for a plan, or of any metric by itself
	options         forecast.Options
	horizon         time.Duration
	until           time.Time
	limit           *float64 // in the unit of the file, once that is read
	limitText       string
	isFloor         *bool // nil leaves it to the file
	csv             cli.Format
}

func (f *forecastFlags) define(fs *flag.FlagSet) {
	fs.StringVar(&f.history, "history", "", "`file` with loads of the past, whose daily peaks are forecast")
	fs.StringVar(&f.metric, "forecast", "", "`file` with the past of any metric, to forecast without results")
	fs.StringVar(&f.options.Select, "series", "", "`name` of one of the file's series, or sum or max to combine them")
	fs.BoolFunc("counter", "the values count upwards: forecast their increase per second; default: as their name and their course suggest", func(text string) error {
		isCounter, err := strconv.ParseBool(text)
		if f.options.Kind = forecast.Gauge; isCounter {
			f.options.Kind = forecast.Counter
		}
		return err
	})
	fs.BoolFunc("floor", "the values must stay above --limit, as free space must; default: as their name and their course suggest", func(text string) error {
		isFloor, err := strconv.ParseBool(text)
		f.isFloor = &isFloor
		return err
	})
	fs.Func("step", "`duration` whose highest value is forecast, such as 1d for daily peaks; default: that of the file, and at least 1h", func(text string) (err error) {
		f.options.MinStep, err = parseDays(text)
		return err
	})
	fs.Func("horizon", "`duration` to forecast, such as 48h or 90d; default: half of the history, and 48h for hours without --limit", func(text string) (err error) {
		f.horizon, err = parseDays(text)
		return err
	})
	fs.Func("until", "`day` to forecast, such as 2027-03-01, instead of --horizon", func(text string) (err error) {
		if f.until, err = time.Parse(time.DateOnly, text); err != nil {
			return errors.New("expected a day such as 2027-03-01")
		}
		return nil
	})
	fs.Func("limit", "`value` of --forecast whose date is asked for, such as 500GB for a disk", func(text string) error {
		v, err := table.ParseValue(text, "")
		f.limit, f.limitText = &v, text
		return err
	})
	f.csv.Define(fs, "csv", "the forecast as time, value, lower and upper bound", wholefile.ForecastCSV)
}

// parseDays reads a duration, also in days or weeks.
func parseDays(text string) (time.Duration, error) {
	d, err := time.ParseDuration(text)
	for unit, length := range map[string]time.Duration{"d": forecast.Day, "w": 7 * forecast.Day} {
		if number, ok := strings.CutSuffix(text, unit); ok {
			var n uint64
			n, err = strconv.ParseUint(number, 10, 13)
			d = time.Duration(n) * length
		}
	}
	if err != nil || d < time.Second {
		return 0, errors.New("expected a duration such as 48h or 90d")
	}
	return d, nil
}

// check returns an error for flags that contradict each other.
func (f *forecastFlags) check() error {
	switch hasFile := f.history != "" || f.metric != ""; {
	case f.history != "" && f.metric != "":
		return errors.New("--history and --forecast: expected one of them")
	case !hasFile && !f.until.IsZero():
		return errors.New("--until needs --history or --forecast")
	case !hasFile && (f.horizon > 0 || f.csv.Path != "" || f.options != forecast.Options{}):
		return errors.New("--horizon, --csv, --series, --counter and --step need --history or --forecast")
	case f.horizon > 0 && !f.until.IsZero():
		return errors.New("--horizon and --until: expected one of them")
	case f.limit != nil && f.metric == "":
		return errors.New("--limit needs --forecast: that of --history is the capacity")
	case f.isFloor != nil && f.limit == nil:
		return errors.New("--floor needs --limit")
	}
	return nil
}

// flagName returns the flag that names the file.
func (f *forecastFlags) flagName() string {
	if f.history != "" {
		return "--history"
	}
	return "--forecast"
}

// read returns the file as a grid, nil without one.
func (f *forecastFlags) read() (*forecast.Grid, error) {
	path, o := cmp.Or(f.history, f.metric), f.options
	if path == "" {
		return nil, nil
	}
	if f.history != "" {
		o.MinStep = cmp.Or(o.MinStep, forecast.Day)
	}
	all, err := forecast.Read(path)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", f.flagName(), err)
	}
	g, err := forecast.Regular(all, o)
	if errors.Is(err, forecast.ErrAmbiguous) {
		return nil, fmt.Errorf("%s has %w after --series", path, err)
	} else if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	if f.limit == nil {
		return g, nil
	}
	if g.IsRate && o.Kind == forecast.AnyKind {
		// A size that only grows, such as row_count, looks like a counter. The limit shows which of both is meant.
		o.Kind = forecast.Gauge
		if gauge, err := forecast.Regular(all, o); err == nil && f.distanceOfLimit(gauge) < f.distanceOfLimit(g) {
			g = gauge
		}
	}
	*f.limit, err = table.ParseValue(f.limitText, g.Unit)
	return g, err
}

// distanceOfLimit returns the logarithm of the factor between --limit and the last value of a grid.
func (f *forecastFlags) distanceOfLimit(g *forecast.Grid) float64 {
	value, _ := table.ParseValue(f.limitText, g.Unit) // the flag has checked it
	points := measured(g)
	return math.Abs(math.Log(value / points[len(points)-1].Value))
}

// defaultHourlyHorizon is that of a forecast by hours for which no date is asked.
const defaultHourlyHorizon = 48 * time.Hour

// predict forecasts the peaks of a grid, or its troughs, as far as the flags say.
func (f *forecastFlags) predict(g *forecast.Grid, troughs bool) (*forecast.Forecast, error) {
	steps := func(d time.Duration) int { return g.StepsUntil(g.At(len(g.Values)).Add(d)) }
	horizon := forecast.MaxHorizon(g)
	switch {
	case f.horizon > 0:
		horizon = steps(f.horizon)
	case !f.until.IsZero():
		end := time.Date(f.until.Year(), f.until.Month(), f.until.Day()+1, 0, 0, 0, 0, g.Start.Location())
		horizon = g.StepsUntil(end)
	case g.Step < forecast.Day && f.limit == nil && f.history == "":
		horizon = min(horizon, steps(defaultHourlyHorizon))
	}
	build := forecast.New
	if troughs {
		build = forecast.NewOfTroughs
	}
	result, err := build(g, horizon)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", f.flagName(), err)
	}
	return result, nil
}

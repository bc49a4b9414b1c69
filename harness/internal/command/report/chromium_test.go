package report

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/present/pagetest"
	"github.com/phantomdb/phantomdb/harness/slowtest"
)

// pageCheck is the report of testdata/selfcheck.js on one page.
type pageCheck struct {
	Opened   bool    `json:"opened"`  // a case, by its link
	Taken    bool    `json:"taken"`   // a command, by its button
	Printed  bool    `json:"printed"` // all folds, and closed them afterwards
	Zoomed   bool    `json:"zoomed"`  // into a frame of the flame graph
	Drawn    int     `json:"drawn"`
	Tables   []int   `json:"tables"` // rows of the table beside each chart
	First    looks   `json:"first"`
	Switched []looks `json:"switched"` // after each use of the button
}

type looks struct {
	Name        string  `json:"name"`
	Width       int     `json:"width"`
	Wide        int     `json:"wide"`        // of everything in the page
	Unreachable float64 `json:"unreachable"` // of the links to sections
	Background  float64 `json:"background"`  // luminance
	Text        float64 `json:"text"`        // the smallest contrast
	Lines       float64 `json:"lines"`
	Charts      []struct {
		Title   string  `json:"title"`
		Label   string  `json:"label"`
		Width   float64 `json:"width"`
		Room    float64 `json:"room"`
		Colours int     `json:"colours"`
		Hits    []int   `json:"hits"` // pixels of each line's colour
	} `json:"charts"`
}

// see opens a page in frames of the given widths, and returns the measurements of each.
func see(t *testing.T, chromium, page string, dark bool, widths ...int) []pageCheck {
	t.Helper()
	check, err := os.ReadFile(filepath.Join("testdata", "selfcheck.js"))
	require.NoError(t, err)
	seen := make([]pageCheck, len(widths))
	for i, told := range pagetest.Open(t, chromium, page, string(check), dark, widths...) {
		require.NoError(t, json.Unmarshal([]byte(told), &seen[i]))
	}
	return seen
}

// requireLooks checks what must hold in every width and theme.
func requireLooks(t *testing.T, l looks, width int, dark bool) {
	t.Helper()
	require.Equal(t, width, l.Width)
	require.LessOrEqual(t, l.Wide, width, "the page scrolls sideways")
	require.Zero(t, l.Unreachable, "the page cannot scroll to some links to sections")
	require.Equal(t, dark, l.Background < 0.2, "luminance %v", l.Background)
	// The Web Content Accessibility Guidelines 2.1 ask for 4.5 in text (1.4.3)
	// and for 3 in graphics (1.4.11).
	require.GreaterOrEqual(t, l.Text, 4.5)
	require.GreaterOrEqual(t, l.Lines, 3.0)
	for _, c := range l.Charts {
		require.Greater(t, c.Colours, 5, "%s is blank", c.Title)
		require.NotEmpty(t, c.Hits, c.Title)
		for i, n := range c.Hits {
			require.Greater(t, n, 20, "%s: line %d is not drawn", c.Title, i)
		}
		require.LessOrEqual(t, c.Width, c.Room, "%s is wider than its place", c.Title)
		require.Regexp(t, `^.+: (latency|throughput|memory|CPU).* by (percentile of operations|time since the start); the same numbers`, c.Label)
	}
}

// The page is opened as people open it: from a file, light and dark, on a
// phone, a tablet and a desk.
func TestPageInChromium(t *testing.T) {
	slowtest.Mark(t)
	chromium, page := pagetest.Browser(t), written(t, build(t, profiledFixture(t)).WriteHTML)
	widths := []int{390, 768, 1280}
	for _, dark := range []bool{false, true} {
		t.Run(map[bool]string{false: "light", true: "dark"}[dark], func(t *testing.T) {
			for i, s := range see(t, chromium, page, dark, widths...) {
				require.True(t, s.Opened, "a link opens no case")
				require.True(t, s.Taken, "a button copies no command")
				require.True(t, s.Printed, "folded tables are not printed, or stay open")
				require.True(t, s.Zoomed, "a click does not zoom the flame graph")
				require.Equal(t, 7, s.Drawn)
				require.Len(t, s.First.Charts, 7, "one beside the advice, percentiles of both, percentiles, heat map and three series")
				require.Len(t, s.Tables, 7)
				for _, rows := range s.Tables {
					require.Positive(t, rows, "a chart has no table")
				}
				requireLooks(t, s.First, widths[i], dark)
				require.Len(t, s.Switched, 3)
				for k, want := range []struct {
					name string
					dark bool
				}{{"Theme: light", false}, {"Theme: dark", true}, {"Theme: system", dark}} {
					require.Equal(t, want.name, s.Switched[k].Name)
					requireLooks(t, s.Switched[k], widths[i], want.dark)
				}
			}
		})
	}
}

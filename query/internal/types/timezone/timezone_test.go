package timezone

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

// Every zone of the archive can be read.
func TestAllZones(t *testing.T) {
	require.Greater(t, len(files()), 500)
	for name, f := range files() {
		z := Find(name)
		require.NotNil(t, z, name)
		if offsets()[name] == nil {
			require.Equal(t, f.Name, z.String())
		}
	}
}

func TestAllAbbreviations(t *testing.T) {
	for name := range offsets() {
		require.NotNil(t, Find(name), name)
	}
}

// A time of the clocks is converted to UTC and back, except for those that the clocks leave out.
func TestLocalTimes(t *testing.T) {
	for _, name := range []string{"Europe/Berlin", "America/New_York", "Australia/Lord_Howe", "Asia/Kolkata", "Africa/Casablanca"} {
		z := Find(name)
		for at := time.Date(2023, 1, 1, 0, 0, 0, 0, time.UTC).Unix(); at < time.Date(2025, 1, 1, 0, 0, 0, 0, time.UTC).Unix(); at += 1800 {
			local := at + Offset(z, at)
			back := local - OffsetOfLocal(z, local)
			require.Equal(t, local, back+Offset(z, back), "%s %d", name, at)
			require.GreaterOrEqual(t, back, at, "%s: of two times that look the same it is the later one", name)
		}
	}
}

func TestNames(t *testing.T) {
	for name, seconds := range map[string]int64{"est": -5 * 3600, "+02": -2 * 3600, "-03:30": 12_600, "utc+3": -3 * 3600, "<+03>-3": 3 * 3600, "UTC": 0, "zulu": 0} {
		require.NotNil(t, Find(name), name)
		require.Equal(t, seconds, Offset(Find(name), 0), name)
	}
	for _, name := range []string{"", "Nowhere", "Europe", "+", "+1:70", "+1:1:1:1", "../zones", "<+03", "+200"} {
		require.Nil(t, Find(name), name)
	}
}

// The archive has recent changes of rules, and the history before 1970 that IANA's default build leaves out.
func TestRules(t *testing.T) {
	winter, past := time.Date(2027, 1, 15, 12, 0, 0, 0, time.UTC).Unix(), time.Date(1960, 7, 1, 12, 0, 0, 0, time.UTC).Unix()
	require.EqualValues(t, -7*3600, Offset(Find("America/Vancouver"), winter))
	require.EqualValues(t, -6*3600, Offset(Find("America/Yellowknife"), winter))
	require.EqualValues(t, 0, Offset(Find("Africa/Casablanca"), winter-30*24*3600))
	require.EqualValues(t, 2*3600, Offset(Find("Europe/Oslo"), past))
}

func TestVersionIsDocumented(t *testing.T) {
	require.Regexp(t, `^20\d\d[a-z]$`, Version())
	page, err := os.ReadFile("../../../../docs/reference/types.md")
	require.NoError(t, err)
	require.True(t, strings.Contains(string(page), "release "+Version()), "docs/reference/types.md must name release %s", Version())
}

package settings

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/types/timezone"
	"github.com/phantomdb/phantomdb/query/value"
)

// timeZoneSetting is the setting with the session's time zone, in lower case, and utc the zone that needs no conversions.
const (
	timeZoneSetting = "timezone"
	utc             = "UTC"
)

// checkTimeZone validates and normalizes a time zone: a name, or hours ahead of UTC.
func checkTimeZone(text string) (string, bool) {
	if hours, err := strconv.ParseFloat(text, 64); err == nil {
		return offsetZone(int(math.Round(hours * 3600))), math.Abs(hours) <= 167
	}
	z := timezone.Find(text)
	if z == nil {
		return "", false
	}
	return z.String(), true
}

// offsetZone returns the name of a time zone by its seconds ahead of UTC. As in POSIX, the number after the name has the
// other sign.
func offsetZone(seconds int) string {
	if seconds == 0 {
		return utc
	}
	sign, back := "+", "-"
	if seconds < 0 {
		sign, back, seconds = "-", "+", -seconds
	}
	offset := fmt.Sprintf("%02d", seconds/3600)
	if seconds%3600 != 0 {
		offset += fmt.Sprintf(":%02d", seconds/60%60)
	}
	if seconds%60 != 0 {
		offset += fmt.Sprintf(":%02d", seconds%60)
	}
	return "<" + sign + offset + ">" + back + offset
}

// zoneOfInterval returns the time zone of SET TIME ZONE INTERVAL '+02:00' HOUR TO MINUTE.
func zoneOfInterval(cast *pgquery.TypeCast) string {
	text, t := cast.Arg.GetAConst().GetSval().GetSval(), value.Type{Kind: value.Interval}
	if modifiers := cast.TypeName.Typmods; len(modifiers) > 0 {
		t.Scale = modifiers[0].GetAConst().GetIval().GetIval()
	}
	p, err := value.ParseInterval(strings.TrimSpace(text), t.IntervalFields())
	if err != nil || p != (value.Period{Micros: p.Micros}) {
		return "INTERVAL '" + text + "'" // not a valid zone, so the check rejects it
	}
	return offsetZone(int(p.Micros / 1_000_000))
}

// ZoneName returns the name of the session's time zone, empty if that is UTC by any name.
func (s Values) ZoneName() string {
	switch name := s[timeZoneSetting]; name {
	case utc, "Etc/UTC", "Etc/UCT", "Universal", "Etc/Universal", "Zulu", "Etc/Zulu":
		return ""
	case "UCT", "Z", "ZULU", "GMT", "Etc/GMT", "GMT0", "Etc/GMT0", "Greenwich", "Etc/Greenwich":
		if style, _ := s.dateStyle(); style != value.ISODates { // the others show the zone's abbreviation
			return name
		}
		return ""
	// As a session's zone these have daylight saving time. Anywhere else they are abbreviations, which have none.
	case "CET", "MET":
		return "Europe/Brussels"
	case "EET":
		return "Europe/Athens"
	case "WET":
		return "Europe/Lisbon"
	default:
		return name
	}
}

// ZoneNamed returns a time zone, nil for the empty name, which means UTC.
func ZoneNamed(name string) *time.Location {
	if name == "" {
		return nil
	}
	return timezone.Find(name)
}

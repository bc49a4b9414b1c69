package jsonpath

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/query/internal/types/jsonb"
	"github.com/phantomdb/phantomdb/query/internal/types/timezone"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// Parts says which parts a Datetime has, and so which SQL type.
type Parts byte

// The parts. A zone needs a time.
const (
	Dated Parts = 1 << iota
	Timed
	Zoned
)

// datetimeTypes has the name of each type in errors, and in the result of type().
var datetimeTypes = map[Parts]struct{ short, long string }{
	Dated: {"date", "date"}, Timed: {"time", "time without time zone"}, Timed | Zoned: {"timetz", "time with time zone"},
	Dated | Timed: {"timestamp", "timestamp without time zone"}, Dated | Timed | Zoned: {"timestamptz", "timestamp with time zone"},
}

// A Datetime is a result of the item method datetime.
type Datetime struct {
	Parts  Parts
	Day    int32 // since 1970; 0 without a date
	Clock  int64 // microseconds since midnight
	Offset int32 // seconds east of UTC
}

// datetimeItem is the type of an item that holds a Datetime. It exists only during a run: results have a string instead.
const datetimeItem = jsonb.Object + 1

func (t Datetime) item() jsonb.Doc {
	b := binary.BigEndian.AppendUint64([]byte{byte(datetimeItem), byte(t.Parts)}, uint64(t.Clock))
	return jsonb.Doc(binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(b, uint32(t.Day)), uint32(t.Offset)))
}

func datetimeOf(item jsonb.Doc) Datetime {
	b := []byte(item)
	return Datetime{Parts(b[1]), int32(binary.BigEndian.Uint32(b[10:])), int64(binary.BigEndian.Uint64(b[2:])), int32(binary.BigEndian.Uint32(b[14:]))}
}

// local returns what the value's own clock shows, as a time of UTC.
func (t Datetime) local() time.Time {
	return time.Unix(int64(t.Day)*24*60*60, t.Clock*int64(time.Microsecond)).UTC()
}

// instant returns the point in time of a value with an offset.
func (t Datetime) instant() time.Time { return t.local().Add(-time.Duration(t.Offset) * time.Second) }

// String returns the value in the format of ISO 8601.
func (t Datetime) String() string {
	at := t.local()
	var parts []string
	year, era := at.Year(), ""
	if year < 1 {
		year, era = 1-year, " BC"
	}
	if t.Parts&Dated != 0 {
		parts = append(parts, fmt.Sprintf("%04d", year)+at.Format("-01-02"))
	}
	if t.Parts&Dated == 0 && at.Day() > 1 { // rounded up
		parts = append(parts, "24:00:00")
	} else if t.Parts&Timed != 0 {
		parts = append(parts, at.Format("15:04:05.999999"))
	}
	zone := ""
	if t.Parts&Zoned != 0 {
		zone = at.In(time.FixedZone("", int(t.Offset))).Format("-07:00")
	}
	return strings.Join(parts, "T") + zone + era
}

// isoTemplates are what datetime() tries without an argument.
var isoTemplates = func() []string {
	list := []string{"YYYY-MM-DD"}
	for _, date := range []string{"", "YYYY-MM-DD ", `YYYY-MM-DD"T"`} {
		for _, rest := range []string{".USTZH:TZM", ".USTZH", "TZH:TZM", "TZH", ".US", ""} {
			list = append(list, date+"HH24:MI:SS"+rest)
		}
	}
	return list
}()

// evalDatetime implements the item method datetime.
func (r *run) evalDatetime(s *step, d jsonb.Doc) (jsonb.Doc, error) {
	const invalidArgument sqlstate.Code = "22031"
	if d.Type() != jsonb.String {
		return "", sqlstate.New(invalidArgument, "jsonpath item method .datetime() can only be applied to a string")
	}
	templates := isoTemplates
	if s.hasTemplate {
		templates = []string{s.key}
	}
	for _, template := range templates {
		read, err := r.Template(template)
		if err != nil {
			r.failure = err
			return "", err
		}
		t, err := read(d.Text())
		if sqlstate.Of(err) == sqlstate.FeatureNotSupported {
			r.failure = err
		}
		if err == nil || s.hasTemplate {
			return t.item(), err
		}
	}
	return "", sqlstate.New(invalidArgument, "datetime format is not recognized: %q", d.Text()).
		With("", "Use a datetime template argument to specify the input data format.")
}

// compareDatetimes orders two values. ok is false if only one has a date, or if they need a time zone and the run has none; that
// sets r.failure.
func (r *run) compareDatetimes(x, y Datetime) (order int, ok bool) {
	if x.Parts&Dated != y.Parts&Dated {
		return 0, false
	}
	if x.Parts&Zoned > y.Parts&Zoned {
		order, ok = r.compareDatetimes(y, x)
		return -order, ok
	}
	switch {
	case x.Parts&Zoned == y.Parts&Zoned:
	case r.Zone == nil:
		r.failure = sqlstate.New(sqlstate.FeatureNotSupported, "cannot convert value from %s to %s without time zone usage",
			datetimeTypes[x.Parts].short, datetimeTypes[y.Parts].short).With("", "Use *_tz() function for time zone support.")
		return 0, false
	case x.Parts&Dated != 0:
		x.Offset = int32(timezone.OffsetOfLocal(r.Zone, x.local().Unix()))
	default: // a time has the offset that it has today
		year, month, day := time.Now().In(r.Zone).Date()
		x.Offset = int32(timezone.OffsetOfLocal(r.Zone, time.Date(year, month, day, 0, 0, 0, 0, time.UTC).Unix()+x.local().Unix()))
	}
	order = x.instant().Compare(y.instant())
	if x.Parts&Dated == 0 { // times are equal only in the same zone
		order = cmp.Or(order, cmp.Compare(y.Offset, x.Offset))
	}
	return order, true
}

package system

import (
	"time"

	"github.com/phantomdb/phantomdb/query/internal/types/timezone"
	"github.com/phantomdb/phantomdb/query/value"
)

// TimeZoneRows returns the rows of pg_timezone_names at a time.
func TimeZoneRows(now time.Time) [][]value.Value {
	return Find(Catalog, "pg_timezone_names").rows(func(add func(row)) {
		for _, z := range timezone.All() {
			at := now.In(z)
			abbreviation, seconds := at.Zone()
			offset := value.NewInterval(value.Period{Micros: int64(seconds) * 1e6})
			add(row{"name": z.String(), "abbrev": abbreviation, "utc_offset": offset, "is_dst": at.IsDST()})
		}
	})
}

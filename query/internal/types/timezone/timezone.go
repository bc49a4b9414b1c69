package timezone

import (
	"archive/zip"
	"bytes"
	_ "embed"
	"encoding/binary"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

//go:embed zones.zip
var zones []byte

//go:embed abbreviations.txt
var abbreviations string

var archive = sync.OnceValue(func() *zip.Reader {
	r, err := zip.NewReader(bytes.NewReader(zones), int64(len(zones)))
	if err != nil {
		return new(zip.Reader) // a test reads all zones
	}
	return r
})

// Version returns the release of the IANA database, such as 2025c.
func Version() string { return archive().Comment }

// files has the compressed zones by name in lower case.
var files = sync.OnceValue(func() map[string]*zip.File {
	all := map[string]*zip.File{}
	for _, f := range archive().File {
		all[strings.ToLower(f.Name)] = f
	}
	return all
})

// offsets has, by abbreviation in lower case, a function that returns its zone.
var offsets = sync.OnceValue(func() map[string]func() *time.Location {
	all := map[string]func() *time.Location{}
	for line := range strings.Lines(abbreviations) {
		words := strings.Fields(line)
		all[strings.ToLower(words[0])] = sync.OnceValue(func() *time.Location { return abbreviatedZone(words[0], words[1:]) })
	}
	return all
})

// abbreviatedZone returns the zone of an abbreviation. Its meaning is the name of a place, or an offset, which the times and
// offsets of changes can follow.
func abbreviatedZone(name string, meaning []string) *time.Location {
	if strings.Contains(meaning[0], "/") {
		return load(strings.ToLower(meaning[0]))
	}
	var times, kinds, types []byte // the tables of a TZif file (RFC 8536)
	for i, word := range meaning {
		n, _ := strconv.Atoi(word)
		switch {
		case len(meaning) == 1:
			return time.FixedZone(name, n)
		case i%2 == 0:
			types = append(binary.BigEndian.AppendUint32(types, uint32(n)), 0, 0)
		default:
			times, kinds = binary.BigEndian.AppendUint32(times, uint32(n)), append(kinds, byte(i/2+1))
		}
	}
	z, _ := time.LoadLocationFromTZData(name, tzif(0, name, times, kinds, types)) // a test reads all
	return z
}

// loaded has the zones that were used, by name in lower case.
var loaded sync.Map

// Find returns a zone by its name, which is that of a place, an abbreviation or a POSIX zone such as UTC+3. Like PostgreSQL
// it does not distinguish cases. As in POSIX, a positive offset is west of Greenwich. It returns nil if there is no
// such zone.
func Find(name string) *time.Location {
	name = strings.ToLower(name)
	if z := offsets()[name]; z != nil {
		return z()
	}
	if files()[name] != nil {
		return load(name)
	}
	if z := lastPOSIX.Load(); z != nil && strings.EqualFold(z.String(), name) {
		return z
	}
	z := parsePOSIX(name)
	lastPOSIX.Store(z)
	return z
}

// lastPOSIX is the POSIX zone that was parsed last. A query asks for its zone once for each row.
var lastPOSIX atomic.Pointer[time.Location]

// All returns the zones of the IANA database, sorted by name.
func All() (list []*time.Location) {
	for _, name := range slices.Sorted(maps.Keys(files())) {
		if z := load(name); z != nil {
			list = append(list, z)
		}
	}
	return list
}

// load returns the zone of one of files, and caches it. It returns nil if the file is damaged.
func load(name string) *time.Location {
	if z, ok := loaded.Load(name); ok {
		return z.(*time.Location) //nolint:forcetypeassert // it has nothing else
	}
	f := files()[name]
	r, err := f.Open()
	if err != nil {
		return nil
	}
	defer func() { _ = r.Close() }()
	data, err := io.ReadAll(r)
	if err != nil {
		return nil
	}
	z, err := time.LoadLocationFromTZData(f.Name, data)
	if err != nil {
		return nil
	}
	loaded.Store(name, z)
	return z
}

// IsAbbreviation reports whether a name is an abbreviation such as EST.
func IsAbbreviation(name string) bool { return offsets()[strings.ToLower(name)] != nil }

// IsFixed reports whether a zone has always had the same offset.
func IsFixed(z *time.Location) bool {
	start, end := time.Unix(0, 0).In(z).ZoneBounds()
	return start.IsZero() && end.IsZero()
}

// Abbreviation returns the short name of a zone at a time in Unix seconds, such as CEST or +03.
func Abbreviation(z *time.Location, at int64) string {
	name, _ := time.Unix(at, 0).In(z).Zone()
	if name != z.String() {
		return name
	}
	if quoted, ok := strings.CutPrefix(name, "<"); ok { // a POSIX zone, whose offset follows its short name
		name, _, _ = strings.Cut(quoted, ">")
		return name
	}
	return strings.TrimRight(name, "+-:0123456789")
}

// Offset returns how many seconds a zone is ahead of UTC, at a time in Unix seconds.
func Offset(z *time.Location, at int64) int64 {
	_, seconds := time.Unix(at, 0).In(z).Zone()
	return int64(seconds)
}

// OffsetOfLocal is like Offset for a local time of the zone, in seconds since 1970-01-01 00:00 local time. For a time
// that a transition skips, it returns the offset before the transition; for one that occurs twice, the offset after it.
// An abbreviation whose meaning has changed, such as MSK, has its new meaning in both cases, as in PostgreSQL.
func OffsetOfLocal(z *time.Location, local int64) int64 {
	before := time.Unix(local-24*3600, 0).In(z)
	_, first := before.Zone()
	_, change := before.ZoneBounds()
	if change.IsZero() {
		return int64(first)
	}
	_, second := change.Zone()
	early, late := local-int64(first), local-int64(second)
	switch at := change.Unix(); {
	case early < at && late < at:
		return int64(first)
	case early > at && late >= at:
		return int64(second)
	case early > late && !IsAbbreviation(z.String()):
		return int64(first)
	}
	return int64(second)
}

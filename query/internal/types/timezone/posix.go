package timezone

import (
	"cmp"
	"encoding/binary"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// posixZone matches a zone in the syntax of POSIX, in upper case: a name and an offset, and perhaps a second name with an offset
// and two rules for daylight saving time.
var posixZone = func() *regexp.Regexp {
	const name, offset = `<[^>]*>|[A-Z]`, `[+-]?\d+(?::\d+){0,2}`
	const rule = `,(?:M(?:0?[1-9]|1[0-2])\.[1-5]\.[0-6]|J?(?:[12]?\d?\d|3[0-5]\d|36[0-5]))(?:/[+-]?\d?\d(?::[0-5]\d){0,2})?`
	return regexp.MustCompile(`^(` + name + `*)(` + offset + `)(?:(` + name + `+)(` + offset + `)?(` + rule + rule + `)?)?$`)
}()

// parsePOSIX parses a zone such as +3, UTC-03:30, <+03>-3 or CET-1CEST,M3.5.0,M10.5.0/3. Without rules, daylight saving time is
// that of the United States. It returns nil if the text is malformed.
func parsePOSIX(text string) *time.Location {
	text = strings.ToUpper(text)
	m := posixZone.FindStringSubmatch(text)
	if m == nil {
		return nil
	}
	east, ok := parseOffset(m[2])
	if _, alsoOK := parseOffset(cmp.Or(m[4], "0")); !ok || !alsoOK {
		return nil
	}
	if m[3] == "" {
		return time.FixedZone(text, east)
	}
	// Package time reads such rules only from the footer of a TZif file of version 2, which has its tables twice.
	standard, daylight := strings.Trim(m[1], "<>"), strings.Trim(m[3], "<>")
	tables := tzif('2', standard, nil, nil, append(binary.BigEndian.AppendUint32(nil, uint32(east)), 0, 0))
	footer := "\n<" + standard + ">" + m[2] + "<" + daylight + ">" + m[4] + m[5] + "\n"
	z, _ := time.LoadLocationFromTZData(text, slices.Concat(tables, tables, []byte(footer))) // nil after an error
	return z
}

// parseOffset converts hours west of Greenwich, perhaps with minutes and seconds, to seconds east. It returns false if they are
// out of range.
func parseOffset(text string) (east int, ok bool) {
	unit := -3600
	if text[0] == '-' {
		unit = 3600
	}
	for i, part := range strings.Split(strings.TrimLeft(text, "+-"), ":") {
		n, err := strconv.Atoi(part)
		if err != nil || n > 167 || i > 0 && n > 59 {
			return 0, false
		}
		east += n * unit
		unit /= 60
	}
	return east, true
}

// tzif returns the header and the tables of a TZif file (RFC 8536) whose local time types all have one abbreviation.
func tzif(version byte, abbreviation string, times, kinds, types []byte) []byte {
	header := append(append([]byte("TZif"), version), make([]byte, 27)...)
	for _, n := range []int{len(kinds), len(kinds) + 1, len(abbreviation) + 1} {
		header = binary.BigEndian.AppendUint32(header, uint32(n))
	}
	return slices.Concat(header, times, kinds, types, []byte(abbreviation+"\x00"))
}

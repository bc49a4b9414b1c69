package function

import (
	"context"
	"encoding/binary"
	"strings"
	"unicode"
	"unicode/utf8"
	"unsafe"

	"github.com/phantomdb/phantomdb/query/internal/types/regex"
	"github.com/phantomdb/phantomdb/query/value"
)

// In the collation "C" only the letters of ASCII have a case and a class. Each function that this affects has a variant whose name
// begins with "ascii ". upper and lower need none: they become translate.

// An asciiContext tells the implementation of a function that it runs as that variant.
type asciiContext struct{ context.Context }

func isASCIIOnly(ctx context.Context) bool {
	_, ok := ctx.(asciiContext)
	return ok
}

// addASCIIVariants adds the variants to the table of all functions.
func addASCIIVariants(all map[string][]*Scalar) {
	names := map[string]bool{"ilike": true, "substring": true}
	for _, f := range regexpFunctions {
		names[f.Name] = true
	}
	for name := range names {
		for _, f := range all[name] {
			if f.slowCall == nil { // a substring by position
				continue
			}
			variant := *f
			variant.Name = "ascii " + name
			variant.slowCall = func(ctx context.Context, a args) (value.Value, error) { return f.slowCall(asciiContext{ctx}, a) }
			all[variant.Name] = append(all[variant.Name], &variant)
		}
	}
	all["ascii initcap"] = []*Scalar{{Name: "ascii initcap", Args: kind{text}, Result: text, call: textFunction(initcapASCII)}}
}

// compileRegexp compiles a pattern for the variant that runs.
func compileRegexp(ctx context.Context, pattern, letters string) (*regex.Regex, error) {
	if isASCIIOnly(ctx) {
		return regex.CachedASCII(pattern, letters)
	}
	return regex.Cached(pattern, letters)
}

// ones has the lowest bit of each of the bytes that the functions below process at once.
const ones = 0x0101010101010101

func isASCII(s string) bool {
	var all uint64
	for ; len(s) >= 8; s = s[8:] {
		all |= binary.LittleEndian.Uint64([]byte(s[:8]))
	}
	for i := range len(s) {
		all |= uint64(s[i])
	}
	return all&(utf8.RuneSelf*ones) == 0
}

// appendOtherCase appends an ASCII text in which the letters of one case have the other one. first is 'a' or 'A'. It has no branch for a
// byte, unlike strings.ToUpper, which mispredicts many for letters among digits.
func appendOtherCase(b []byte, s string, first byte) []byte {
	// The sums have the highest bit in the bytes from the first letter on, and in those after the last one.
	fromFirst, afterLast := (0x80-uint64(first))*ones, (0x80-uint64(first)-26)*ones
	change := func(word uint64) uint64 { return word ^ (word+fromFirst)&^(word+afterLast)&(0x80*ones)>>2 }
	for ; len(s) >= 8; s = s[8:] {
		b = binary.LittleEndian.AppendUint64(b, change(binary.LittleEndian.Uint64([]byte(s[:8]))))
	}
	for i := range len(s) {
		b = append(b, byte(change(uint64(s[i]))))
	}
	return b
}

// caseFunction returns a function that changes the case of ASCII texts by appendOtherCase, and that of others by general.
func caseFunction(first byte, general func(string) string) func(string) string {
	return func(s string) string {
		if !isASCII(s) {
			return general(s)
		}
		if !strings.ContainsFunc(s, func(r rune) bool { return byte(r)-first < 26 }) {
			return s
		}
		b := appendOtherCase(make([]byte, 0, len(s)), s, first)
		return unsafe.String(unsafe.SliceData(b), len(b))
	}
}

// foldCase converts a text to lower case for the variant that runs.
func foldCase(ctx context.Context, s string) string {
	if !isASCIIOnly(ctx) {
		return strings.ToLower(s)
	}
	return strings.Map(func(r rune) rune {
		if r < utf8.RuneSelf {
			return unicode.ToLower(r)
		}
		return r
	}, s)
}

// initcapASCII is initcap if any other character ends a word.
func initcapASCII(s string) string {
	inside := false
	return strings.Map(func(r rune) rune {
		if r >= utf8.RuneSelf {
			inside = false
			return r
		}
		next := unicode.ToUpper(r)
		if inside {
			next = unicode.ToLower(r)
		}
		inside = unicode.IsLetter(r) || unicode.IsDigit(r)
		return next
	}, s)
}

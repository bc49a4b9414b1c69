package unitname

import (
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"
)

// A Name is a unit, split into lower-case words: "read_ops/sec" is {read, ops} per {sec}.
type Name struct {
	amount []string
	per    [][]string
}

// timeWords are the spellings of units of time.
var timeWords = func() map[string]time.Duration {
	words := map[string]time.Duration{}
	for size, list := range map[time.Duration]string{
		time.Nanosecond:  "ns nsec nanos nanosecond nanoseconds",
		time.Microsecond: "us µs μs usec micros microsecond microseconds",
		time.Millisecond: "ms msec millis millisecond milliseconds",
		time.Second:      "s sec secs second seconds",
		time.Minute:      "mins minute minutes",
		time.Hour:        "hr hour hours",
		24 * time.Hour:   "day days",
	} {
		for _, word := range strings.Fields(list) {
			words[word] = size
		}
	}
	return words
}()

var (
	// rateWord matches abbreviations of rates, with an optional SI prefix: tps, kIOPS, Gbps, tpmC, QphH.
	rateWord = regexp.MustCompile(`^[kmgt]?([tqrwfpec]ps|tpse|iops|bps|ibps|bitps|[tqro]pm|tpmc|nopm|[tq]ph|qphh|qphds|flops|mips|hz|throughput|thrpt|goodput|bandwidth)$|^[kmg]ops$`)
	// sizeWord matches units of memory.
	sizeWord = regexp.MustCompile(`^([kmgt]i?)?(b|bytes?)$`)
	// countedWord matches what rates count.
	countedWord = regexp.MustCompile(`^[km]?(ops|reqs?|requests|rows|txn?s|txn|transactions|queries|reads|writes|commits|items|msgs|messages|events|records|docs|packets|bits?)$`)
	// costWord matches events of which fewer are better, even per second.
	costWord = regexp.MustCompile(`^(err|error|fail|failure|timeout|abort|conflict|deadlock|drop|fault|stall|alloc|malloc|allocation|gc)s?$|^(failed|aborted|dropped|retry|retries|miss|misses)$`)
	// statisticWord matches words that say how values were aggregated, and not what they are.
	statisticWord = regexp.MustCompile(`^(p?[0-9]+|avg|mean|median|max)$`)
)

// Parse splits a unit at "/" and "per", and into words.
func Parse(unit string) Name {
	var parts [][]string
	for part := range strings.SplitSeq(strings.ToLower(unit), "/") {
		words := strings.FieldsFunc(part, func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
		words = slices.DeleteFunc(words, statisticWord.MatchString)
		for i := slices.Index(words, "per"); i >= 0; i = slices.Index(words, "per") {
			parts, words = append(parts, words[:i]), words[i+1:]
		}
		parts = append(parts, words)
	}
	// Names of columns have no slash: rows_s and read_mb_s are rates, and query_s is a time.
	if words := parts[0]; len(parts) == 1 && len(words) > 1 && timeWords[words[len(words)-1]] == time.Second {
		if amount := words[len(words)-2]; countedWord.MatchString(amount) || sizeWord.MatchString(amount) {
			parts = [][]string{words[:len(words)-1], words[len(words)-1:]}
		}
	}
	return Name{parts[0], parts[1:]}
}

// lastWord returns the last word of the amount, which names its dimension: p99-us, heap-bytes.
func (u Name) lastWord() string {
	if len(u.amount) == 0 {
		return ""
	}
	return u.amount[len(u.amount)-1]
}

// Time returns the time that a value of 1 stands for, 0 if the amount is not a time.
func (u Name) Time() time.Duration { return timeWords[u.lastWord()] }

// IsTime reports whether the amount is a time.
func (u Name) IsTime() bool { return u.Time() != 0 }

// IsRate reports whether the unit is an amount per time.
func (u Name) IsRate() bool {
	return slices.ContainsFunc(u.amount, rateWord.MatchString) || slices.ContainsFunc(u.per, func(words []string) bool {
		// Elsewhere, min is a minimum, and m and h can be anything.
		return len(words) > 0 && (timeWords[words[0]] != 0 || slices.Contains([]string{"min", "m", "h"}, words[0]))
	})
}

// Better returns 1 if the name implies that higher values are better, -1 if lower ones are, and otherwise 0.
func (u Name) Better() int {
	switch {
	case u.IsTime():
		return -1
	case u.IsRate() && !slices.ContainsFunc(u.amount, costWord.MatchString):
		return 1
	case u.IsRate(), len(u.per) > 0, sizeWord.MatchString(u.lastWord()):
		return -1
	}
	return 0
}

// relativeSuffix ends the unit of a ratio to a base that was measured on the same machine.
const relativeSuffix = "-vs-base"

// Relative returns the unit of such a ratio, in a spelling that no tool takes for a time or a rate: ops_s-vs-base.
func Relative(unit string) string {
	return strings.NewReplacer("/", "_", "-", "_").Replace(unit) + relativeSuffix
}

// IsRelative reports whether a unit comes from Relative.
func IsRelative(unit string) bool { return strings.HasSuffix(unit, relativeSuffix) }

package threshold

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Usage is the help text of the flag.
const Usage = "smallest `change` that counts: 10%, or by unit and benchmark, as in 'allocs/op=0%,Put/*=20%,Get B/op=5%'"

// Rules is a list of thresholds. The zero value has none. A pointer to it is a flag.Value.
type Rules struct {
	// Module is the path of the measured module, if it is known. Directories such as ./store are relative to it.
	Module string

	list []rule
}

// A rule is one threshold.
type rule struct {
	text  string   // as typed
	words []string // of the selector
	share float64
}

// maxWords is the length of a full selector: package, benchmark and unit.
const maxWords = 3

// endOfRule matches a percentage and the comma after it.
var endOfRule = regexp.MustCompile(`%\s*,`)

// Set adds rules, separated by commas.
func (r *Rules) Set(text string) error {
	for more := true; more; {
		part := text
		if at := endOfRule.FindStringIndex(text); at != nil {
			part, text = text[:at[0]+1], text[at[1]:]
		} else {
			more = false
		}
		one, err := parseRule(strings.TrimSpace(part))
		if err != nil {
			return err
		}
		r.list = append(r.list, one)
	}
	return nil
}

// parseRule parses one rule. Names can contain "=", so the last one ends the selector.
func parseRule(text string) (rule, error) {
	i := strings.LastIndexByte(text, '=')
	number, percent := strings.CutSuffix(text[i+1:], "%")
	v, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	words := strings.Fields(strings.ReplaceAll(text[:max(i, 0)], `\,`, ","))
	if !percent || err != nil || !(v >= 0) || math.IsInf(v, 0) || len(words) > maxWords {
		return rule{}, fmt.Errorf("%q: expected a percentage such as 10%%, allocs/op=0%%, Put=20%% or 'Put allocs/op=0%%'", text)
	}
	return rule{text: text, words: words, share: v / 100}, nil
}

// String returns the rules in the form that Set reads.
func (r *Rules) String() string {
	if r == nil {
		return ""
	}
	texts := make([]string, len(r.list))
	for i, one := range r.list {
		texts[i] = one.text
	}
	return strings.Join(texts, ",")
}

// Lookup returns the threshold of the most specific rule for a quantity, as a fraction, and whether there is a rule.
func (r *Rules) Lookup(q Quantity) (share float64, ok bool) {
	var best specificity
	for _, one := range r.list {
		if s, matches := one.match(q, r.Module); matches && (!ok || slices.Compare(s[:], best[:]) >= 0) {
			best, share, ok = s, one.share, true
		}
	}
	return share, ok
}

// A FailOn is the value of --fail-on: the rows that decide the exit status.
type FailOn string

// The values of --fail-on. With FailOnCounters, times and rates only warn. With FailOnCPU the CPU time of turns fails too.
const (
	FailOnAll      FailOn = "all"
	FailOnCPU      FailOn = "cpu"
	FailOnCounters FailOn = "counters"
)

func (f *FailOn) String() string { return string(*f) }

// Set implements flag.Value.
func (f *FailOn) Set(text string) error {
	if *f = FailOn(text); *f != FailOnAll && *f != FailOnCounters {
		return errors.New("expected all or counters")
	}
	return nil
}

package threshold

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// maxListed bounds the names of one kind in an error.
const maxListed = 12

// Check returns an error if a rule applies to none of the quantities, because a misspelled rule would otherwise be
// ignored. The error lists the units and benchmarks that exist.
func (r *Rules) Check(all []Quantity) error {
	var unused []string
	hint := ""
	for _, one := range r.list {
		if len(one.words) == 0 || r.isUsed(one, all) {
			continue
		}
		unused = append(unused, fmt.Sprintf("%q", one.text))
		if name := r.parentName(one, all); name != "" {
			hint = fmt.Sprintf("; %s/* selects the sub-benchmarks of %s", name, name)
		}
	}
	if len(unused) == 0 {
		return nil
	}
	text := fmt.Sprintf("--threshold %s: matches nothing that is compared", strings.Join(unused, ", "))
	if len(all) > 0 {
		text += fmt.Sprintf(": expected a unit (%s), a benchmark (%s), or a benchmark, a space and one of its units",
			listDistinct(all, func(q Quantity) string { return q.Unit }), listDistinct(all, func(q Quantity) string { return q.Benchmark }))
	}
	return errors.New(text + hint)
}

// isUsed reports whether a rule applies to one of the quantities.
func (r *Rules) isUsed(one rule, all []Quantity) bool {
	return slices.ContainsFunc(all, func(q Quantity) bool {
		_, ok := one.match(q, r.Module)
		return ok
	})
}

// parentName returns the word of a rule that would match with "/*" after it, or "".
func (r *Rules) parentName(one rule, all []Quantity) string {
	for i, word := range one.words {
		below := rule{words: slices.Clone(one.words)}
		if below.words[i] += "/*"; r.isUsed(below, all) {
			return word
		}
	}
	return ""
}

// listDistinct lists the first distinct names of the quantities, and the number of the others.
func listDistinct(all []Quantity, name func(Quantity) string) string {
	var first []string
	seen := map[string]bool{}
	for _, q := range all {
		if n := name(q); !seen[n] {
			if seen[n] = true; len(first) < maxListed {
				first = append(first, n)
			}
		}
	}
	if more := len(seen) - len(first); more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(first, ", "), more)
	}
	return strings.Join(first, ", ")
}

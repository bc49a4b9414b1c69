package inverted

import (
	"math"
	"strings"
	"unicode"

	"github.com/phantomdb/phantomdb/query/internal/types/hstore"
	"github.com/phantomdb/phantomdb/query/internal/types/ltree"
	"github.com/phantomdb/phantomdb/query/internal/types/regex"
	"github.com/phantomdb/phantomdb/query/internal/types/trigram"
	"github.com/phantomdb/phantomdb/query/value"
)

// Similar is the operator of the functions that measure a similarity. A condition must give it a lower bound.
const Similar = "%"

// maxLeaves is how many trigrams of a string a search reads.
const maxLeaves = 64

var trigrams = scheme{
	terms: func(_ Column, v value.Value, add func(string)) {
		for _, term := range trigram.Terms(v.Text(), true, true) {
			add(term)
		}
	},
	operators: map[string][2]string{
		"=": {"=", "="}, "like": {"~~", ""}, "ilike": {"~~", ""}, "ascii ilike": {"~~", ""}, "starts_with": {"^@", ""},
		"~": {"~", ""}, "~*": {"~", ""}, "ascii ~": {"~", ""}, "ascii ~*": {"~", ""},
		"pg_trgm.similarity": {Similar, Similar}, "pg_trgm.word_similarity": {"", Similar}, "pg_trgm.strict_word_similarity": {"", Similar},
	},
	query: func(c Column, operator string, operand, option value.Value) *Query {
		leaves := func(terms []string) (list []*Query) {
			for _, term := range terms[:min(len(terms), maxLeaves)] {
				list = append(list, c.having(term))
			}
			return list
		}
		containing := func(part string, begins, ends bool) *Query { return And(leaves(trigram.Terms(part, begins, ends))...) }
		switch operator {
		case "~~":
			return likeQuery(operand.Text(), option, containing)
		case "~":
			return regex.Requirements[*Query]{And: And, Or: Or, Literal: containing}.Of(operand.Text())
		case Similar:
			// Each similarity is at most the share of the operand's trigrams that the row has. It is rounded to a real.
			terms := trigram.Terms(operand.Text(), true, true)
			if option.IsNull() || !(option.Float() > 0) {
				return nil
			}
			shared := max(1, int(math.Ceil(min(option.Float(), 2)*float64(len(terms))*(1-1e-6))))
			return atLeast(shared-max(0, len(terms)-maxLeaves), leaves(terms))
		}
		return containing(operand.Text(), true, operator == "=")
	},
}

// likeQuery intersects the queries for the parts between the wildcards of a pattern.
func likeQuery(pattern string, option value.Value, containing func(part string, begins, ends bool) *Query) *Query {
	escape := `\`
	if !option.IsNull() {
		escape = option.Text()
	}
	if len(escape) > 1 || strings.ContainsFunc(escape, unicode.IsLetter) { // it may be invalid, or have a case
		return nil
	}
	var list []*Query
	var part []rune
	isEscaped := false
	for _, r := range pattern {
		switch {
		case !isEscaped && string(r) == escape:
			isEscaped = true
		case !isEscaped && (r == '%' || r == '_'):
			list = append(list, containing(string(part), list == nil, false))
			part = nil
		default:
			part = append(part, r)
			isEscaped = false
		}
	}
	return And(append(list, containing(string(part), list == nil, !isEscaped))...)
}

// pairs has the keys of an hstore, and each key with its value.
var pairs = scheme{
	terms: func(_ Column, v value.Value, add func(string)) {
		for _, p := range hstore.Map(v.Text()).Pairs() {
			add(termOfKey(p.Key))
			add(termOfPair(p))
		}
	},
	operators: map[string][2]string{"hstore.hs_contains": {"@>", ""}, "hstore.exist": {"?&", ""}, "hstore.exists_all": {"?&", ""}, "hstore.exists_any": {"?|", ""}},
	query: func(c Column, operator string, operand, _ value.Value) *Query {
		switch operator {
		case "?|":
			return Or(eachElement(operand, c.havingKey)...)
		case "?&":
			return And(eachElement(operand, c.havingKey)...)
		}
		var list []*Query
		for _, p := range hstore.Map(operand.Text()).Pairs() {
			list = append(list, c.having(termOfPair(p)))
		}
		return And(list...)
	},
}

func termOfPair(p hstore.Pair) string { return "v" + p.Key + "\x00" + p.Value }

// The first bytes of the terms of an ltree. Paths are cut at maxLevels.
const (
	wholePath, ancestor, label = "p", "a", "l"
	maxLevels                  = 64
)

// labels has an ltree or each one of an array, its ancestors including itself, and its labels.
var labels = scheme{
	terms: func(_ Column, v value.Value, add func(string)) {
		paths := []value.Value{v}
		if v.Kind() == value.Array {
			paths = v.Elements()
		}
		for _, p := range paths {
			path := ltree.Path(p.Text())
			add(wholePath + string(path.Head(maxLevels)))
			for n := range min(path.Len(), maxLevels) {
				add(ancestor + string(path.Head(n+1)))
			}
			for name := range strings.SplitSeq(path.String(), ".") {
				add(label + name)
			}
		}
	},
	operators: map[string][2]string{
		"=": {"=", "="}, "ltree.ltree_isparent": {"@>", "<@"}, "ltree._ltree_isparent": {"@>", ""}, "ltree._ltree_risparent": {"<@", ""},
		"ltree.ltq_regex": {"~", ""}, "ltree._ltq_regex": {"~", ""}, "ltree.lt_q_regex": {"~", ""}, "ltree._lt_q_regex": {"~", ""},
		"ltree.ltxtq_exec": {"@", ""}, "ltree._ltxtq_exec": {"@", ""},
	},
	query: func(c Column, operator string, operand, _ value.Value) *Query {
		required := ltree.Requirements[*Query]{And: And, Or: Or, Ancestor: c.havingAncestor, Label: c.havingLabel}
		havingPath := func(v value.Value) *Query { return c.having(wholePath + string(ltree.Path(v.Text()).Head(maxLevels))) }
		switch operator {
		case "=":
			return And(eachElement(operand, havingPath)...)
		case "<@":
			return c.havingAncestor(ltree.Path(operand.Text()))
		case "~":
			return Or(eachElement(operand, func(v value.Value) *Query { return required.OfPattern(v.Text()) })...)
		case "@":
			return required.OfSearch(operand.Text())
		}
		var list []*Query
		path := ltree.Path(operand.Text())
		for n := range min(path.Len(), maxLevels) + 1 {
			list = append(list, c.having(wholePath+string(path.Head(n))))
		}
		return Or(list...)
	},
}

func (c Column) havingAncestor(p ltree.Path) *Query {
	if p == "" {
		return nil
	}
	return c.having(ancestor + string(p.Head(maxLevels)))
}

func (c Column) havingLabel(name string, isPrefix bool) *Query {
	if isPrefix {
		return c.havingPrefix(label + name)
	}
	return c.having(label + name)
}

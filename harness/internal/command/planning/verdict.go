package planning

import (
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
)

// A conclusion answers a question to plan. A greater one is worse.
type conclusion int

const (
	unasked conclusion = iota // there is no limit, load or target
	notReached
	verified
	notJudged
	possiblyReached
	reached // by the forecast
	exceeded
	refuted
)

func (v conclusion) String() string {
	return [...]string{"none", "not reached", "verified", "not judged", "possibly reached", "reached", "exceeded", "refuted"}[v]
}

// MarshalText implements encoding.TextMarshaler.
func (v conclusion) MarshalText() ([]byte, error) { return []byte(v.String()), nil }

// status returns the exit status.
func (v conclusion) status() int {
	switch {
	case v >= reached:
		return cli.StatusMiss
	case v >= notJudged:
		return cli.StatusMissing
	}
	return cli.StatusOK
}

// A clause is a verdict with its cause, as a part of a sentence.
type clause struct {
	conclusion conclusion
	text       string
}

// A headline is the first line of the text, the heading of the page, the start of the JSON and, by its verdict, the exit status.
type headline struct {
	Verdict  conclusion `json:"verdict"`
	Sentence string     `json:"sentence"`
}

// newHeadline joins some clauses. The worst comes first, and gives the verdict.
func newHeadline(clauses ...clause) headline {
	clauses = slices.SortedStableFunc(slices.Values(clauses), func(a, b clause) int { return int(b.conclusion - a.conclusion) })
	var texts []string
	for _, c := range clauses {
		texts = append(texts, c.text)
	}
	text := strings.Join(texts, "; ")
	return headline{clauses[0].conclusion, strings.ToUpper(text[:1]) + text[1:] + "."}
}

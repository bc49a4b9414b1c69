package mutate

import (
	"flag"
	"math/rand/v2"
	"slices"
	"strings"
)

// mutants is the number of inputs that Corpus derives.
const mutants = 400

// Corpus returns some inputs and mutants of them. The seed is fixed, so each run has the same ones. With -fuzz it returns only the
// inputs: the fuzzer has its own mutants, and would first spend its time on measuring the coverage of these.
func Corpus(inputs ...string) []string {
	if fuzz := flag.Lookup("test.fuzz"); fuzz != nil && fuzz.Value.String() != "" {
		return inputs
	}
	rng, all := rand.New(rand.NewPCG(1, 0)), slices.Clone(inputs)
	for range mutants {
		s := inputs[rng.IntN(len(inputs))]
		for range 1 + rng.IntN(3) {
			s = mutant(rng, s, inputs[rng.IntN(len(inputs))])
		}
		all = append(all, s)
	}
	return all
}

// mutant returns s with a short part removed, repeated, replaced by a part of other or by a byte, or without its end.
func mutant(rng *rand.Rand, s, other string) string {
	cut := func(s string) (before, part, after string) {
		from := rng.IntN(len(s) + 1)
		to := min(from+1+rng.IntN(6), len(s))
		return s[:from], s[from:to], s[to:]
	}
	before, part, after := cut(s)
	switch rng.IntN(5) {
	case 0:
		part = ""
	case 1:
		part = strings.Repeat(part, 2<<rng.IntN(6))
	case 2:
		_, part, _ = cut(other)
	case 3:
		part = string([]byte{byte(rng.IntN(128))})
	default:
		after = ""
	}
	return before + part + after
}

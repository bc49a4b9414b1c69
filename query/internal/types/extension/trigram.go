package extension

import (
	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/internal/types/trigram"
	"github.com/phantomdb/phantomdb/query/value"
)

var trigramMembers = []Member{
	{Signature: "show_trgm(text) text[]", Call: func(a args) (value.Value, error) { return arrayOf(trigram.Show(a[0].Text()), value.NewText) }},
	{Signature: "show_limit() float4", Volatility: "stable", SQL: "current_setting('pg_trgm.similarity_threshold')::float4"},
	{Signature: "set_limit(float4) float4", Volatility: "volatile", SQL: "set_config('pg_trgm.similarity_threshold', $1::text, false)::float4"},
	{Signature: "similarity(text, text) float4", Call: func(a args) (value.Value, error) {
		return value.NewFloatOf(value.Float4, float64(trigram.Similarity(a[0].Text(), a[1].Text()))), nil
	}},
	wordSimilarity("word_similarity", false),
	wordSimilarity("strict_word_similarity", true),
	threshold("similarity", "_op", "%", "($1, $2)"),
	threshold("word_similarity", "_op", "<%", "($1, $2)"),
	threshold("word_similarity", "_commutator_op", "%>", "($2, $1)"),
	threshold("strict_word_similarity", "_op", "<<%", "($1, $2)"),
	threshold("strict_word_similarity", "_commutator_op", "%>>", "($2, $1)"),
	distance("similarity", "_dist", "<->", "($1, $2)"),
	distance("word_similarity", "_dist_op", "<<->", "($1, $2)"),
	distance("word_similarity", "_dist_commutator_op", "<->>", "($2, $1)"),
	distance("strict_word_similarity", "_dist_op", "<<<->", "($1, $2)"),
	distance("strict_word_similarity", "_dist_commutator_op", "<->>>", "($2, $1)"),
}

func wordSimilarity(name string, strict bool) Member {
	return Member{Signature: name + "(text, text) float4", SlowCall: func(p *interrupt.Poller, a args) (value.Value, error) {
		return value.NewFloatOf(value.Float4, float64(trigram.WordSimilarity(p, a[0].Text(), a[1].Text(), strict))), nil
	}}
}

// threshold returns an operator that compares a similarity with its setting. The planner gives fragments that as a parameter.
func threshold(measure, suffix, symbol, operands string) Member {
	return Member{
		Signature: measure + suffix + "(text, text) bool", Operators: symbol, Volatility: "stable",
		SQL: "pg_trgm." + measure + operands + " >= current_setting('pg_trgm." + measure + "_threshold')::float8",
	}
}

func distance(measure, suffix, symbol, operands string) Member {
	return Member{Signature: measure + suffix + "(text, text) float4", Operators: symbol, SQL: "1::float4 - pg_trgm." + measure + operands}
}

package function

import (
	"cmp"
	"context"
	"strings"
	"unicode/utf8"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/internal/types/regex"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// matchRegexp returns the operator ~, ~*, !~ or !~*. letters are the flags of the regular expression.
func matchRegexp(letters string, not bool) func(context.Context, args) (value.Value, error) {
	return func(ctx context.Context, a args) (value.Value, error) {
		re, err := compileRegexp(ctx, a[1].Text(), letters)
		if err != nil {
			return value.Value{}, err
		}
		p := interrupt.NewPoller(ctx)
		found, err := re.Match(&p, a[0].Text())
		return value.NewBool(found != not), err
	}
}

// A search is a regular expression with the text to search, and the offset to begin at.
type search struct {
	text string
	from int // offset in bytes
	re   *regex.Regex
	all  bool // flag g
}

// newSearch compiles a pattern with flags, to search s from the character start, counted from 1.
func newSearch(ctx context.Context, s, pattern string, start int64, flags string) (*search, error) {
	if start < 1 {
		return nil, errParameter("start", start)
	}
	letters := strings.ReplaceAll(flags, "g", "")
	re, err := compileRegexp(ctx, pattern, letters)
	if err != nil {
		return nil, err
	}
	from := len(runeSlice(s, 0, start-1))
	if from == len(s) && start-1 > int64(utf8.RuneCountInString(s)) {
		from++ // beyond the end not even an empty pattern matches
	}
	return &search{s, from, re, letters != flags}, nil
}

func errParameter(name string, n int64) error {
	return sqlstate.New(sqlstate.InvalidParameterValue, "invalid value for parameter %q: %d", name, n)
}

// each calls visit with the matches until it returns false. A match has the start and end offsets of its groups in s.text, and
// is valid until the next.
func (s *search) each(ctx context.Context, visit func(m []int) bool) error {
	if s.from > len(s.text) {
		return nil
	}
	p := interrupt.NewPoller(ctx)
	return s.re.Each(&p, s.text, s.from, visit)
}

// nth returns the n-th match, from 1, and nil if there are fewer.
func (s *search) nth(ctx context.Context, n int64) (match []int, err error) {
	err = s.each(ctx, func(m []int) bool {
		if n--; n == 0 {
			match = m
		}
		return n > 0
	})
	return match, err
}

// group returns a group of a match, where 0 is the entire match. It is null if the group took no part.
func (s *search) group(m []int, i int64) value.Value {
	if m == nil || 2*i+1 >= int64(len(m)) || m[2*i] < 0 {
		return value.Value{}
	}
	return value.NewText(s.text[m[2*i]:m[2*i+1]])
}

// subexpression returns the group for the argument subexpr. The first of a pattern without groups is the match.
func (s *search) subexpression(n int64) int64 {
	if n == 1 && s.re.Groups == 0 {
		return 0
	}
	return n
}

// optionalInt returns argument i as an integer, or standard if there is no such argument.
func optionalInt(a args, i int, standard int64) int64 {
	if i < len(a) {
		return a[i].Int()
	}
	return standard
}

// checkAtLeast returns an error if there is an argument i, called name, that is less than least.
func checkAtLeast(a args, i int, name string, least int64) error {
	if n := optionalInt(a, i, least); n < least {
		return errParameter(name, n)
	}
	return nil
}

// optionalText returns argument i as a text, empty if there is no such argument.
func optionalText(a args, i int) string {
	if i < len(a) {
		return a[i].Text()
	}
	return ""
}

// rejectGlobalFlag returns an error if flags have a g. name is the function, and instead the one to suggest, if any.
func rejectGlobalFlag(name, flags, instead string) error {
	if !strings.Contains(flags, "g") {
		return nil
	}
	hint := ""
	if instead != "" {
		hint = "Use the " + instead + " function instead."
	}
	return sqlstate.New(sqlstate.InvalidParameterValue, "%s() does not support the \"global\" option", name).With("", hint)
}

// searchOf compiles the search of the SQL function name, whose first arguments are a text and a pattern. start and
// flags are the indexes of optional arguments in a. The flag g is an error, whose hint names the function in instead,
// if any.
func searchOf(ctx context.Context, name, instead string, a args, start, flags int) (*search, error) {
	letters := optionalText(a, flags)
	if err := rejectGlobalFlag(name, letters, instead); err != nil {
		return nil, err
	}
	return newSearch(ctx, a[0].Text(), a[1].Text(), optionalInt(a, start, 1), letters)
}

// regexpLike implements regexp_like: whether the pattern a[1] matches in a[0], with the optional flags a[2] other than g.
func regexpLike(ctx context.Context, a args) (value.Value, error) {
	if err := rejectGlobalFlag("regexp_like", optionalText(a, 2), ""); err != nil {
		return value.Value{}, err
	}
	return matchRegexp(optionalText(a, 2), false)(ctx, a)
}

// regexpCount implements regexp_count: the number of matches of a[1] in a[0], with an optional start position and flags.
func regexpCount(ctx context.Context, a args) (value.Value, error) {
	s, err := searchOf(ctx, "regexp_count", "", a, 2, 3)
	if err != nil {
		return value.Value{}, err
	}
	count := int64(0)
	err = s.each(ctx, func([]int) bool {
		count++
		return true
	})
	return value.NewInt(int4, count), err
}

// regexpSubstring implements regexp_substr(text, pattern [, start [, n [, flags [, group]]]]): match n or a group of it, or
// null.
func regexpSubstring(ctx context.Context, a args) (value.Value, error) {
	if err := cmp.Or(checkAtLeast(a, 3, "n", 1), checkAtLeast(a, 5, "subexpr", 0)); err != nil {
		return value.Value{}, err
	}
	s, err := searchOf(ctx, "regexp_substr", "", a, 2, 4)
	if err != nil {
		return value.Value{}, err
	}
	m, err := s.nth(ctx, optionalInt(a, 3, 1))
	return s.group(m, s.subexpression(optionalInt(a, 5, 0))), err
}

// regexpPosition implements regexp_instr(text, pattern [, start [, n [, end [, flags [, group]]]]]): the position from 1 at
// which match n or a group of it begins, or with end the position after it. It is 0 without a match.
func regexpPosition(ctx context.Context, a args) (value.Value, error) {
	end, group := optionalInt(a, 4, 0), optionalInt(a, 6, 0)
	if end != 0 && end != 1 {
		return value.Value{}, errParameter("endoption", end)
	}
	if err := cmp.Or(checkAtLeast(a, 3, "n", 1), checkAtLeast(a, 6, "subexpr", 0)); err != nil {
		return value.Value{}, err
	}
	s, err := searchOf(ctx, "regexp_instr", "", a, 2, 5)
	if err != nil {
		return value.Value{}, err
	}
	m, err := s.nth(ctx, optionalInt(a, 3, 1))
	if group = s.subexpression(group); err != nil || s.group(m, group).IsNull() {
		return value.NewInt(int4, 0), err
	}
	return value.NewInt(int4, int64(utf8.RuneCountInString(s.text[:m[2*group+end]])+1)), nil
}

// substringRegexp implements substring(text from pattern): the first group if there is one, otherwise the match.
func substringRegexp(ctx context.Context, a args) (value.Value, error) {
	s, err := newSearch(ctx, a[0].Text(), a[1].Text(), 1, "")
	if err != nil {
		return value.Value{}, err
	}
	m, err := s.nth(ctx, 1)
	return s.group(m, s.subexpression(1)), err
}

// regexpReplace implements regexp_replace(text, pattern, replacement [, flags]).
func regexpReplace(ctx context.Context, a args) (value.Value, error) {
	s, err := newSearch(ctx, a[0].Text(), a[1].Text(), 1, optionalText(a, 3))
	if err != nil {
		return value.Value{}, err
	}
	if s.all {
		return s.replace(ctx, 0, a[2].Text())
	}
	return s.replace(ctx, 1, a[2].Text())
}

// regexpReplaceFrom implements regexp_replace(text, pattern, replacement, start [, n [, flags]]). n is 0 for all matches.
func regexpReplaceFrom(ctx context.Context, a args) (value.Value, error) {
	if err := checkAtLeast(a, 4, "n", 0); err != nil {
		return value.Value{}, err
	}
	s, err := newSearch(ctx, a[0].Text(), a[1].Text(), a[3].Int(), optionalText(a, 5))
	if err != nil {
		return value.Value{}, err
	}
	if len(a) == 4 {
		return s.replace(ctx, 1, a[2].Text())
	}
	return s.replace(ctx, a[4].Int(), a[2].Text())
}

// replace returns the text with its n-th match replaced by with, or all matches if n is 0.
func (s *search) replace(ctx context.Context, n int64, with string) (value.Value, error) {
	var b strings.Builder
	at, seen := 0, int64(0)
	p := interrupt.NewPoller(ctx)
	err := s.each(ctx, func(m []int) bool {
		if seen++; seen < n {
			return true
		}
		b.WriteString(s.text[at:m[0]])
		at = m[1]
		p.Spend(len(with))
		s.expand(&b, m, with)
		return n == 0 && b.Len() <= MaxTextBytes
	})
	switch {
	case err != nil:
		return value.Value{}, err
	case b.Len() > MaxTextBytes:
		return value.Value{}, errTooLong()
	case b.Len() == 0:
		return value.NewText(s.text[at:]), nil
	}
	b.WriteString(s.text[at:])
	return value.NewText(b.String()), nil
}

// expand writes the replacement of a match, in which \1 to \9 are groups and \& is the match. It stops beyond MaxTextBytes.
func (s *search) expand(b *strings.Builder, m []int, with string) {
	for i := 0; i < len(with) && b.Len() <= MaxTextBytes; i++ {
		if with[i] != '\\' || i+1 == len(with) {
			b.WriteByte(with[i])
			continue
		}
		i++
		switch c := with[i]; {
		case c == '&':
			b.WriteString(s.text[m[0]:m[1]])
		case c >= '1' && c <= '9':
			b.WriteString(s.group(m, int64(c-'0')).Text())
		case c == '\\':
			b.WriteByte(c)
		default:
			b.WriteString(with[i-1 : i+1])
		}
	}
}

// split returns an array of the parts of the text between matches. It ignores an empty match at the beginning, at the end or right
// after another match.
func (s *search) split(ctx context.Context) (value.Value, error) {
	var parts value.ArrayBuilder
	var tooLong error
	at := 0
	err := s.each(ctx, func(m []int) bool {
		if m[0] < m[1] || m[0] != at && m[0] != len(s.text) {
			tooLong, at = parts.Add(value.NewText(s.text[at:m[0]])), m[1]
		}
		return tooLong == nil
	})
	if err = cmp.Or(err, tooLong, parts.Add(value.NewText(s.text[at:]))); err != nil {
		return value.Value{}, err
	}
	return parts.Array(), nil
}

// capture returns an array of the groups of a match, or the match if there are none.
func (s *search) capture(m []int) (value.Value, error) {
	var list value.ArrayBuilder
	for i := min(s.re.Groups, 1); i <= s.re.Groups; i++ {
		if err := list.Add(s.group(m, int64(i))); err != nil {
			return value.Value{}, err
		}
	}
	return list.Array(), nil
}

// RegexpMatches names the internal function that returns the groups of each match of a regular expression, as the text of an
// array. The spaces keep SQL from calling it by name.
const RegexpMatches = "matches of regexp"

// regexpMatch implements regexp_match: the groups of the first match as an array, null without a match.
func regexpMatch(ctx context.Context, a args) (value.Value, error) {
	s, err := searchOf(ctx, "regexp_match", "regexp_matches", a, len(a), 2)
	if err != nil {
		return value.Value{}, err
	}
	m, err := s.nth(ctx, 1)
	if m == nil {
		return value.Value{}, err
	}
	return s.capture(m)
}

// allRegexpMatches implements RegexpMatches: all matches with the flag g, otherwise the first.
func allRegexpMatches(ctx context.Context, a args) (value.Value, error) {
	s, err := newSearch(ctx, a[0].Text(), a[1].Text(), 1, optionalText(a, 2))
	if err != nil {
		return value.Value{}, err
	}
	var list value.ArrayBuilder
	var tooLong error
	err = s.each(ctx, func(m []int) bool {
		var groups value.Value
		if groups, tooLong = s.capture(m); tooLong == nil {
			tooLong = list.Add(value.NewText(groups.String()))
		}
		return s.all && tooLong == nil
	})
	return list.Array(), cmp.Or(err, tooLong)
}

// splitByRegexp implements regexp_split_to_array.
func splitByRegexp(ctx context.Context, a args) (value.Value, error) {
	s, err := searchOf(ctx, "regexp_split_to_array", "", a, len(a), 2)
	if err != nil {
		return value.Value{}, err
	}
	return s.split(ctx)
}

var regexpFunctions = []Scalar{
	{Name: "regexp_match", Args: kind{text, text}, Result: value.Array, slowCall: regexpMatch},
	{Name: "regexp_match", Args: kind{text, text, text}, Result: value.Array, slowCall: regexpMatch},
	{Name: RegexpMatches, Args: kind{text, text}, Result: value.Array, slowCall: allRegexpMatches},
	{Name: RegexpMatches, Args: kind{text, text, text}, Result: value.Array, slowCall: allRegexpMatches},
	{Name: "regexp_split_to_array", Args: kind{text, text}, Result: value.Array, slowCall: splitByRegexp},
	{Name: "regexp_split_to_array", Args: kind{text, text, text}, Result: value.Array, slowCall: splitByRegexp},
	{Name: "~", Args: kind{text, text}, Result: value.Bool, slowCall: matchRegexp("", false)},
	{Name: "~*", Args: kind{text, text}, Result: value.Bool, slowCall: matchRegexp("i", false)},
	{Name: "!~", Args: kind{text, text}, Result: value.Bool, slowCall: matchRegexp("", true)},
	{Name: "!~*", Args: kind{text, text}, Result: value.Bool, slowCall: matchRegexp("i", true)},
	{Name: "regexp_like", Args: kind{text, text}, Result: value.Bool, slowCall: regexpLike},
	{Name: "regexp_like", Args: kind{text, text, text}, Result: value.Bool, slowCall: regexpLike},
	{Name: "regexp_count", Args: kind{text, text}, Result: int4, slowCall: regexpCount},
	{Name: "regexp_count", Args: kind{text, text, int4}, Result: int4, slowCall: regexpCount},
	{Name: "regexp_count", Args: kind{text, text, int4, text}, Result: int4, slowCall: regexpCount},
	{Name: "regexp_substr", Args: kind{text, text}, Result: text, slowCall: regexpSubstring},
	{Name: "regexp_substr", Args: kind{text, text, int4}, Result: text, slowCall: regexpSubstring},
	{Name: "regexp_substr", Args: kind{text, text, int4, int4}, Result: text, slowCall: regexpSubstring},
	{Name: "regexp_substr", Args: kind{text, text, int4, int4, text}, Result: text, slowCall: regexpSubstring},
	{Name: "regexp_substr", Args: kind{text, text, int4, int4, text, int4}, Result: text, slowCall: regexpSubstring},
	{Name: "regexp_instr", Args: kind{text, text}, Result: int4, slowCall: regexpPosition},
	{Name: "regexp_instr", Args: kind{text, text, int4}, Result: int4, slowCall: regexpPosition},
	{Name: "regexp_instr", Args: kind{text, text, int4, int4}, Result: int4, slowCall: regexpPosition},
	{Name: "regexp_instr", Args: kind{text, text, int4, int4, int4}, Result: int4, slowCall: regexpPosition},
	{Name: "regexp_instr", Args: kind{text, text, int4, int4, int4, text}, Result: int4, slowCall: regexpPosition},
	{Name: "regexp_instr", Args: kind{text, text, int4, int4, int4, text, int4}, Result: int4, slowCall: regexpPosition},
	{Name: "regexp_replace", Args: kind{text, text, text}, Result: text, slowCall: regexpReplace},
	{Name: "regexp_replace", Args: kind{text, text, text, text}, Result: text, slowCall: regexpReplace},
	{Name: "regexp_replace", Args: kind{text, text, text, int4}, Result: text, slowCall: regexpReplaceFrom},
	{Name: "regexp_replace", Args: kind{text, text, text, int4, int4}, Result: text, slowCall: regexpReplaceFrom},
	{Name: "regexp_replace", Args: kind{text, text, text, int4, int4, text}, Result: text, slowCall: regexpReplaceFrom},
}

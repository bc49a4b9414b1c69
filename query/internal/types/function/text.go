package function

import (
	"encoding/binary"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// MaxTextBytes is the maximum size of a text or an array that a function or an aggregate returns.
const MaxTextBytes = 64 << 20

func errTooLong() error {
	return sqlstate.New(sqlstate.ProgramLimit, "requested length too large").
		With(fmt.Sprintf("A string can be at most %d bytes long.", MaxTextBytes), "")
}

// textFunction converts a function on strings to one on values.
func textFunction(f func(s string) string) func(args) (value.Value, error) {
	return func(a args) (value.Value, error) { return value.NewText(f(a[0].Text())), nil }
}

// textToInt converts a function from strings to integers to one on values.
func textToInt(f func(s string) int) func(args) (value.Value, error) {
	return func(a args) (value.Value, error) { return value.NewInt(value.Int4, int64(f(a[0].Text()))), nil }
}

// runeSlice returns the characters from index from to before index to, counted from 0. It ignores indexes
// outside the text.
func runeSlice(s string, from, to int64) string {
	from, to = max(from, 0), min(to, int64(len(s)))
	if from >= to {
		return ""
	}
	start, end, n := len(s), len(s), int64(0)
	for i := range s {
		if n == from {
			start = i
		}
		if n == to {
			end = i
			break
		}
		n++
	}
	return s[min(start, end):end]
}

// substring returns a[2] characters of a[0], or all, from position a[1] on, which counts from 1.
func substring(a args) (value.Value, error) {
	from, to := a[1].Int()-1, int64(1)<<40
	if len(a) > 2 {
		if a[2].Int() < 0 {
			return value.Value{}, sqlstate.New(sqlstate.SubstringError, "negative substring length not allowed")
		}
		to = from + a[2].Int()
	}
	return value.NewText(runeSlice(a[0].Text(), from, to)), nil
}

// leftOrRight implements left and right. A negative number removes characters from the other side.
func leftOrRight(right bool) func(args) (value.Value, error) {
	return func(a args) (value.Value, error) {
		s, n := a[0].Text(), a[1].Int()
		all := int64(utf8.RuneCountInString(s))
		if n < 0 {
			n = max(all+n, 0)
		}
		if right {
			return value.NewText(runeSlice(s, all-n, all)), nil
		}
		return value.NewText(runeSlice(s, 0, n)), nil
	}
}

// maxSearchedSet is the size in bytes up to which a linear search of a set is as fast as a map.
const maxSearchedSet = 256

// trimFunction converts a function like strings.Trim to one on values. The set of characters defaults to a blank.
// byTest is the same function for a test. It serves long sets, which f would search once for each character.
func trimFunction(f func(s, set string) string, byTest func(string, func(rune) bool) string) func(args) (value.Value, error) {
	return func(a args) (value.Value, error) {
		set := " "
		if len(a) > 1 {
			set = a[1].Text()
		}
		if len(set) <= maxSearchedSet {
			return value.NewText(f(a[0].Text(), set)), nil
		}
		has := map[rune]bool{}
		for _, r := range set {
			has[r] = true
		}
		return value.NewText(byTest(a[0].Text(), func(r rune) bool { return has[r] })), nil
	}
}

// padFunction returns lpad, or rpad if left is false.
func padFunction(left bool) func(args) (value.Value, error) {
	return func(a args) (value.Value, error) {
		s, fill := a[0].Text(), " "
		if len(a) > 2 {
			fill = a[2].Text()
		}
		want := max(a[1].Int(), 0)
		if fill == "" {
			want = min(want, int64(len(s)))
		}
		if want > MaxTextBytes {
			return value.Value{}, errTooLong()
		}
		more := want - int64(countRunes(s))
		if more == 0 {
			return value.NewText(s), nil
		}
		if more < 0 || fill == "" {
			return value.NewText(runeSlice(s, 0, want)), nil
		}
		n := int64(countRunes(fill))
		pad := strings.Repeat(fill, int(more/n)) + runeSlice(fill, 0, more%n)
		if left {
			return value.NewText(pad + s), nil
		}
		return value.NewText(s + pad), nil
	}
}

// repeat returns the text a[0] repeated a[1] times. It fails beyond MaxTextBytes.
func repeat(a args) (value.Value, error) {
	s, n := a[0].Text(), max(a[1].Int(), 0)
	if n*int64(len(s)) > MaxTextBytes {
		return value.Value{}, errTooLong()
	}
	return value.NewText(strings.Repeat(s, int(n))), nil
}

// position returns the index of the first character of part in s, from 1; 0 if it does not occur.
func position(s, part string) int {
	i := strings.Index(s, part)
	if i < 0 {
		return 0
	}
	return utf8.RuneCountInString(s[:i]) + 1
}

// splitPart implements split_part: field a[2] of a[0], split at a[1], or "" if there is none. Fields count from 1, and
// negative ones from the end.
func splitPart(a args) (value.Value, error) {
	s, separator, n := a[0].Text(), a[1].Text(), a[2].Int()
	switch {
	case n == 0:
		return value.Value{}, sqlstate.New(sqlstate.InvalidParameterValue, "field position must not be zero")
	case separator == "" && (n == 1 || n == -1):
		return a[0], nil
	case separator == "":
		return value.NewText(""), nil
	case n < 0:
		n += int64(strings.Count(s, separator)) + 2
	}
	for part := range strings.SplitSeq(s, separator) {
		if n--; n == 0 {
			return value.NewText(part), nil
		}
	}
	return value.NewText(""), nil
}

// reverse returns the characters of s in reverse order.
func reverse(s string) string {
	b := make([]byte, 0, len(s))
	for len(s) > 0 {
		_, n := utf8.DecodeLastRuneInString(s)
		b = append(b, s[len(s)-n:]...)
		s = s[:len(s)-n]
	}
	return string(b)
}

// concat implements concat. It skips nulls.
func concat(a args) (value.Value, error) {
	var b []byte
	for _, v := range a {
		if b = v.Append(b); len(b) > MaxTextBytes {
			return value.Value{}, errTooLong()
		}
	}
	return value.NewText(string(b)), nil
}

func concatTexts(a args) (value.Value, error) {
	if len(a[0].Text())+len(a[1].Text()) > MaxTextBytes {
		return value.Value{}, errTooLong()
	}
	return value.NewText(a[0].Text() + a[1].Text()), nil
}

func concatBytes(a args) (value.Value, error) {
	v, err := concatTexts(a)
	return value.NewBytes(v.Text()), err
}

// replaceText implements replace: a[0] with each occurrence of a[1] replaced by a[2].
func replaceText(a args) (value.Value, error) {
	s, from, to := a[0].Text(), a[1].Text(), a[2].Text()
	if from == "" {
		return a[0], nil
	}
	if len(s)+strings.Count(s, from)*len(to) > MaxTextBytes {
		return value.Value{}, errTooLong()
	}
	return value.NewText(strings.ReplaceAll(s, from, to)), nil
}

const text, int4 = value.Text, value.Int4

var textFunctions = []Scalar{
	{Name: "length", Args: kind{text}, Result: int4, call: textToInt(utf8.RuneCountInString)},
	{Name: "octet_length", Args: kind{text}, Result: int4, call: textToInt(func(s string) int { return len(s) })},
	{Name: "octet_length", Args: kind{value.Bytea}, Result: int4, call: textToInt(func(s string) int { return len(s) })},
	{Name: "text with blanks", Args: kind{value.Char}, Result: text, call: textFunction(func(s string) string { return s })},
	{Name: "lower", Args: kind{text}, Result: text, call: textFunction(caseFunction('A', strings.ToLower))},
	{Name: "upper", Args: kind{text}, Result: text, call: textFunction(caseFunction('a', strings.ToUpper))},
	{Name: "reverse", Args: kind{text}, Result: text, call: textFunction(reverse)},
	{Name: "substring", Args: kind{text, int4}, Result: text, call: substring},
	{Name: "substring", Args: kind{text, int4, int4}, Result: text, call: substring},
	{Name: "substring", Args: kind{text, text}, Result: text, slowCall: substringRegexp},
	{Name: "substring", Args: kind{text, text, text}, Result: text, slowCall: substringSimilar},
	{Name: "left", Args: kind{text, int4}, Result: text, call: leftOrRight(false)},
	{Name: "right", Args: kind{text, int4}, Result: text, call: leftOrRight(true)},
	{Name: "btrim", Args: kind{text}, Result: text, call: trimFunction(strings.Trim, strings.TrimFunc)},
	{Name: "btrim", Args: kind{text, text}, Result: text, call: trimFunction(strings.Trim, strings.TrimFunc)},
	{Name: "ltrim", Args: kind{text}, Result: text, call: trimFunction(strings.TrimLeft, strings.TrimLeftFunc)},
	{Name: "ltrim", Args: kind{text, text}, Result: text, call: trimFunction(strings.TrimLeft, strings.TrimLeftFunc)},
	{Name: "rtrim", Args: kind{text}, Result: text, call: trimFunction(strings.TrimRight, strings.TrimRightFunc)},
	{Name: "rtrim", Args: kind{text, text}, Result: text, call: trimFunction(strings.TrimRight, strings.TrimRightFunc)},
	{Name: "lpad", Args: kind{text, int4}, Result: text, call: padFunction(true)},
	{Name: "lpad", Args: kind{text, int4, text}, Result: text, call: padFunction(true)},
	{Name: "rpad", Args: kind{text, int4}, Result: text, call: padFunction(false)},
	{Name: "rpad", Args: kind{text, int4, text}, Result: text, call: padFunction(false)},
	{Name: "repeat", Args: kind{text, int4}, Result: text, call: repeat},
	{Name: "replace", Args: kind{text, text, text}, Result: text, call: replaceText},
	{Name: "split_part", Args: kind{text, text, int4}, Result: text, call: splitPart},
	{Name: "position", Args: kind{text, text}, Result: int4, call: func(a args) (value.Value, error) {
		return value.NewInt(int4, int64(position(a[0].Text(), a[1].Text()))), nil
	}},
	{Name: "strpos", Args: kind{text, text}, Result: int4, call: func(a args) (value.Value, error) {
		return value.NewInt(int4, int64(position(a[0].Text(), a[1].Text()))), nil
	}},
	{Name: "starts_with", Args: kind{text, text}, Result: value.Bool, call: func(a args) (value.Value, error) {
		return value.NewBool(strings.HasPrefix(a[0].Text(), a[1].Text())), nil
	}},
	{Name: "num_nulls", Args: kind{value.Null}, More: true, Result: int4, Nulls: true, call: func(a args) (value.Value, error) { return countNulls(a, true) }},
	{Name: "num_nonnulls", Args: kind{value.Null}, More: true, Result: int4, Nulls: true, call: func(a args) (value.Value, error) { return countNulls(a, false) }},
	{Name: "concat", Args: kind{value.Null}, More: true, Result: text, Nulls: true, call: concat},
	{Name: "||", Args: kind{text, text}, Result: text, call: concatTexts},
	{Name: "||", Args: kind{value.Bytea, value.Bytea}, Result: value.Bytea, call: concatBytes},
	{Name: "like", Args: kind{text, text}, Result: value.Bool, slowCall: like(false)},
	{Name: "ilike", Args: kind{text, text}, Result: value.Bool, slowCall: like(true)},
	{Name: "like", Args: kind{text, text, text}, Result: value.Bool, slowCall: like(false)},
	{Name: "ilike", Args: kind{text, text, text}, Result: value.Bool, slowCall: like(true)},
	{Name: "similar_to_escape", Args: kind{text}, Result: text, call: func(a args) (value.Value, error) { return similarPattern(a[0].Text(), `\`) }},
	{Name: "similar_to_escape", Args: kind{text, text}, Result: text, call: func(a args) (value.Value, error) { return similarPattern(a[0].Text(), a[1].Text()) }},
	{Name: "like_escape", Args: kind{text, text}, Result: text, call: func(a args) (value.Value, error) { return a[0], nil }}, // never called: the binder replaces it
	{Name: "like", Args: kind{value.Bytea, value.Bytea}, Result: value.Bool, slowCall: likeBytes},
	{Name: "like", Args: kind{value.Bytea, value.Bytea, value.Bytea}, Result: value.Bool, slowCall: likeBytes},
	{Name: "like_escape", Args: kind{value.Bytea, value.Bytea}, Result: value.Bytea, call: func(a args) (value.Value, error) { return a[0], nil }}, // likewise
}

// countNulls returns how many arguments are null, or if null is false how many are not.
func countNulls(a args, null bool) (value.Value, error) {
	n := int64(0)
	for _, v := range a {
		if v.IsNull() == null {
			n++
		}
	}
	return value.NewInt(int4, n), nil
}

// maxFormatBytes bounds a format of to_char and its relatives, which take microseconds for each byte. It has room for all digits of
// a numeric.
const maxFormatBytes = 256 << 10

func checkFormatSize(format string) error {
	if len(format) > maxFormatBytes {
		return sqlstate.New(sqlstate.ProgramLimit, "format is too long: it can have %d bytes", maxFormatBytes)
	}
	return nil
}

// countRunes is utf8.RuneCountInString that passes leading ASCII eight bytes at a time. Each value of a char(n) in a result is counted.
func countRunes(s string) int {
	n := 0
	for len(s)-n >= 8 && binary.LittleEndian.Uint64([]byte(s[n:n+8]))&0x8080808080808080 == 0 {
		n += 8
	}
	return n + utf8.RuneCountInString(s[n:])
}

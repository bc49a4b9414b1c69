package function

import (
	"context"
	"crypto/md5"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"hash"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// Version is the version of PostgreSQL whose dialect PhantomDB implements.
const Version = "15.0"

// constantFunction returns a function that always returns s.
func constantFunction(s string) func(args) (value.Value, error) {
	return func(args) (value.Value, error) { return value.NewText(s), nil }
}

// translate implements translate: it replaces each character of the second argument by the one at the same
// position of the third, and removes those without a counterpart.
func translate(a args) (value.Value, error) {
	to := []rune(a[2].Text())
	places := map[rune]int{}
	for i, r := range []rune(a[1].Text()) {
		if _, ok := places[r]; !ok {
			places[r] = i
		}
	}
	return value.NewText(strings.Map(func(r rune) rune {
		i, ok := places[r]
		switch {
		case !ok:
			return r
		case i < len(to):
			return to[i]
		}
		return -1
	}, a[0].Text())), nil
}

// initcap converts the first character of each word to upper case, and the others to lower case.
func initcap(s string) string {
	inside := false
	return strings.Map(func(r rune) rune {
		next := unicode.ToUpper(r)
		if inside {
			next = unicode.ToLower(r)
		}
		inside = unicode.IsLetter(r) || unicode.IsDigit(r)
		return next
	}, s)
}

// overlay implements SQL's overlay: a[1] replaces a[3] characters of a[0], by default its own length, at position a[2].
func overlay(a args) (value.Value, error) {
	s, with, from := a[0].Text(), a[1].Text(), a[2].Int()
	n := int64(utf8.RuneCountInString(with))
	if len(a) > 3 {
		n = a[3].Int()
	}
	if from <= 0 {
		return value.Value{}, sqlstate.New(sqlstate.SubstringError, "negative substring length not allowed")
	}
	if from+n > math.MaxInt32 {
		return value.Value{}, sqlstate.New(sqlstate.NumericOutOfRange, "integer out of range")
	}
	const end = int64(1) << 40
	return value.NewText(runeSlice(s, 0, from-1) + with + runeSlice(s, from-1+n, end)), nil
}

// concatWS implements concat_ws. It skips null arguments, but the result is null if the separator is.
func concatWS(a args) (value.Value, error) {
	if a[0].IsNull() {
		return value.Value{}, nil
	}
	var list []string
	size := 0
	for _, v := range a[1:] {
		if !v.IsNull() {
			list = append(list, v.String())
			size += len(list[len(list)-1]) + len(a[0].Text())
		}
		if size > MaxTextBytes {
			return value.Value{}, errTooLong()
		}
	}
	return value.NewText(strings.Join(list, a[0].Text())), nil
}

// ascii returns the code point of the first character, 0 for an empty text.
func ascii(s string) int {
	if s == "" {
		return 0
	}
	r, _ := utf8.DecodeRuneInString(s)
	return int(r)
}

// chr returns the character with the Unicode code point a[0]. 0 and invalid code points are errors.
func chr(a args) (value.Value, error) {
	n := a[0].Int()
	switch {
	case n < 0:
		return value.Value{}, sqlstate.New(sqlstate.InvalidParameterValue, "character number must be positive")
	case n == 0:
		return value.Value{}, sqlstate.New(sqlstate.ProgramLimit, "null character not permitted")
	case n > utf8.MaxRune:
		return value.Value{}, sqlstate.New(sqlstate.ProgramLimit, "requested character too large for encoding: %d", n)
	case !utf8.ValidRune(rune(n)):
		return value.Value{}, sqlstate.New(sqlstate.ProgramLimit, "requested character not valid for encoding: %d", n)
	}
	return value.NewText(string(rune(n))), nil
}

func md5Hex(s string) string {
	sum := md5.Sum([]byte(s))
	return hex.EncodeToString(sum[:])
}

// digest returns a function that computes the hash of a bytea by an algorithm, as a bytea.
func digest(algorithm func() hash.Hash) func(a args) (value.Value, error) {
	return func(a args) (value.Value, error) {
		h := algorithm()
		_, _ = h.Write([]byte(a[0].Text())) // never fails
		return value.NewBytes(string(h.Sum(nil))), nil
	}
}

// quoteLiteral returns s as an SQL string literal, with the prefix E if it has a backslash.
func quoteLiteral(s string) string {
	quoted := "'" + strings.ReplaceAll(s, "'", "''") + "'"
	if strings.Contains(s, `\`) {
		quoted = "E" + strings.ReplaceAll(quoted, `\`, `\\`)
	}
	return quoted
}

// encode implements encode: a bytea as text in hex, base64 or escape format.
func encode(a args) (value.Value, error) {
	switch b := a[0].Text(); strings.ToLower(a[1].Text()) {
	case "hex":
		return value.NewText(hex.EncodeToString([]byte(b))), nil
	case "base64":
		const line = 57 // bytes in a line of 76 characters; each full line ends in a line break
		var text []byte
		for ; len(b) >= line; b = b[line:] {
			text = append(base64.StdEncoding.AppendEncode(text, []byte(b[:line])), '\n')
		}
		return value.NewText(string(base64.StdEncoding.AppendEncode(text, []byte(b)))), nil
	case "escape":
		var text []byte
		for i := range len(b) {
			switch c := b[i]; {
			case c == 0 || c >= utf8.RuneSelf:
				text = fmt.Appendf(text, `\%03o`, c)
			case c == '\\':
				text = append(text, `\\`...)
			default:
				text = append(text, c)
			}
		}
		return value.NewText(string(text)), nil
	}
	return value.Value{}, errEncoding(a[1].Text())
}

// decode implements decode, the inverse of encode.
func decode(a args) (value.Value, error) {
	fields := strings.Fields(a[0].Text())
	text := strings.Join(fields, "")
	var b []byte
	var err error
	switch strings.ToLower(a[1].Text()) {
	case "hex":
		if b, err = hex.DecodeString(text); err == nil && slices.ContainsFunc(fields, func(f string) bool { return len(f)%2 != 0 }) {
			err = hex.ErrLength // blanks may not split a byte
		}
	case "base64":
		b, err = base64.StdEncoding.DecodeString(text)
	case "escape":
		if strings.HasPrefix(a[0].Text(), `\x`) { // value.Parse would read it as hexadecimal
			return value.Value{}, sqlstate.New(sqlstate.InvalidText, "invalid input syntax for type bytea: %q", a[0].Text())
		}
		return value.Parse(a[0].Text(), value.Type{Kind: value.Bytea})
	default:
		return value.Value{}, errEncoding(a[1].Text())
	}
	if err != nil {
		return value.Value{}, sqlstate.New(sqlstate.InvalidParameterValue, "invalid data for encoding %q: %w", a[1].Text(), err)
	}
	return value.NewBytes(string(b)), nil
}

func errEncoding(name string) error {
	return sqlstate.New(sqlstate.InvalidParameterValue, "unrecognized encoding: %q", name)
}

// format implements format with %s, %L and %I, positions and widths.
func format(ctx context.Context, a args) (value.Value, error) {
	if a[0].IsNull() {
		return value.Value{}, nil
	}
	var b strings.Builder
	next, text, p := 1, a[0].Text(), interrupt.NewPoller(ctx)
	for {
		before, rest, found := strings.Cut(text, "%")
		b.WriteString(before)
		if !found {
			break
		}
		if after, ok := strings.CutPrefix(rest, "%"); ok {
			b.WriteByte('%')
			text = after
			continue
		}
		p.Spend(specifierSteps)
		s, after, err := formatArgument(a, rest, &next)
		if err != nil {
			return value.Value{}, err
		}
		b.WriteString(s)
		if text = after; b.Len() > MaxTextBytes {
			return value.Value{}, errTooLong()
		}
	}
	return value.NewText(b.String()), nil
}

// specifierSteps is the price of matching formatSpecifier, for interrupt.Poller.
const specifierSteps = 256

// formatSpecifier matches what follows a percent sign in a format: position, flag, a width or * with its position, and type.
var formatSpecifier = regexp.MustCompile(`^(?:(\d+)\$)?(-*)(?:(\d+)|(\*)(?:(\d+)\$)?)?((?s:.?))`)

// formatArgument formats one argument, and returns the format after its specifier. text is what follows the percent
// sign. It advances next, the index of the next argument.
func formatArgument(a args, text string, next *int) (s, rest string, err error) {
	m := formatSpecifier.FindStringSubmatch(text)
	switch verb := m[6]; {
	case verb == "":
		return "", "", sqlstate.New(sqlstate.InvalidParameterValue, "unterminated format() type specifier")
	case !strings.Contains("sLI", verb):
		return "", "", sqlstate.New(sqlstate.InvalidParameterValue, "unrecognized format() type specifier %q", verb)
	}
	width := value.NewText("0" + m[3])
	if m[4] != "" {
		width, err = takeArgument(a, m[5], next)
	}
	if err == nil && !width.IsNull() {
		width, err = value.Parse(width.String(), value.Type{Kind: int4})
	}
	if err != nil {
		return "", "", err
	}
	v, err := takeArgument(a, m[1], next)
	if err == nil {
		s, err = formatValue(v, m[6][0])
	}
	n := int(width.Int())
	if err == nil && max(n, -n) > MaxTextBytes {
		err = errTooLong()
	}
	if err != nil {
		return "", "", err
	}
	pad := strings.Repeat(" ", max(max(n, -n)-utf8.RuneCountInString(s), 0))
	if m[2] != "" || n < 0 {
		return s + pad, text[len(m[0]):], nil
	}
	return pad + s, text[len(m[0]):], nil
}

// takeArgument returns the argument of format at a position, or without one the next. It sets next to the index after it.
func takeArgument(a args, position string, next *int) (value.Value, error) {
	if position != "" {
		n, err := strconv.ParseInt(position, 10, 32)
		if err != nil {
			return value.Value{}, sqlstate.New(sqlstate.NumericOutOfRange, "number is out of range")
		}
		*next = int(n)
	}
	switch {
	case *next == 0:
		return value.Value{}, sqlstate.New(sqlstate.InvalidParameterValue, "format specifies argument 0, but arguments are numbered from 1")
	case *next >= len(a):
		return value.Value{}, sqlstate.New(sqlstate.InvalidParameterValue, "too few arguments for format()")
	}
	*next++
	return a[*next-1], nil
}

// formatValue formats a value for %s, %L or %I.
func formatValue(v value.Value, verb byte) (string, error) {
	switch {
	case verb == 's':
		return string(v.Append(nil)), nil
	case verb == 'L' && v.IsNull():
		return "NULL", nil
	case verb == 'L':
		return quoteLiteral(v.String()), nil
	case v.IsNull():
		return "", sqlstate.New(sqlstate.NullNotAllowed, "null values cannot be formatted as an SQL identifier")
	}
	return QuoteName(v.String()), nil
}

// QuoteName quotes an identifier if necessary. It also quotes reserved words.
func QuoteName(s string) string {
	plain := s != "" && (s[0] < '0' || s[0] > '9') && strings.Trim(s, "abcdefghijklmnopqrstuvwxyz0123456789_") == "" && !reserved[s]
	if plain {
		return s
	}
	return `"` + strings.ReplaceAll(s, `"`, `""`) + `"`
}

// reserved are the keywords that must be quoted as an identifier.
var reserved = func() map[string]bool {
	all := map[string]bool{}
	for word := range strings.FieldsSeq(reservedWords) {
		all[word] = true
	}
	return all
}()

const reservedWords = "all analyse analyze and any array as asc asymmetric authorization between bigint binary bit boolean both case " +
	"cast char character check coalesce collate collation column concurrently constraint create cross " +
	"current_catalog current_date current_role current_schema current_time current_timestamp current_user dec " +
	"decimal default deferrable desc distinct do else end except exists extract false fetch float for foreign " +
	"freeze from full grant greatest group grouping having ilike in initially inner inout int integer intersect " +
	"interval into is isnull join lateral leading least left like limit localtime localtimestamp national natural " +
	"nchar none normalize not notnull null nullif numeric offset on only or order out outer overlaps overlay " +
	"placing position precision primary real references returning right row select session_user setof similar " +
	"smallint some substring symmetric table tablesample then time timestamp to trailing treat trim true union " +
	"unique user using values varchar variadic verbose when where window with xmlattributes xmlconcat xmlelement " +
	"xmlexists xmlforest xmlnamespaces xmlparse xmlpi xmlroot xmlserialize xmltable"

var stringFunctions = []Scalar{
	{Name: "version", Result: text, call: constantFunction("PostgreSQL " + Version + " (PhantomDB)")},
	{Name: "translate", Args: kind{text, text, text}, Result: text, call: translate},
	{Name: "initcap", Args: kind{text}, Result: text, call: textFunction(initcap)},
	{Name: "overlay", Args: kind{text, text, int4}, Result: text, call: overlay},
	{Name: "overlay", Args: kind{text, text, int4, int4}, Result: text, call: overlay},
	{Name: "concat_ws", Args: kind{text, value.Null}, More: true, Result: text, Nulls: true, call: concatWS},
	{Name: "format", Args: kind{text}, Result: text, Nulls: true, slowCall: format},
	{Name: "format", Args: kind{text, value.Null}, More: true, Result: text, Nulls: true, slowCall: format},
	{Name: "ascii", Args: kind{text}, Result: int4, call: textToInt(ascii)},
	{Name: "chr", Args: kind{int4}, Result: text, call: chr},
	{Name: "bit_length", Args: kind{text}, Result: int4, call: textToInt(func(s string) int { return 8 * len(s) })},
	{Name: "md5", Args: kind{text}, Result: text, call: textFunction(md5Hex)},
	{Name: "md5", Args: kind{value.Bytea}, Result: text, call: textFunction(md5Hex)},
	{Name: "hashtext", Args: kind{text}, Result: int4, call: hashText},
	{Name: "hashtextextended", Args: kind{text, value.Int8}, Result: value.Int8, call: hashTextWithSeed},
	{Name: "quote_literal", Args: kind{text}, Result: text, call: textFunction(quoteLiteral)},
	{Name: "quote_literal", Args: kind{value.Null}, Result: text, call: quoteValue},
	{Name: "quote_nullable", Args: kind{text}, Result: text, Nulls: true, call: quoteValue},
	{Name: "quote_nullable", Args: kind{value.Null}, Result: text, Nulls: true, call: quoteValue},
	{Name: "quote_ident", Args: kind{text}, Result: text, call: textFunction(QuoteName)},
	{Name: "sha224", Args: kind{value.Bytea}, Result: value.Bytea, call: digest(sha256.New224)},
	{Name: "sha256", Args: kind{value.Bytea}, Result: value.Bytea, call: digest(sha256.New)},
	{Name: "sha384", Args: kind{value.Bytea}, Result: value.Bytea, call: digest(sha512.New384)},
	{Name: "sha512", Args: kind{value.Bytea}, Result: value.Bytea, call: digest(sha512.New)},
	{Name: "encode", Args: kind{value.Bytea, text}, Result: text, call: encode},
	{Name: "decode", Args: kind{text, text}, Result: value.Bytea, call: decode},
	{Name: "to_hex", Args: kind{int4}, Result: text, call: func(a args) (value.Value, error) {
		return value.NewText(strconv.FormatUint(uint64(uint32(a[0].Int())), 16)), nil
	}},
	{Name: "to_hex", Args: kind{value.Int8}, Result: text, call: func(a args) (value.Value, error) {
		return value.NewText(strconv.FormatUint(uint64(a[0].Int()), 16)), nil
	}},
}

// quoteValue returns a value of any type as a string literal, or the word NULL.
func quoteValue(a args) (value.Value, error) {
	if a[0].IsNull() {
		return value.NewText("NULL"), nil
	}
	text, err := value.Cast(a[0], value.Type{Kind: value.Text}) // writes booleans as true and false
	return value.NewText(quoteLiteral(text.Text())), err
}

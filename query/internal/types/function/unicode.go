package function

import (
	"context"
	"io"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

var unicodeFunctions = []Scalar{
	{Name: "unistr", Args: kind{text}, Result: text, call: unescapeUnicode},
	{Name: "normalize", Args: kind{text}, Result: text, slowCall: normalize},
	{Name: "normalize", Args: kind{text, text}, Result: text, slowCall: normalize},
	{Name: "is_normalized", Args: kind{text}, Result: value.Bool, slowCall: isNormalized},
	{Name: "is_normalized", Args: kind{text, text}, Result: value.Bool, slowCall: isNormalized},
}

var normalForms = map[string]norm.Form{"NFC": norm.NFC, "NFD": norm.NFD, "NFKC": norm.NFKC, "NFKD": norm.NFKD}

// normalizedPiece is how many bytes are normalized at a time. A text can grow elevenfold, at a few megabytes per second.
const normalizedPiece = 64 << 10

// normalize returns a text in the Unicode normal form that the second argument names, by default NFC.
func normalize(ctx context.Context, a args) (value.Value, error) {
	form, ok := normalForms[strings.ToUpper(optionalText(a, 1))]
	if !ok && len(a) > 1 {
		return value.Value{}, sqlstate.New(sqlstate.InvalidParameterValue, "invalid normalization form: %s", a[1].Text())
	}
	s := a[0].Text()
	if len(s) <= normalizedPiece {
		return value.NewText(form.String(s)), nil
	}
	var b strings.Builder
	for from := form.Reader(strings.NewReader(s)); b.Len() <= MaxTextBytes; interrupt.Check(ctx) {
		if n, _ := io.CopyN(&b, from, normalizedPiece); n == 0 { // only the end of the text is an error
			return value.NewText(b.String()), nil
		}
	}
	return value.Value{}, errTooLong()
}

func isNormalized(ctx context.Context, a args) (value.Value, error) {
	v, err := normalize(ctx, a)
	return value.NewBool(v.Text() == a[0].Text()), err
}

// unescapeUnicode implements unistr.
func unescapeUnicode(a args) (value.Value, error) {
	var b strings.Builder
	for rest := a[0].Text(); rest != ""; {
		if rest[0] != '\\' || strings.HasPrefix(rest, `\\`) {
			b.WriteByte(rest[0])
			rest = strings.TrimPrefix(rest, `\`)[1:]
			continue
		}
		r, after, err := cutUnicodeEscape(rest)
		if err == nil && utf16.IsSurrogate(r) {
			var low rune
			low, after, err = cutUnicodeEscape(after)
			if r = utf16.DecodeRune(r, low); r == utf8.RuneError {
				err = sqlstate.New(sqlstate.SyntaxError, "invalid Unicode surrogate pair")
			}
		}
		if err != nil {
			return value.Value{}, err
		}
		b.WriteRune(r)
		rest = after
	}
	return value.NewText(b.String()), nil
}

// cutUnicodeEscape returns the code point of the escape with which s begins, and the text after it.
func cutUnicodeEscape(s string) (r rune, rest string, err error) {
	for _, form := range []struct {
		prefix string
		digits int
	}{{`\u`, 4}, {`\U`, 8}, {`\+`, 6}, {`\`, 4}} {
		hex, ok := strings.CutPrefix(s, form.prefix)
		if !ok || len(hex) < form.digits {
			continue
		}
		n, err := strconv.ParseUint(hex[:form.digits], 16, 32)
		if err != nil {
			break
		}
		if n == 0 || n > utf8.MaxRune {
			return 0, "", sqlstate.New(sqlstate.InvalidParameterValue, "invalid Unicode code point: %04X", n)
		}
		return rune(n), hex[form.digits:], nil
	}
	return 0, "", sqlstate.New(sqlstate.SyntaxError, "invalid Unicode escape").With("", `Unicode escapes must be \XXXX, \+XXXXXX, \uXXXX, or \UXXXXXXXX.`)
}

package textfile

import (
	"bytes"
	"fmt"
	"io"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// NewReader decodes a stream. It passes bytes that are not valid UTF-8.
func NewReader(r io.Reader) io.Reader {
	return transform.NewReader(r, unicode.BOMOverride(transform.Nop))
}

// Decode returns the text of a whole file, and refuses a zero byte or an invalid character.
func Decode(file []byte) (string, error) {
	text, err := io.ReadAll(NewReader(bytes.NewReader(file)))
	if err != nil {
		return "", err
	}
	// The decoder of UTF-16 writes RuneError for half a surrogate pair, so only a valid file in UTF-8 can mean that character.
	isUTF8 := utf8.Valid(file)
	if i := bytes.IndexFunc(text, func(r rune) bool { return r == 0 || (r == utf8.RuneError && !isUTF8) }); i >= 0 {
		return "", fmt.Errorf("line %d: a zero byte or an invalid character: save the file as UTF-8", 1+bytes.Count(text[:i], []byte("\n")))
	}
	return string(text), nil
}

package benchtext

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfile"
)

// An Error says why a file is not benchmark text.
type Error struct {
	Line int // 0: the whole file
	Text string
}

func (e *Error) Error() string {
	if e.Line == 0 {
		return e.Text
	}
	return fmt.Sprintf("line %d: %s", e.Line, e.Text)
}

// containerFormats are files that hold text in another form, by their first bytes.
var containerFormats = []struct{ begin, text string }{
	{"\x1f\x8b", "compressed by gzip: expected plain text: decompress it with gunzip"},
	{"PK\x03\x04", "a zip archive: expected plain text: extract the file"},
	{"\x28\xb5\x2f\xfd", "compressed by zstd: expected plain text: decompress it with unzstd"},
}

// bufferBytes is the size of read buffers.
const bufferBytes = 64 << 10

// zeroByte is the error of a binary file.
const zeroByte = "a zero byte: expected text: save the file as UTF-8"

// Decode decodes a file of results. It returns an *Error for a compressed or binary file.
func Decode(file []byte) (string, error) {
	r, err := newUTF8Reader(bytes.NewReader(file))
	if err != nil {
		return "", err
	}
	var text strings.Builder
	text.Grow(len(file))
	if _, err := io.Copy(&text, r); err != nil {
		return "", err
	}
	if before, _, binary := strings.Cut(text.String(), "\x00"); binary {
		return "", &Error{1 + strings.Count(before, "\n"), zeroByte}
	}
	return text.String(), nil
}

// newUTF8Reader decodes a file. It returns an *Error for a compressed file.
func newUTF8Reader(file io.Reader) (io.Reader, error) {
	r := bufio.NewReader(file)
	begin, err := peek(r, 4)
	if err != nil {
		return nil, err
	}
	for _, p := range containerFormats {
		if bytes.HasPrefix(begin, []byte(p.begin)) {
			return nil, &Error{Text: p.text}
		}
	}
	return textfile.NewReader(r), nil
}

// peek returns the next n bytes, or fewer at the end of the file.
func peek(r *bufio.Reader, n int) ([]byte, error) {
	begin, err := r.Peek(n)
	if errors.Is(err, io.EOF) {
		return begin, nil
	}
	return begin, err
}

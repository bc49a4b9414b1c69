package benchtext

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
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
	{"\x1f\x8b", "compressed by gzip: expected the text in it, as gunzip gives it"},
	{"PK\x03\x04", "a zip archive: expected a text file of it"},
	{"\x28\xb5\x2f\xfd", "compressed by zstd: expected the text in it, as unzstd gives it"},
}

const (
	byteOrderMark = "\ufeff" // also in the middle of concatenated files
	hardSpace     = "\u00a0" // in text copied from a web page
)

// Decode converts a file to UTF-8 without byte-order marks and non-breaking spaces. It returns an *Error for a
// compressed or binary file.
func Decode(file []byte) (string, error) {
	for _, p := range containerFormats {
		if bytes.HasPrefix(file, []byte(p.begin)) {
			return "", &Error{Text: p.text}
		}
	}
	text := ""
	if order := utf16Order(file); order != nil {
		units := make([]uint16, len(file)/2)
		for i := range units {
			units[i] = order.Uint16(file[2*i:])
		}
		text = string(utf16.Decode(units))
	} else {
		text = string(file)
	}
	if i := strings.IndexByte(text, 0); i >= 0 {
		return "", &Error{1 + strings.Count(text[:i], "\n"), "a zero byte: expected text"}
	}
	if !utf8.ValidString(text) {
		// Names and units are ASCII but for a few, and no code page is marked in a file.
		text = strings.ToValidUTF8(text, "\ufffd")
	}
	return strings.NewReplacer(byteOrderMark, "", hardSpace, " ").Replace(text), nil
}

// utf16Order returns the byte order of a UTF-16 file, nil for others. Without a byte-order mark, Latin text has
// a zero in every other byte.
func utf16Order(file []byte) binary.ByteOrder {
	switch {
	case bytes.HasPrefix(file, []byte{0xff, 0xfe}):
		return binary.LittleEndian
	case bytes.HasPrefix(file, []byte{0xfe, 0xff}):
		return binary.BigEndian
	}
	begin := file[:min(len(file), 1000)]
	var zeros [2]int
	for i, b := range begin {
		if b == 0 {
			zeros[i%2]++
		}
	}
	switch most := len(begin) / 3; {
	case zeros[1] > most && zeros[0] == 0:
		return binary.LittleEndian
	case zeros[0] > most && zeros[1] == 0:
		return binary.BigEndian
	}
	return nil
}

// MaxLines bounds the non-empty lines of a file. It is three times the number of benchmark lines, of 100 bytes each,
// that fit into results.MaxFileBytes.
const MaxLines = 2 << 20

// splitLines returns the non-empty lines of a text, with any kind of line ends. The parts of a line that was
// overwritten, such as a progress display, have the same number.
func splitLines(text string) ([]Line, error) {
	var lines []Line
	end := "\n"
	if !strings.Contains(text, end) {
		end = "\r" // of old Macs
	}
	for number := 1; text != ""; number++ {
		row, rest, ended := strings.Cut(text, end)
		text = rest
		for {
			part, over, more := strings.Cut(strings.TrimRight(row, "\r"), "\r")
			if part = stripEscapes(part); part != "" {
				lines = append(lines, Line{Text: part, Number: number, Cut: !ended && !more})
			}
			if !more {
				break
			}
			row = over
		}
		if len(lines) > MaxLines {
			return nil, &Error{number, fmt.Sprintf("more than %d lines: expected benchmark text", MaxLines)}
		}
	}
	return lines, nil
}

package benchtext

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"strings"
)

// maxLineBytes bounds a line in memory. A longer one loses its middle: a result can be at either end.
const maxLineBytes = 2 << 20

// A lineBuffer collects a line from its parts.
type lineBuffer []byte

// add appends a part.
func (b *lineBuffer) add(part []byte) {
	const keep = maxLineBytes / 4
	if *b = append(*b, part...); len(*b) > maxLineBytes {
		*b = append((*b)[:keep], (*b)[len(*b)-keep:]...)
	}
}

// readLines calls each with the non-empty lines of a file, with any line ends. The parts of a line that was
// overwritten, such as a progress display, have the same number.
func readLines(file io.Reader, each func(Line)) error {
	text, err := newUTF8Reader(file)
	if err != nil {
		return err
	}
	r := bufio.NewReaderSize(text, bufferBytes)
	begin, err := peek(r, bufferBytes)
	if err != nil {
		return err
	}
	end := byte('\n')
	if bytes.IndexByte(begin, '\n') < 0 && bytes.IndexByte(begin, '\r') >= 0 {
		end = '\r' // of old Macs
	}
	var row lineBuffer
	for number := 1; ; {
		part, err := r.ReadSlice(end)
		if bytes.IndexByte(part, 0) >= 0 {
			return &Error{number, zeroByte}
		}
		row.add(part)
		if errors.Is(err, bufio.ErrBufferFull) {
			continue
		}
		for rest := plainCharacters(string(row)); rest != ""; {
			line := Line{Text: rest, Number: number, Cut: true}
			if i := strings.IndexAny(rest, "\r\n"); i >= 0 {
				line.Text, line.Cut, rest = rest[:i], false, rest[i+1:]
			} else {
				rest = ""
			}
			if line.Text = stripEscapes(line.Text); line.Text != "" {
				each(line)
			}
		}
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		row, number = row[:0], number+1
	}
}

// plainCharacters undoes what happens to a line of results on its way: a web page gives it no-break spaces, the next of concatenated files a
// byte order mark, and a console the bytes of its code page. Names and units are ASCII but for a few.
func plainCharacters(line string) string {
	return strings.ReplaceAll(strings.ReplaceAll(strings.ToValidUTF8(line, "\ufffd"), "\ufeff", ""), "\u00a0", " ")
}

package pgwire

import (
	"bytes"
	"cmp"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

const endMarker = `\.`

// endOfLine returns the index of the newline or carriage return that ends the first row, or -1. It skips escaped and quoted ones. As in
// PostgreSQL, the first line of the data decides whether a carriage return alone ends a line.
func (l *copyParser) endOfLine(data []byte) int {
	if l.lineEnd == '\n' && l.scanned == 0 && !l.quoted { // three vectorized searches are faster than the loop
		special := byte('\\')
		if l.CSV {
			special = l.Quote
		}
		if n := bytes.IndexByte(data, '\n'); n >= 0 && bytes.IndexByte(data[:n+1], special) < 0 && bytes.IndexByte(data[:n], '\r') < 0 {
			return n
		}
	}
	for i := l.scanned; i < len(data); i++ {
		switch c := data[i]; {
		case !l.CSV && c == '\\', l.quoted && c == l.Escape && l.Escape != l.Quote:
			if i++; i == len(data) {
				l.scanned = i - 1
				return -1
			}
			if !l.CSV && data[i] == '.' {
				l.afterMarker = cmp.Or(l.afterMarker, i+1)
			}
		case l.CSV && c == l.Quote:
			l.quoted = !l.quoted
		case l.quoted:
		case c == '\n':
			l.lineEnd = cmp.Or(l.lineEnd, c)
			return i
		case c != '\r':
		case l.lineEnd == 0 && i+1 == len(data): // a newline may follow
			l.scanned = i
			return -1
		case l.lineEnd == c, l.lineEnd == 0 && data[i+1] != '\n':
			l.lineEnd = c
			return i
		default:
			l.afterReturn = cmp.Or(l.afterReturn, i+1)
		}
	}
	l.scanned = len(data)
	return -1
}

// cutLine returns the row that endOfLine has found, whose line end is at n. It removes the line end, an end marker and a
// byte order mark. All lines must end alike: otherwise a carriage return could be data as well as a line end.
func (l *copyParser) cutLine(data []byte, n int) ([]byte, error) {
	line, isFirst, crlf := data[:n], l.line == 0, n > 0 && l.afterReturn == n
	if crlf {
		line = line[:n-1]
	}
	if isFirst {
		l.crlf = crlf
	}
	l.line += 1 + bytes.Count(line, []byte{l.lineEnd})
	switch {
	case isFirst && (bytes.HasPrefix(line, []byte("\xff\xfe")) || bytes.HasPrefix(line, []byte("\xfe\xff"))):
		return line, sqlstate.New(sqlstate.CharacterNotInRepertoire, "COPY data is in UTF-16, expected UTF-8")
	case l.afterReturn > 0 && (!crlf || !l.crlf):
		return line, l.errStrayLineEnd("carriage return", `\r`)
	case data[n] != l.lineEnd || crlf != l.crlf:
		return line, l.errStrayLineEnd("newline", `\n`)
	case l.afterMarker > 0 && l.afterMarker < len(line):
		return line, errBadCopy("end-of-copy marker corrupt")
	case l.afterMarker > 0 || string(line) == endMarker:
		line, l.ended = line[:len(line)-len(endMarker)], true
	}
	if isFirst && (l.CSV || l.Header) { // spreadsheets write a byte order mark; in a dump it would be data
		line = bytes.TrimPrefix(line, []byte("\uFEFF"))
	}
	return line, nil
}

// errStrayLineEnd returns the error for a character that is not the line end of the first line.
func (l *copyParser) errStrayLineEnd(name, escape string) error {
	if l.CSV {
		return errBadCopy("unquoted %s found in data", name).With("", "Use quoted CSV field to represent "+name+".")
	}
	return errBadCopy("literal %s found in data", name).With("", `Use "`+escape+`" to represent `+name+".")
}

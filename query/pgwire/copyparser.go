package pgwire

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A copyParser splits the data of a COPY FROM STDIN into rows and fields. CopyData messages may end anywhere in a row.
type copyParser struct {
	*query.CopyFormat
	columns     []plan.Output
	maxRowBytes int          // maximum length of a row, in bytes
	locale      value.Locale // of dates and times

	partialRow    []byte // the incomplete last row
	scanned       int    // how many bytes of partialRow were searched for the end of the row
	afterReturn   int    // offset after the row's first carriage return that is neither quoted nor escaped; 0 if there is none
	afterMarker   int    // likewise for \. in the text format
	quoted        bool   // whether a quoted CSV field is open at scanned
	lineEnd       byte   // that of the first line: \n, also after \r, or \r alone; 0 before it
	crlf          bool   // the first line ends with \r\n
	headerRead    bool   // the header was read
	ended         bool   // the end marker or the binary trailer was read
	ignoredData   bool   // more than line ends has followed the end marker
	line          int    // number of the last line of the current row
	errorPosition string // of the error, as in PostgreSQL's CONTEXT; empty if there is none

	raw       []byte   // the current row, if it is text
	fields    [][]byte // of the current row; nil: null
	unescaped []byte   // memory for unescaped fields
	joined    []byte   // memory for parseValues
	unparsed  []int    // likewise
}

// maxShownBytes is the maximum length of a row or a value in an error, in bytes.
const maxShownBytes = 100

func errBadCopy(format string, args ...any) *sqlstate.Error {
	return sqlstate.New(sqlstate.BadCopyFormat, format, args...)
}

// feed parses more data, and calls row with the fields of each complete row. They are valid during the call. It keeps an
// incomplete row for the next call, up to maxRowBytes. As in PostgreSQL, data after the binary trailer is an error, and
// data after the end marker of the other formats is ignored.
func (l *copyParser) feed(data []byte, row func([][]byte) error) error {
	if len(l.partialRow) > 0 {
		l.partialRow = append(l.partialRow, data...)
		data = l.partialRow
	}
	for !l.ended {
		n, err := l.parseRow(data, row)
		if err != nil {
			return err
		}
		if n == 0 {
			break
		}
		data, l.scanned, l.afterReturn, l.afterMarker = data[n:], 0, 0, 0
	}
	if l.ended && l.Binary && len(data) > 0 {
		l.line++
		return l.failField("", nil, errBadCopy("received copy data after EOF marker"))
	}
	if l.ended {
		l.ignoredData, data = l.ignoredData || len(bytes.Trim(data, "\r\n")) > 0, nil
	}
	if len(data) > l.maxRowBytes {
		return l.failRow(data, sqlstate.New(sqlstate.ProgramLimit, "a row of COPY has more than %d bytes", l.maxRowBytes))
	}
	l.partialRow = append(l.partialRow[:0], data...)
	return nil
}

// finish ends the data: it parses a last line without a line end, and calls row with its fields. An incomplete binary row
// and an open CSV quote are errors.
func (l *copyParser) finish(row func([][]byte) error) error {
	switch {
	case l.Binary && !l.headerRead:
		return errBadCopy("COPY file signature not recognized")
	case l.ended, len(l.partialRow) == 0:
		return nil
	case l.Binary:
		return l.failField("", nil, errBadCopy("unexpected EOF in COPY data"))
	}
	end := []byte{cmp.Or(l.lineEnd, '\n')}
	if l.crlf && l.partialRow[len(l.partialRow)-1] != '\r' {
		end = []byte("\r\n")
	}
	if err := l.feed(end, row); err != nil {
		return err
	}
	if len(l.partialRow) > 0 {
		return l.failRow(l.partialRow[:len(l.partialRow)-len(end)], errBadCopy("unterminated CSV quoted field"))
	}
	return nil
}

// parseRow parses the first row of data and calls row with its fields, unless it is the header or the end marker. It
// returns the bytes consumed, 0 if the row is incomplete.
func (l *copyParser) parseRow(data []byte, row func([][]byte) error) (int, error) {
	if l.Binary {
		return l.parseBinary(data, row)
	}
	n := l.endOfLine(data)
	if n < 0 {
		return 0, nil
	}
	line, err := l.cutLine(data, n)
	switch {
	case err != nil:
		return 0, l.failField("", line, err)
	case l.ended && len(line) == 0:
		return n + 1, nil
	case l.Header && !l.headerRead && !l.HeaderMatch:
		l.headerRead = true
		return n + 1, nil
	}
	if l.raw, l.fields, l.unescaped = line, l.fields[:0], l.unescaped[:0]; l.CSV {
		l.parseCSV(line)
	} else {
		l.parseText(line)
	}
	if l.Header && !l.headerRead {
		l.headerRead = true
		return n + 1, l.checkHeader()
	}
	return n + 1, row(l.fields)
}

// checkHeader compares the first line with the names of the columns.
func (l *copyParser) checkHeader() error {
	if len(l.fields) != len(l.columns) {
		return l.failField("", l.raw, errBadCopy("wrong number of fields in header line: got %d, expected %d", len(l.fields), len(l.columns)))
	}
	for i, c := range l.columns {
		if string(l.fields[i]) != c.Name {
			return l.failField("", l.raw, errBadCopy("column name mismatch in header line field %d: got %q, expected %q", i+1, l.fields[i], c.Name))
		}
	}
	return nil
}

// failField records the position of an error in errorPosition, and returns the error. The position names a column and
// its text, or the whole row if column is empty.
func (l *copyParser) failField(column string, text []byte, err error) error {
	if l.errorPosition = "line " + strconv.Itoa(l.line); column != "" {
		l.errorPosition += ", column " + column
	}
	if l.Binary {
		return err
	}
	if e := (*sqlstate.Error)(nil); errors.As(err, &e) && e.Code == sqlstate.CharacterNotInRepertoire {
		err = e.With(e.Detail, "Convert the file to UTF-8, for example with iconv.")
	}
	more := ""
	if len(text) > maxShownBytes {
		text, more = text[:maxShownBytes], "..."
	}
	l.errorPosition += `: "` + strings.ToValidUTF8(string(text), "") + more + `"`
	return err
}

// failRow is failField for a row without an end. For CSV it adds a hint with the row's first line, because an unclosed
// quote takes in all lines after it.
func (l *copyParser) failRow(rest []byte, err *sqlstate.Error) error {
	first := l.line + 1
	l.line += bytes.Count(rest, []byte{cmp.Or(l.lineEnd, '\n')}) + 1
	if l.CSV {
		err = err.With("", fmt.Sprintf("The row begins in line %d. Look for a quote there that is not closed.", first))
	}
	return l.failField("", rest, err)
}

// splitPlainLine is parseText or parseCSV for a line without escapes or quotes.
func (l *copyParser) splitPlainLine(line []byte) {
	for more := true; more; {
		var field []byte
		field, line, more = bytes.Cut(line, []byte{l.Delimiter})
		if string(field) == l.Null && !isOptionSet(l.ForceNotNull, len(l.fields)) {
			field = nil
		}
		l.fields = append(l.fields, field)
	}
}

// parseText splits a line of the text format into l.fields, and unescapes them. A null is nil.
func (l *copyParser) parseText(line []byte) {
	if bytes.IndexByte(line, '\\') < 0 {
		l.splitPlainLine(line)
		return
	}
	for begin, i := 0, 0; ; i++ {
		if i < len(line) && line[i] == '\\' {
			i++
			continue
		}
		if i < len(line) && line[i] != l.Delimiter {
			continue
		}
		i = min(i, len(line))
		field := line[begin:i]
		switch {
		case string(field) == l.Null:
			field = nil
		case bytes.IndexByte(field, '\\') >= 0:
			field = l.unescape(field)
		}
		l.fields = append(l.fields, field)
		if begin = i + 1; i == len(line) {
			return
		}
	}
}

// unescape replaces the escape sequences of a field in the text format.
func (l *copyParser) unescape(field []byte) []byte {
	from := len(l.unescaped)
	for i := 0; i < len(field); i++ {
		c := field[i]
		if c != '\\' || i+1 == len(field) {
			l.unescaped = append(l.unescaped, c)
			continue
		}
		i++
		c = field[i]
		digits, base, most := 0, byte(8), 3
		if at := bytes.IndexByte([]byte(escapePairs), c); at >= 0 && at%2 == 0 {
			l.unescaped = append(l.unescaped, escapePairs[at+1])
			continue
		}
		if c == 'x' && i+1 < len(field) && hexDigit(field[i+1]) < 16 {
			base, most, i = 16, 2, i+1
		}
		var n byte
		for ; digits < most && i+digits < len(field) && hexDigit(field[i+digits]) < base; digits++ {
			n = n*base + hexDigit(field[i+digits])
		}
		if digits == 0 {
			l.unescaped = append(l.unescaped, c)
			continue
		}
		l.unescaped = append(l.unescaped, n)
		i += digits - 1
	}
	return l.unescaped[from:len(l.unescaped):len(l.unescaped)]
}

// hexDigit returns the value of a hexadecimal digit, or 0xff for other characters.
func hexDigit(c byte) byte {
	switch {
	case c >= '0' && c <= '9':
		return c - '0'
	case c|0x20 >= 'a' && c|0x20 <= 'f':
		return c | 0x20 - 'a' + 10
	}
	return 0xff
}

// parseCSV splits a line of CSV into l.fields, and unquotes them. A quoted field is never null, except in columns
// with FORCE_NULL.
func (l *copyParser) parseCSV(line []byte) {
	if bytes.IndexByte(line, l.Quote) < 0 {
		l.splitPlainLine(line)
		return
	}
	for i := 0; ; i++ {
		from, quoted, open := len(l.unescaped), false, false
		for ; i < len(line); i++ {
			c := line[i]
			switch {
			case open && c == l.Escape && i+1 < len(line) && (line[i+1] == l.Quote || line[i+1] == l.Escape):
				i++
				l.unescaped = append(l.unescaped, line[i])
				continue
			case c == l.Quote:
				quoted, open = true, !open
				continue
			case c == l.Delimiter && !open:
			default:
				l.unescaped = append(l.unescaped, c)
				continue
			}
			break
		}
		field := l.unescaped[from:len(l.unescaped):len(l.unescaped)]
		if string(field) == l.Null {
			at := len(l.fields)
			if quoted && isOptionSet(l.ForceNull, at) || !quoted && !isOptionSet(l.ForceNotNull, at) {
				field = nil
			}
		}
		l.fields = append(l.fields, field)
		if i >= len(line) {
			return
		}
	}
}

// isOptionSet reports whether an option of COPY is set for a column.
func isOptionSet(columns []bool, at int) bool { return at < len(columns) && columns[at] }

// parseValues converts the fields of a row to the types of their columns, into row. Missing and extra fields are errors.
func (l *copyParser) parseValues(fields [][]byte, row []value.Value) (err error) {
	if len(l.columns) == 0 && !l.Binary && len(l.raw) == 0 { // an empty line has no field then
		return nil
	}
	if len(fields) > len(l.columns) {
		return l.failField("", l.raw, errBadCopy("extra data after last expected column"))
	}
	l.joined, l.unparsed = l.joined[:0], l.unparsed[:0]
	for i, field := range fields {
		if n, ok := parseDigits(field, l.columns[i].Type.Kind); ok && !l.Binary {
			row[i] = value.NewInt(l.columns[i].Type.Kind, n)
		} else if l.unparsed = append(l.unparsed, i); !l.Binary {
			l.joined = append(l.joined, field...)
		}
	}
	rest := string(l.joined) // one allocation for all fields
	for _, i := range l.unparsed {
		c := &l.columns[i]
		switch {
		case fields[i] == nil:
			row[i] = value.Value{}
		case l.Binary:
			row[i], err = decodeColumn(fields[i], c.Type)
		default:
			row[i], err = value.ParseIn(rest[:len(fields[i])], c.Type, l.locale)
			rest = rest[len(fields[i]):]
		}
		if err != nil {
			return l.failField(c.Name, fields[i], err)
		}
	}
	if len(fields) < len(l.columns) {
		return l.failField("", l.raw, errBadCopy("missing data for column %q", l.columns[len(fields)].Name))
	}
	return nil
}

// parseDigits parses the commonest field, an integer without sign or blanks that has too few digits to be out of range. It needs
// no string, unlike value.ParseIn.
func parseDigits(field []byte, k value.Kind) (n int64, ok bool) {
	switch digits := len(field); {
	case digits == 0:
		return 0, false
	case k == value.Int2 && digits <= 4, k == value.Int4 && digits <= 9, k == value.Int8 && digits <= 18:
		for _, c := range field {
			if c < '0' || c > '9' {
				return 0, false
			}
			n = n*10 + int64(c-'0')
		}
		return n, true
	}
	return 0, false
}

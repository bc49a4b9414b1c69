package serverlog

import (
	"bufio"
	"bytes"
	"regexp"
)

// csvStart matches the start of a record of a csvlog, or of the header that an export from a table adds.
var csvStart = regexp.MustCompile(`^\x{feff}?"?(log_time|\d{4}-\d\d-\d\d [\d:.]+ [^ ,"]+)"?,`)

// atCSVRecord reports whether the next bytes begin a record of a csvlog.
func atCSVRecord(in *bufio.Reader) bool {
	head, _ := in.Peek(64)
	return csvStart.Match(head)
}

// csvColumns is how many columns of a csvlog are read. Versions of PostgreSQL differ only in later ones.
const csvColumns = 20

// nextCSV returns the next record of a csvlog, or io.EOF. It counts and skips records that are truncated or too long.
//
// encoding/csv would change the line ends within statements, and has no limit on the size of a record.
func (o *objects) nextCSV() (*record, error) {
	for {
		if _, err := o.in.Peek(1); err != nil {
			return nil, err
		}
		if !atCSVRecord(o.in) { // an empty line, or the rest of a truncated record
			line, err := o.readLine()
			if len(bytes.TrimSpace(line)) > 0 {
				o.countBroken()
			}
			if err != nil {
				return nil, err
			}
			continue
		}
		o.isSkipping = false
		f, length, complete := o.csvFields()
		switch {
		case length > o.most:
			o.tooLong++
		case !complete || len(f) < csvColumns:
			o.countBroken()
		case f[5] != "session_id":
			return &record{
				Timestamp: f[0], User: f[1], Database: f[2], Session: f[5], SessionStart: f[8], Transaction: f[9],
				Severity: f[11], Message: f[13], Detail: f[14], Context: f[18], Statement: f[19],
			}, nil
		}
	}
}

// csvFields reads a record of length bytes. It is not complete if it ends within quotes, or has text after a closing quote.
func (o *objects) csvFields() (fields []string, length int, complete bool) {
	if mark, _ := o.in.Peek(len(byteOrderMark)); string(mark) == byteOrderMark {
		_, _ = o.in.Discard(len(mark))
	}
	o.text = o.text[:0]
	for isQuoted, wasQuoted := false, false; ; length++ {
		c, err := o.in.ReadByte()
		switch {
		case err != nil || c == '\n' && !isQuoted:
			return append(fields, string(o.text)), length, !isQuoted
		case c == '"':
			if isQuoted = !isQuoted; isQuoted && wasQuoted && length <= o.most { // doubled
				o.text = append(o.text, c)
			}
			wasQuoted = true
		case c == '\r' && !isQuoted:
		case c == ',' && !isQuoted:
			if length <= o.most {
				fields = append(fields, string(o.text))
			}
			o.text, wasQuoted = o.text[:0], false
		case wasQuoted && !isQuoted:
			return nil, length, false
		case length <= o.most:
			o.text = append(o.text, c)
		}
	}
}

// byteOrderMark begins a record if files were concatenated.
const byteOrderMark = "\ufeff"

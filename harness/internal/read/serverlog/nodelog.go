package serverlog

import (
	"bufio"
	"bytes"
	"errors"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// The log of phantom serve has lines of key=value, or with --log-json objects. Its records of statements have the keys of a jsonlog,
// except for the time and the message.

// nodeLine matches a line of that log in the text format. Before the first one there may be what the node prints to standard output.
var nodeLine = regexp.MustCompile(`(?m)^\x{feff}?time=\S+ level=`)

// atNodeText reports whether a log in the text format begins.
func atNodeText(in *bufio.Reader) bool {
	head, _ := in.Peek(1 << 10)
	return nodeLine.Match(head)
}

// nextNodeLine returns the next record in the text format, nil if it is malformed, or io.EOF. It skips other lines.
func (o *objects) nextNodeLine() (*record, error) {
	for {
		line, err := o.readLine()
		if len(line) == 0 && err != nil {
			return nil, err
		}
		if !nodeLine.Match(line) && bytes.Contains(line, []byte(" session_id=")) { // a record without its beginning
			return nil, nil
		}
		if nodeLine.Match(line) {
			return parseNodeLine(string(bytes.TrimPrefix(bytes.TrimSpace(line), []byte("\ufeff")))), nil
		}
	}
}

// readLine returns the next line, which is valid until the next call. It counts one that is too long, and returns it as empty.
func (o *objects) readLine() ([]byte, error) {
	o.text = o.text[:0]
	for length := 0; ; {
		part, err := o.in.ReadSlice('\n')
		if length += len(part); length <= o.most {
			o.text = append(o.text, part...)
		}
		if errors.Is(err, bufio.ErrBufferFull) {
			continue
		}
		if length > o.most {
			o.tooLong++
			return nil, err
		}
		return o.text, err
	}
}

// parseNodeLine parses pairs of key=value, whose values may be quoted as in Go.
func parseNodeLine(line string) *record {
	r := new(record)
	fields := map[string]*string{
		"time": &r.NodeTime, "msg": &r.NodeMessage, "user": &r.User, "dbname": &r.Database, "session_id": &r.Session,
		"session_start": &r.SessionStart, "vxid": &r.Transaction, "detail": &r.Detail, "state_code": &r.Code,
	}
	for line != "" {
		key, rest, _ := strings.Cut(line, "=")
		value, after, _ := strings.Cut(rest, " ")
		if strings.HasPrefix(rest, `"`) {
			quoted, err := strconv.QuotedPrefix(rest)
			if err != nil {
				return nil
			}
			value, _ = strconv.Unquote(quoted)
			after = strings.TrimPrefix(rest[len(quoted):], " ")
		}
		if field := fields[key]; field != nil {
			*field = value
		}
		line = after
	}
	return r
}

// convertFromNode gives a record of a node the fields of PostgreSQL's. It leaves other records as they are.
func (r *record) convertFromNode() {
	if at, err := time.Parse(time.RFC3339Nano, r.NodeTime); err == nil {
		r.Timestamp, r.Severity, r.Message = at.UTC().Format(timeLayout)+" UTC", "LOG", r.NodeMessage
	}
}

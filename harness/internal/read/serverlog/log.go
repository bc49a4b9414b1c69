package serverlog

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfile"
)

// An Entry is a record of the log that is about a client.
type Entry struct {
	// At is the time since the first record of the log. It never decreases, even if the clock was set back.
	At       time.Duration
	Session  string
	Database string
	User     string
	// IsOlder says that the session had begun before the log.
	IsOlder bool
	// Transaction is the same for the records of one transaction of a session. It is empty if it is not known.
	Transaction string
	// Statement is what the client sent, or nil.
	Statement *Statement
	// Failed is the text of a statement if this record says that it failed. If the server rejected it before its execution, this is its
	// only record, and has the Statement too.
	Failed string
}

// A record has those fields of the log that are read.
type record struct {
	Timestamp    string `json:"timestamp"`
	User         string `json:"user"`
	Database     string `json:"dbname"`
	Session      string `json:"session_id"`
	SessionStart string `json:"session_start"`
	Transaction  string `json:"vxid"`
	Severity     string `json:"error_severity"`
	Message      string `json:"message"`
	Detail       string `json:"detail"`
	Context      string `json:"context"`
	Statement    string `json:"statement"`
	Code         string `json:"state_code"`
	// A node has these instead of Timestamp and Message.
	NodeTime    string `json:"time"`
	NodeMessage string `json:"msg"`
}

// A Log reads the files of a log, the oldest first.
type Log struct {
	paths      []string
	file       io.Closer // nil: none is open
	isCSV      bool
	isNodeText bool
	objects    objects
	running    map[string]runningStatement // by session: the last one that has not failed
	begin      time.Time                   // of the log, by the clock of its first record
	shift      time.Duration
	zone       string
	now        time.Duration
	broken     int
}

// Open returns a Log that reads the files in the order of their first records. It returns an error for a file without a record.
func Open(paths ...string) (*Log, error) {
	begins := map[string]time.Time{}
	for _, path := range paths {
		l := newLog(path)
		_, err := l.nextRecord()
		l.Close()
		if errors.Is(err, io.EOF) {
			return nil, fmt.Errorf("%s: no record of a log: expected what PostgreSQL writes with log_destination = jsonlog or csvlog, or the log of phantom serve", path)
		}
		if err != nil {
			return nil, err
		}
		begins[path] = l.begin
	}
	paths = slices.SortedStableFunc(slices.Values(paths), func(a, b string) int { return begins[a].Compare(begins[b]) })
	return newLog(paths...), nil
}

func newLog(paths ...string) *Log {
	return &Log{paths: paths, objects: objects{most: MaxRecordBytes}, running: map[string]runningStatement{}}
}

// Close closes the file that is open.
func (l *Log) Close() {
	if l.file != nil {
		_ = l.file.Close()
		l.file = nil
	}
}

// Next returns the next record of a client, or io.EOF.
func (l *Log) Next() (*Entry, error) {
	for {
		r, err := l.nextRecord()
		if err != nil {
			return nil, err
		}
		if r.Session == "" || r.Database == "" { // of the server itself
			continue
		}
		e := &Entry{At: l.now, Session: r.Session, Database: r.Database, User: r.User, IsOlder: l.isOlder(r.SessionStart)}
		if !strings.HasSuffix(r.Transaction, "/0") {
			e.Transaction = r.Transaction
		}
		switch {
		case r.Severity == "LOG" && r.Context == "": // a message with a context comes from a function
			if e.Statement = parseStatement(r.Message, r.Detail); e.Statement != nil {
				l.running[e.Session] = runningStatement{maphash.String(textSeed, e.Statement.SQL), e.Transaction}
				if r.NodeTime != "" && r.Code != "" { // a node has one record for a statement and its error
					e.Failed = e.Statement.SQL
				}
			}
		case r.Severity == "ERROR":
			if e.Failed = r.Statement; e.Failed != "" && !l.wasRunning(e, r.Context) {
				e.Statement = &Statement{SQL: e.Failed, IsRejected: true}
			}
			delete(l.running, e.Session)
		}
		return e, nil
	}
}

// A runningStatement identifies a logged statement, without keeping its text.
type runningStatement struct {
	text        uint64
	transaction string
}

var textSeed = maphash.MakeSeed()

// bindContext matches the context of an error in a parameter's value.
var bindContext = regexp.MustCompile(`(?m)^(unnamed portal|portal ".*") parameter \$`)

// wasRunning reports whether an error is that of the session's last logged statement.
func (l *Log) wasRunning(e *Entry, context string) bool {
	last, ok := l.running[e.Session]
	isLater := last.transaction != "" && e.Transaction != "" && last.transaction != e.Transaction
	// A text with several statements can begin another transaction.
	return ok && last.text == maphash.String(textSeed, e.Failed) && !bindContext.MatchString(context) && (!isLater || strings.Contains(e.Failed, ";"))
}

// Broken returns how many records were truncated or malformed so far, and how many were longer than MaxRecordBytes.
func (l *Log) Broken() (broken, tooLong int) { return l.broken + l.objects.broken, l.objects.tooLong }

// nextRecord returns the next valid record of the files, and advances the log's clock to its time. It counts malformed
// records and skips them.
func (l *Log) nextRecord() (*record, error) {
	for {
		if l.file == nil {
			if len(l.paths) == 0 {
				return nil, io.EOF
			}
			if err := l.open(l.paths[0]); err != nil {
				return nil, err
			}
		}
		r, err := l.readRecord()
		if errors.Is(err, io.ErrUnexpectedEOF) { // of gzip, which may have lost whole records
			l.objects.countBroken()
		}
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			l.Close()
			l.paths = l.paths[1:]
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", l.paths[0], err)
		}
		if r != nil {
			r.convertFromNode()
		}
		if r == nil || !l.setTime(r.Timestamp) {
			l.broken++
			continue
		}
		return r, nil
	}
}

// readRecord returns the next record of the open file, nil if it is malformed.
func (l *Log) readRecord() (*record, error) {
	if l.isCSV {
		return l.objects.nextCSV()
	}
	if l.isNodeText {
		return l.objects.nextNodeLine()
	}
	text, err := l.objects.next()
	if err != nil {
		return nil, err
	}
	return parseJSON(text), nil
}

// parseJSON returns the record in a JSON object, nil if it is malformed. The server writes the bytes of the database's encoding, and
// encoding/json would replace those that are not UTF-8. So such a record passes it as Latin-1, which has a character for each byte.
func parseJSON(text []byte) *record {
	r, isUTF8 := new(record), utf8.Valid(text)
	if !isUTF8 {
		text, _ = charmap.ISO8859_1.NewDecoder().Bytes(text) // it decodes any byte
	}
	if json.Unmarshal(text, r) != nil {
		return nil
	}
	if isUTF8 {
		return r
	}
	for _, field := range []*string{&r.User, &r.Database, &r.Message, &r.Detail, &r.Statement} {
		var err error
		if *field, err = charmap.ISO8859_1.NewEncoder().String(*field); err != nil {
			return nil
		}
	}
	return r
}

// open opens a file, which may be compressed or in UTF-16.
func (l *Log) open(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	in := bufio.NewReader(file)
	var plain io.Reader = in
	if begin, _ := in.Peek(2); bytes.Equal(begin, []byte{0x1f, 0x8b}) {
		if plain, err = gzip.NewReader(in); err != nil {
			_ = file.Close()
			return fmt.Errorf("%s: %w", path, err)
		}
	}
	in = bufio.NewReaderSize(textfile.NewReader(plain), 1<<16)
	l.file, l.objects.in, l.isCSV = file, in, atCSVRecord(in)
	l.isNodeText = !l.isCSV && atNodeText(in)
	return nil
}

// timeLayout is the form of times in a log, without the trailing zone.
const timeLayout = "2006-01-02 15:04:05.999"

// setTime advances the log's clock to a record's timestamp, and reports whether that is valid. The clock stays
// continuous when the zone changes, as for daylight saving time.
func (l *Log) setTime(text string) bool {
	i := strings.LastIndexByte(text, ' ')
	if i < 0 {
		return false
	}
	at, err := time.Parse(timeLayout, text[:i])
	if err != nil {
		return false
	}
	if l.begin.IsZero() {
		l.begin, l.zone = at, text[i:]
	}
	since := at.Sub(l.begin)
	if l.zone != text[i:] {
		l.zone, l.shift = text[i:], l.now-since
	}
	l.now = max(l.now, since+l.shift)
	return true
}

// isOlder reports whether a session began before the log. The log has its start time only to the second.
func (l *Log) isOlder(start string) bool {
	i := max(strings.LastIndexByte(start, ' '), 0)
	at, err := time.Parse(timeLayout, start[:i])
	return err == nil && at.Before(l.begin.Truncate(time.Second))
}

package redact

import (
	"context"
	_ "embed" // for messageWords
	"errors"
	"reflect"
	"regexp"
	"strings"
	"sync"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/publish"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqllex"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
	"github.com/phantomdb/phantomdb/harness/internal/read/statementtimes"
)

// messageWords are those of the servers' common errors. A missing one only makes a message harder to read.
//
//go:embed messagewords.txt
var messageWords string

// A Redactor removes passwords and row values from the outputs, which end up in pull requests and logs. No rule finds the values in
// an error: RAISE puts them anywhere, without quotes and under any SQLSTATE. So it keeps only the words that it knows.
type Redactor struct {
	known map[string]bool // in lower case
	isOff bool
}

var (
	// errorWord takes an address, a path or a date as one, so that no part of it stays.
	errorWord  = regexp.MustCompile(`[^\s"'(),:;=\[\]{}]+`)
	identifier = regexp.MustCompile(`[\pL_][\pL\pN_$]*`)
	// serverError matches the severity with which an error begins. One in another language counts in a text with a SQLSTATE. The error
	// lasts to the end of its text.
	serverError     = regexp.MustCompile(`\b(ERROR|FATAL|PANIC|WARNING): `)
	translatedError = regexp.MustCompile(`(^|\s)[\p{Lu}\p{Lo}\p{Lm}]{2,}: `)
	// errorPart matches what an error keeps, or else a word. The server invents the names of constraints.
	errorPart = regexp.MustCompile(`(SQLSTATE [0-9A-Z]{5}\b|[\w.-]+\.(?:sql|load):\d+: |(?:constraint|index) "\w+_(?:pkey|key|fkey|check|excl|idx|not_null)\d*")|` + errorWord.String())
	// echoedInput matches the end of a message such as that for invalid input, which is a value even if it is a known word.
	echoedInput = regexp.MustCompile(`: ".*?("( \(SQLSTATE|$)|$)`)
	// goString is how a script's error quotes a variable. quotedValue also matches a string of SQL, but no apostrophe.
	goString    = regexp.MustCompile(`"([^"\\]|\\.)*"`)
	quotedValue = regexp.MustCompile(`(\B|\b[Ee])'([^']|'')*('|$)|` + goString.String())
	hiddenRun   = regexp.MustCompile(`\?([ ,:']+\?)+`)
)

// New returns a Redactor that knows only common words. One that is off changes nothing.
func New(isOff bool) *Redactor {
	r := &Redactor{known: map[string]bool{}, isOff: isOff}
	r.allowWords(messageWords)
	return r
}

func (r *Redactor) allowWords(text string) {
	for _, w := range identifier.FindAllString(strings.ToLower(text), -1) {
		r.known[w] = true
	}
}

// AllowStatements allows the keywords and names of some SQL.
func (r *Redactor) AllowStatements(statements ...string) {
	for _, sql := range statements {
		r.allowWords(sqllex.WithoutValues(sql))
	}
}

// AllowCatalog allows the names of a database's objects.
func (r *Redactor) AllowCatalog(ctx context.Context, config *pgconn.Config) error {
	return sqladdress.With(ctx, config, func(conn *pgconn.PgConn) error {
		names, err := sqlrows.Text(ctx, conn, `select relname from pg_class union select attname from pg_attribute where attrelid >= 16384
			union select conname from pg_constraint union select proname from pg_proc where oid >= 16384 union select typname from pg_type
			union select nspname from pg_namespace`)
		r.allowWords(names)
		return err
	})
}

// isKnown reports whether a word is known, or consists of known ones as o.total and not-null do.
func (r *Redactor) isKnown(word string) bool {
	for part := range strings.FieldsFuncSeq(strings.ToLower(word), func(c rune) bool { return strings.ContainsRune(".-/<>+*|~ ", c) }) {
		if !r.known[part] {
			return false
		}
	}
	return true
}

// text returns a sentence with ? for each match of quotes and each password, and for each unknown word of a server's error.
func (r *Redactor) text(text string, quotes *regexp.Regexp) string {
	if r.isOff {
		return text
	}
	own, answer := text, ""
	at := serverError.FindStringIndex(text)
	if at == nil && strings.Contains(text, "SQLSTATE") {
		at = translatedError.FindStringIndex(text)
	}
	if at != nil {
		own, answer = text[:at[1]], text[at[1]:]
	}
	own = quotes.ReplaceAllStringFunc(own, func(quoted string) string {
		if quoted[0] == '"' && r.isKnown(strings.Trim(quoted, `"`)) {
			return quoted
		}
		return "?"
	})
	answer = errorPart.ReplaceAllStringFunc(echoedInput.ReplaceAllString(answer, `: "?"$2`), func(part string) string {
		if errorPart.FindStringSubmatch(part)[1] != "" || r.isKnown(part) {
			return part
		}
		return "?"
	})
	return publish.WithoutCredentials(own) + hiddenRun.ReplaceAllString(answer, "?")
}

// Error redacts the error that has ended the gate. That of a login has no values, and no names are known by then.
func (r *Redactor) Error(err error) error {
	if errors.As(err, new(*pgconn.ConnectError)) {
		return err
	}
	return errors.New(r.text(err.Error(), goString)) // single quotes are those of our advice
}

// Message redacts a text that may have the error of a server, for a file of load or versus. Other texts stay as they are.
func Message(text string) string {
	if !serverError.MatchString(text) && !strings.Contains(text, "SQLSTATE") {
		return text
	}
	return common().text(text, goString)
}

var common = sync.OnceValue(func() *Redactor { return New(false) })

// Fields redacts all exported strings that a value leads to, so that no field of a report can be forgotten.
func (r *Redactor) Fields(v reflect.Value) {
	switch v.Kind() {
	case reflect.String:
		v.SetString(r.text(v.String(), quotedValue))
	case reflect.Pointer:
		r.Fields(v.Elem())
	case reflect.Slice:
		for i := range v.Len() {
			r.Fields(v.Index(i))
		}
	case reflect.Struct:
		for field, value := range v.Fields() {
			if field.IsExported() || field.Anonymous {
				r.Fields(value)
			}
		}
	}
}

// shownCharacters bounds a statement.
const shownCharacters = 70

// SQL returns a statement for a report. Its values must go before it is cut to one line, where the end of a comment is lost.
func SQL(sql string) string {
	return statementtimes.Key{Text: sqllex.WithoutValues(sql)}.Short(shownCharacters)
}

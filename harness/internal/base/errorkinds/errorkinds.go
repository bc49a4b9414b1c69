package errorkinds

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

const (
	// maxErrorKinds bounds the distinct kinds. Further errors are counted together.
	maxErrorKinds = 10
	// maxKindText bounds the name of a kind.
	maxKindText = 80
	// maxExampleRunes bounds an example, which may quote a large value.
	maxExampleRunes = 300
	otherErrors     = "others"
)

// A Counts counts failed operations by kind of error. The zero value is ready. Counting a known kind does not
// allocate, as it can happen in the measured process.
type Counts map[string]*Kind

// A Kind is a kind of error, and how many operations failed with it.
type Kind struct {
	Name  string
	Count int64
	// Example is the first message of a SQLSTATE. Other kinds have none: their name is their message. Name and Example are Printable.
	Example string
}

// Add counts a failed operation under the kind of err. It keeps the first message of a SQLSTATE as its example.
func (k *Counts) Add(err error) {
	var space [2 * maxKindText]byte
	key := appendKind(space[:0], err)
	if kind := (*k)[string(key)]; kind != nil {
		kind.Count++
		return
	}
	if kind := k.entry(string(key)); kind.Name != otherErrors {
		kind.Count, kind.Example = 1, exampleOf(err)
	} else {
		kind.Count++
	}
}

// Merge adds the counts of others, and their examples for kinds that have none.
func (k *Counts) Merge(others Counts) {
	for key, other := range others {
		kind := k.entry(key)
		if kind.Count += other.Count; kind.Name != otherErrors {
			kind.Example = cmp.Or(kind.Example, other.Example)
		}
	}
}

// Total returns the number of all errors.
func (k Counts) Total() (all int64) {
	for _, kind := range k {
		all += kind.Count
	}
	return all
}

// entry returns the kind with a key, and adds it if it is new. If there are maxErrorKinds already, a new key gets otherErrors.
func (k *Counts) entry(key string) *Kind {
	if *k == nil {
		*k = Counts{}
	}
	if (*k)[key] == nil && len(*k) >= maxErrorKinds {
		key = otherErrors
	}
	if (*k)[key] == nil {
		(*k)[key] = &Kind{Name: Printable(key)}
	}
	return (*k)[key]
}

// List returns the kinds, most frequent first.
func (k Counts) List() []Kind {
	var kinds []Kind
	for _, kind := range k {
		kinds = append(kinds, *kind)
	}
	slices.SortFunc(kinds, func(a, b Kind) int { return cmp.Or(cmp.Compare(b.Count, a.Count), strings.Compare(a.Name, b.Name)) })
	return kinds
}

// String lists the kinds, most frequent first.
func (k Counts) String() string {
	var texts []string
	for _, kind := range k.List() {
		texts = append(texts, fmt.Sprintf("%d x %s", kind.Count, kind.Name))
	}
	return strings.Join(texts, ", ")
}

// A databaseError is the answer of a database server to a statement that has failed.
type databaseError interface {
	error
	SQLState() string
}

// exampleOf returns the message of a database error, shortened and Printable. It returns "" for other errors.
func exampleOf(err error) string {
	if _, ok := errors.AsType[databaseError](err); !ok {
		return ""
	}
	text := err.Error()
	if utf8.RuneCountInString(text) > maxExampleRunes {
		text = fmt.Sprintf("%.*s...", maxExampleRunes, text)
	}
	return Printable(text)
}

// Printable returns a message as one line that cannot control a terminal. Line ends, other control characters and invalid bytes become
// Go's escapes, such as \n and \x1b. Messages of servers quote the data of their users.
func Printable(text string) string {
	var b strings.Builder
	for text != "" {
		r, size := utf8.DecodeRuneInString(text)
		if r != utf8.RuneError && strconv.IsGraphic(r) {
			b.WriteRune(r)
		} else {
			b.WriteString(strings.Trim(strconv.Quote(text[:size]), `"`))
		}
		text = text[size:]
	}
	return b.String()
}

// appendKind appends the kind of an error: the SQLSTATE of a database error, "timeout", or the first line of
// the text without its variable parts.
func appendKind(to []byte, err error) []byte {
	if state, ok := errors.AsType[databaseError](err); ok {
		return append(append(to, "SQLSTATE "...), state.SQLState()...)
	}
	network, ok := errors.AsType[net.Error](err)
	switch {
	case ok && network.Timeout(), errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded):
		return append(to, "timeout"...)
	case errors.Is(err, context.Canceled):
		return append(to, "canceled"...)
	}
	text, _, _ := strings.Cut(err.Error(), "\n")
	position := 0
	if in, ok := err.(scriptError); ok { // not a wrapped one: the position counts from the start of the message
		if position = min(in.Position(), len(text)); in.IsKind() {
			position = len(text)
		}
	}
	to, text = append(to, text[:position]...), text[position:]
	for len(text) > 0 {
		if len(to) >= maxKindText && utf8.RuneStart(text[0]) {
			return append(to, "..."...)
		}
		if n := variablePrefixLen(text); n > 0 {
			to, text = append(to, '_'), text[n:]
			continue
		}
		to, text = append(to, text[0]), text[1:]
	}
	return to
}

// A scriptError is an error at a line of a script.
type scriptError interface {
	// Position returns the length of the start of the message that names the line, such as "order.sql:3".
	Position() int
	// IsKind reports whether no part of the message varies.
	IsKind() bool
}

// variablePrefixLen returns the length of a number, an address or a quoted value at the start of a text, 0 if
// there is none. These differ between errors of the same kind.
func variablePrefixLen(text string) int {
	switch text[0] {
	case '"', '\'', '`':
		if end := strings.IndexByte(text[1:], text[0]); end >= 0 {
			return end + 2
		}
		return 0
	}
	n, digits := 0, 0
	if strings.HasPrefix(text, "0x") {
		n, digits = len("0x"), 1
	}
	for ; n < len(text); n++ {
		c := text[n]
		if '0' <= c && c <= '9' {
			digits++
		} else if !('a' <= c && c <= 'f' || 'A' <= c && c <= 'F' || digits > 0 && (c == '.' || c == ':')) {
			break
		}
	}
	if digits == 0 {
		return 0
	}
	return n
}

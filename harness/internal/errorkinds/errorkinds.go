package errorkinds

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"unicode/utf8"
)

const (
	// maxErrorKinds bounds the distinct kinds. Further errors are counted together.
	maxErrorKinds = 10
	// maxKindText bounds the name of a kind.
	maxKindText = 80
	otherErrors = "others"
)

// A Counts counts failed operations by kind of error. The zero value is ready. Counting a known kind does not
// allocate, as it can happen in the measured process.
type Counts map[string]*int64

// Add counts a failed operation.
func (k *Counts) Add(err error) {
	var space [2 * maxKindText]byte
	kind := appendKind(space[:0], err)
	if n := (*k)[string(kind)]; n != nil {
		*n++
		return
	}
	k.add(string(kind), 1)
}

// Merge adds the counts of others.
func (k *Counts) Merge(others Counts) {
	for kind, n := range others {
		k.add(kind, *n)
	}
}

// Total returns the number of all errors.
func (k Counts) Total() (all int64) {
	for _, n := range k {
		all += *n
	}
	return all
}

// add adds n to a kind, or to otherErrors if the kind is new and there are maxErrorKinds already.
func (k *Counts) add(kind string, n int64) {
	if *k == nil {
		*k = Counts{}
	}
	if (*k)[kind] == nil && len(*k) >= maxErrorKinds {
		kind = otherErrors
	}
	if (*k)[kind] == nil {
		(*k)[kind] = new(int64)
	}
	*(*k)[kind] += n
}

// A Kind is a kind of error, and how many operations failed with it.
type Kind struct {
	Name  string
	Count int64
}

// List returns the kinds, most frequent first.
func (k Counts) List() []Kind {
	var kinds []Kind
	for name, n := range k {
		kinds = append(kinds, Kind{name, *n})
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

// appendKind appends the kind of an error: the SQLSTATE of a database error, "timeout", or the first line of
// the text without its variable parts.
func appendKind(to []byte, err error) []byte {
	if state, ok := errors.AsType[interface {
		error
		SQLState() string
	}](err); ok {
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
	position := positionLen(text)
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

// positionLen returns the length of a position in a script, such as "order.sql:3", at the start of a message, 0 if there is none.
// Its digits do not vary.
func positionLen(text string) int {
	position, _, found := strings.Cut(text, ": ")
	file := strings.TrimRight(position, "0123456789")
	if !found || !strings.HasSuffix(file, ".sql:") && !strings.HasSuffix(file, ".load:") {
		return 0
	}
	return len(position)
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

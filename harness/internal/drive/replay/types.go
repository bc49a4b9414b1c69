package replay

import (
	"errors"
	"regexp"
	"slices"
	"strconv"
	"sync"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/phantomdb/phantomdb/harness/internal/read/serverlog"
)

// parameterTypes has the types that a replay declares for the parameters of statements. The log lacks those that the client declared. So
// the server infers them, and where it cannot, they are guessed from the values.
type parameterTypes struct {
	mu     sync.RWMutex
	byText map[string][]uint32 // guarded by mu; the lists do not change
}

// of returns the types for a statement, nil if the server infers all.
func (p *parameterTypes) of(sql string) []uint32 {
	p.mu.RLock()
	defer p.mu.RUnlock()
	return p.byText[sql]
}

var namedParameter = regexp.MustCompile(`\$(\d+)`)

// learn declares more types for a statement that failed for lack of them with the types tried. It reports whether to try again.
func (p *parameterTypes) learn(st *serverlog.Statement, tried []uint32, err error) bool {
	answer, ok := errors.AsType[*pgconn.PgError](err)
	if !ok || !slices.Contains([]string{"42P18", "42P08", "42725", "42804"}, answer.Code) {
		return false
	}
	types, changed := make([]uint32, len(st.Parameters)), false
	copy(types, tried)
	named := namedParameter.FindStringSubmatch(answer.Message)
	for i, v := range st.Parameters {
		guess := typeOfValue(v)
		// An error that names no parameter is about an operator or a function. A string may be of any type there.
		if types[i] == 0 && (named != nil && named[1] == strconv.Itoa(i+1) || named == nil && guess != pgtype.TextOID) {
			types[i], changed = guess, true
		}
	}
	if changed {
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.byText == nil {
			p.byText = map[string][]uint32{}
		}
		p.byText[st.SQL] = types
	}
	return changed
}

var decimal = regexp.MustCompile(`^-?\d+(\.\d+)?$`)

// typeOfValue returns the type that a constant with the text of a parameter would have in SQL. It is text unless that is a number.
func typeOfValue(v []byte) uint32 {
	n, err := strconv.ParseInt(string(v), 10, 64)
	switch {
	case err == nil && n == int64(int32(n)):
		return pgtype.Int4OID
	case err == nil:
		return pgtype.Int8OID
	case decimal.Match(v):
		return pgtype.NumericOID
	}
	return pgtype.TextOID
}

package serverlog

import (
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqllex"
)

// A Statement is what a client sent.
type Statement struct {
	SQL string
	// IsExtended says that it came by the extended protocol.
	IsExtended bool
	// Name is that of the prepared statement of the extended protocol. The unnamed one has none.
	Name string
	// Parameters are those of the extended protocol. Nil is a null.
	Parameters [][]byte
	// Prepare is the PREPARE behind the name of an EXECUTE, if the log has it.
	Prepare string
	// Lacks is the information that the log lacks to replay the statement.
	Lacks Lack
	// IsRejected says that the server failed to parse or bind it. The log then has neither its protocol nor its parameters.
	IsRejected bool
	// MayBeCut says that a parameter looks truncated by log_parameter_max_length.
	MayBeCut bool
}

// A Lack is a reason why a logged statement cannot be replayed.
type Lack string

// The reasons.
const (
	CopyData   Lack = "COPY FROM STDIN, whose data is not in the log"
	Parameters Lack = "statements without their parameters (log_parameter_max_length)"
	FastPath   Lack = "function calls by the fast-path protocol"
)

// parseStatement reads a message of the log. It returns nil if the message has no statement, or repeats that of another message:
// the following rows of a cursor, and the parts of the extended protocol before the execution.
func parseStatement(message, detail string) *Statement {
	if rest, ok := strings.CutPrefix(message, "duration: "); ok { // log_min_duration_statement, for statements that log_statement omits
		_, message, _ = strings.Cut(rest, " ms  ")
	}
	if strings.HasPrefix(message, "fastpath function call: ") {
		return &Statement{Lacks: FastPath}
	}
	s := &Statement{}
	if sql, ok := strings.CutPrefix(message, "statement: "); ok {
		s.SQL = sql
		if text, ok := strings.CutPrefix(detail, "prepare: "); ok {
			s.Prepare = text
		}
	} else {
		rest, ok := strings.CutPrefix(message, "execute ")
		name, sql, hasText := strings.Cut(rest, ": ")
		if !ok || !hasText || strings.HasPrefix(rest, "fetch from ") {
			return nil
		}
		name, _, _ = strings.Cut(name, "/") // the portal
		if name == "<unnamed>" {
			name = ""
		}
		s.SQL, s.IsExtended, s.Name = sql, true, name
		s.readParameters(detail)
	}
	if hasCopyFromStdin(s.SQL) {
		s.Lacks = CopyData
	}
	return s
}

// readParameters parses the parameters in the detail of a log record. It sets Lacks if they are missing or malformed.
func (s *Statement) readParameters(detail string) {
	var err error
	if _, list, ok := strings.Cut(detail, "arameters: "); ok { // Parameters since PostgreSQL 16
		s.Parameters, s.MayBeCut, err = parseParameters(list)
	}
	if err != nil || len(s.Parameters) == 0 && usesParameters(s.SQL) {
		s.Lacks = Parameters
	}
}

// parameter matches $1, but not the end of a name such as a$1.
var parameter = regexp.MustCompile(`(^|[^\w$[:^ascii:]])\$[1-9]`)

// usesParameters reports whether a statement needs parameters. In the body of a function or a PREPARE, $1 refers to its own.
func usesParameters(sql string) bool {
	return strings.Contains(sql, "$") && !slices.Contains([]string{"create", "do", "prepare"}, FirstWord(sql)) && parameter.MatchString(sqllex.WithoutLiterals(sql))
}

var errParameters = errors.New("expected parameters such as $1 = '5', $2 = NULL")

// parseParameters reads "$1 = '5', $2 = NULL".
func parseParameters(text string) (all [][]byte, mayBeCut bool, err error) {
	for n := 1; text != ""; n++ {
		rest, ok := strings.CutPrefix(text, "$"+strconv.Itoa(n)+" = ")
		if !ok {
			return nil, false, errParameters
		}
		var value []byte
		if after, isNull := strings.CutPrefix(rest, "NULL"); isNull {
			rest = after
		} else {
			if value, rest, ok = cutQuoted(rest); !ok {
				return nil, false, errParameters
			}
			mayBeCut = mayBeCut || strings.HasSuffix(string(value), "...")
		}
		all = append(all, value)
		text = strings.TrimPrefix(rest, ", ")
	}
	return all, mayBeCut, nil
}

// cutQuoted parses an SQL string literal at the start of text, and returns its value and the rest.
func cutQuoted(text string) (value []byte, rest string, ok bool) {
	if !strings.HasPrefix(text, "'") {
		return nil, text, false
	}
	value = []byte{}
	for i := 1; i < len(text); i++ {
		if text[i] == '\'' {
			if i++; i == len(text) || text[i] != '\'' {
				return value, text[i:], true
			}
		}
		value = append(value, text[i])
	}
	return nil, text, false
}

// FirstWord returns the first word of a statement in lower case, after comments and parentheses.
func FirstWord(sql string) string {
	const skipped = " \t\r\n(;"
	if sql = strings.TrimLeft(sql, skipped); strings.HasPrefix(sql, "--") || strings.HasPrefix(sql, "/*") {
		sql = strings.TrimLeft(sqllex.WithoutLiterals(sql), skipped)
	}
	if n := strings.IndexFunc(sql, func(r rune) bool { return r != '_' && (r|0x20 < 'a' || r|0x20 > 'z') }); n >= 0 {
		sql = sql[:n]
	}
	return strings.ToLower(sql)
}

// hasCopyFromStdin reports whether one of the statements of a text is COPY FROM STDIN.
func hasCopyFromStdin(sql string) bool {
	if !strings.Contains(strings.ToLower(sql), "stdin") {
		return false
	}
	for part := range strings.SplitSeq(sqllex.WithoutLiterals(sql), ";") {
		if FirstWord(part) == "copy" {
			words := strings.Fields(strings.ToLower(part))
			for i, word := range words {
				if i > 0 && words[i-1] == "from" && strings.HasPrefix(word, "stdin") {
					return true
				}
			}
		}
	}
	return false
}

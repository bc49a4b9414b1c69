package parse

import (
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/cespare/xxhash/v2"

	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// MaxBytes is the maximum length of a statement.
const MaxBytes = 64 << 20

// spareBytes and spareConstants bound the capacity that Trim keeps for the next statement.
const spareBytes, spareConstants = 16 << 10, 512

// A Class is the lexical class of a constant.
type Class byte

// The classes, as letters of the text without constants.
const (
	Integer Class = 'i' // a number that fits in 32 bits
	Long    Class = 'l' // a number that fits in 64 bits
	Decimal Class = 'd' // any other number
	String  Class = 's' // a string; the context determines its type
	Bits    Class = 'b' // a bit string
)

// A Constant is a literal of a statement.
type Constant struct {
	Class      Class
	Start, End int // byte offsets in the statement
}

// A Scanner separates a statement's constants from its text. The zero Scanner is ready for use. A reused one
// does not allocate.
type Scanner struct {
	// Constants are the constants of the statement, in order.
	Constants []Constant
	// Params is the highest number of a parameter such as $1.
	Params int

	sql  string // the statement
	text []byte
}

// Text returns the normalized statement: without constants, comments and unnecessary white space, and in lower
// case outside of quotes. Statements with the same text differ only in their constants, which have the same
// classes. It is valid until the next Scan.
func (s *Scanner) Text() []byte { return s.text }

// Scanned reports whether the scanner holds the result for sql.
func (s *Scanner) Scanned(sql string) bool { return s.sql == sql }

// Fingerprint returns a hash of Text.
func (s *Scanner) Fingerprint() uint64 { return xxhash.Sum64(s.text) }

// Trim invalidates the result of the scan, and frees the buffers if a long statement has grown them.
func (s *Scanner) Trim() {
	s.sql = ""
	if cap(s.text) > spareBytes || cap(s.Constants) > spareConstants {
		*s = Scanner{}
	}
}

func errTooLong(sql string) error {
	return sqlstate.New(sqlstate.ProgramLimit, "statement of %d bytes is too long, expected at most %d", len(sql), MaxBytes).
		With("", "Use parameters for long values, or COPY for many rows.")
}

// Scan splits a statement into its normalized Text and its Constants, and sets Params. It fails only for a statement
// above MaxBytes: Parse reports syntax errors.
func (s *Scanner) Scan(sql string) error {
	s.Constants, s.Params, s.text, s.sql = s.Constants[:0], 0, s.text[:0], sql
	if len(sql) > MaxBytes {
		return errTooLong(sql)
	}
	for i := 0; i < len(sql); {
		i = s.token(sql, i)
	}
	for n := len(s.text); n > 0 && (s.text[n-1] == ';' || s.text[n-1] == ' '); n-- {
		s.text = s.text[:n-1]
	}
	return nil
}

// Character classes.
const (
	other = iota
	space
	letter // including all non-ASCII bytes
	digit
	operator
)

// charClasses has the character class of each byte.
var charClasses = func() (t [256]byte) {
	for i := range t {
		switch c := byte(i); {
		case strings.IndexByte(" \t\n\r\f\v", c) >= 0:
			t[i] = space
		case c >= 'a' && c <= 'z', c >= 'A' && c <= 'Z', c == '_', c >= utf8.RuneSelf:
			t[i] = letter
		case c >= '0' && c <= '9':
			t[i] = digit
		case strings.IndexByte("~!@#^&|`?+-*/%<>=", c) >= 0:
			t[i] = operator
		}
	}
	return t
}()

// token scans the token at i, appends its normalized form to the text, and returns its end. It skips white space and
// comments. It writes a space after each token, so that two tokens never look like one.
func (s *Scanner) token(sql string, i int) int {
	c := sql[i]
	switch charClasses[c] {
	case space:
		return i + 1
	case letter:
		return s.word(sql, i)
	case digit:
		return s.number(sql, i)
	case operator:
		if end := endOfComment(sql, i); end > i {
			return end
		}
		end := i + 1
		for end < len(sql) && charClasses[sql[end]] == operator && endOfComment(sql, end) == end {
			end++
		}
		s.text = append(append(s.text, sql[i:end]...), ' ')
		return end
	}
	switch {
	case c == '\'':
		return s.addConstant(String, i, endOfQuoted(sql, i, false))
	case c == '"':
		end := endOfQuoted(sql, i, false)
		s.text = append(append(s.text, sql[i:end]...), ' ')
		return end
	case strings.HasPrefix(sql[i:], ".."):
		s.text = append(s.text, ".. "...)
		return i + 2
	case c == '.' && i+1 < len(sql) && charClasses[sql[i+1]] == digit:
		return s.number(sql, i)
	case c == '$':
		return s.dollar(sql, i)
	}
	s.text = append(s.text, c, ' ')
	return i + 1
}

// endOfComment returns the end of the comment that begins at i, or i if there is none.
func endOfComment(sql string, i int) int {
	rest := sql[i:]
	if strings.HasPrefix(rest, "--") {
		if n := strings.IndexAny(rest, "\n\r"); n >= 0 {
			return i + n
		}
		return len(sql)
	}
	if !strings.HasPrefix(rest, "/*") {
		return i
	}
	for depth := 0; ; {
		switch rest := sql[i:]; {
		case strings.HasPrefix(rest, "/*"):
			depth, i = depth+1, i+2
		case strings.HasPrefix(rest, "*/"):
			depth, i = depth-1, i+2
			if depth == 0 {
				return i
			}
		case rest == "":
			return i
		default:
			i++
		}
	}
}

// word appends the name or keyword at i to the text in lower case, or records a string constant with a prefix such as E.
// It returns the end of the token.
func (s *Scanner) word(sql string, i int) int {
	end := i + 1
	for end < len(sql) && (charClasses[sql[end]] == letter || charClasses[sql[end]] == digit || sql[end] == '$') {
		end++
	}
	if end < len(sql) && (sql[end] == '\'' || sql[end] == '&') {
		switch word := sql[i:end]; {
		case sql[end] == '&' && (word == "u" || word == "U") && end+1 < len(sql) && (sql[end+1] == '\'' || sql[end+1] == '"'):
			// Keep it in the text, because a following UESCAPE clause changes its meaning.
			stop := endOfQuoted(sql, end+1, false)
			s.text = append(append(s.text, sql[i:stop]...), ' ')
			return stop
		case sql[end] == '&':
		case word == "e" || word == "E":
			return s.addConstant(String, i, endOfQuoted(sql, end, true))
		case word == "n" || word == "N":
			return s.addConstant(String, i, endOfQuoted(sql, end, false))
		case word == "b" || word == "B" || word == "x" || word == "X":
			return s.addConstant(Bits, i, endOfQuoted(sql, end, false))
		}
	}
	for j := i; j < end; j++ {
		c := sql[j]
		if c >= 'A' && c <= 'Z' {
			c += 'a' - 'A'
		}
		s.text = append(s.text, c)
	}
	s.text = append(s.text, ' ')
	return end
}

// endOfQuoted returns the end of the quoted string that begins at i, including its continuation on further
// lines.
func endOfQuoted(sql string, i int, escapes bool) int {
	quote := sql[i]
	for i++; i < len(sql); i++ {
		switch {
		case escapes && sql[i] == '\\':
			i++
		case sql[i] != quote:
		case i+1 < len(sql) && sql[i+1] == quote:
			i++
		default:
			if next := continuedString(sql, i+1); quote == '\'' && next > 0 {
				i = next
				continue
			}
			return i + 1
		}
	}
	return len(sql)
}

// continuedString returns the start of the string that continues the one that ended before i. Only white space
// with a newline may be between them. It returns 0 if there is none.
func continuedString(sql string, i int) int {
	line := false
	for ; i < len(sql); i++ {
		switch {
		case sql[i] == '\n' || sql[i] == '\r':
			line = true
		case charClasses[sql[i]] == space:
		case line && strings.HasPrefix(sql[i:], "--"):
			i = endOfComment(sql, i) - 1
		case line && sql[i] == '\'':
			return i
		default:
			return 0
		}
	}
	return 0
}

// dollar appends the parameter at i to the text and updates Params, or records a dollar-quoted string as a constant. It
// returns the end of the token.
func (s *Scanner) dollar(sql string, i int) int {
	end := i + 1
	for end < len(sql) && charClasses[sql[end]] == digit {
		end++
	}
	if end > i+1 {
		n, err := strconv.Atoi(sql[i+1 : end])
		if err == nil {
			s.Params = max(s.Params, n)
		}
		s.text = append(append(s.text, sql[i:end]...), ' ')
		return end
	}
	for end < len(sql) && (charClasses[sql[end]] == letter || end > i+1 && charClasses[sql[end]] == digit) {
		end++
	}
	if end == len(sql) || sql[end] != '$' {
		s.text = append(s.text, '$', ' ')
		return i + 1
	}
	tag := sql[i : end+1]
	n := strings.Index(sql[end+1:], tag)
	if n < 0 {
		return s.addConstant(String, i, len(sql))
	}
	return s.addConstant(String, i, end+1+n+len(tag))
}

// number records the numeric literal at i as an Integer, Long or Decimal constant, and returns its end.
func (s *Scanner) number(sql string, i int) int {
	end, class := i, Integer
	digits := func() {
		for end < len(sql) && (charClasses[sql[end]] == digit || sql[end] == '_' && end+1 < len(sql) && charClasses[sql[end+1]] == digit) {
			end++
		}
	}
	if end+2 < len(sql) && sql[end] == '0' && strings.IndexByte("xXoObB", sql[end+1]) >= 0 {
		for end += 2; end < len(sql) && (charClasses[sql[end]] == digit || charClasses[sql[end]] == letter); {
			end++
		}
	} else {
		digits()
		if end < len(sql) && sql[end] == '.' && !strings.HasPrefix(sql[end:], "..") {
			end, class = end+1, Decimal
			digits()
		}
		if end < len(sql) && sql[end]|0x20 == 'e' {
			at := end + 1
			if at < len(sql) && (sql[at] == '+' || sql[at] == '-') {
				at++
			}
			if at < len(sql) && charClasses[sql[at]] == digit {
				end, class = at, Decimal
				digits()
			}
		}
	}
	if class == Integer && end-i > 9 {
		switch n, err := strconv.ParseInt(trimLeadingZeros(sql[i:end]), 0, 64); {
		case err != nil:
			class = Decimal
		case n != int64(int32(n)):
			class = Long
		}
	}
	return s.addConstant(class, i, end)
}

// trimLeadingZeros removes leading zeros, which would make a literal octal for Go.
func trimLeadingZeros(text string) string {
	if len(text) > 1 && charClasses[text[1]] != letter || text == "0" {
		if t := strings.TrimLeft(text, "0_"); t != "" {
			return t
		}
		return "0"
	}
	return text
}

// addConstant records a constant, writes its placeholder to the text, and returns its end.
func (s *Scanner) addConstant(class Class, start, end int) int {
	s.Constants = append(s.Constants, Constant{class, start, end})
	s.text = append(s.text, '?', byte(class), ' ')
	return end
}

// Value returns the value of a constant. That of a String is a text. It returns an error for a bit string, for a malformed
// constant, and for a Decimal beyond the range of a numeric.
func (c Constant) Value(sql string) (value.Value, error) {
	text := sql[c.Start:c.End]
	switch c.Class {
	case Integer, Long:
		n, err := strconv.ParseInt(trimLeadingZeros(text), 0, 64)
		if err != nil {
			return value.Value{}, c.errMalformed()
		}
		if c.Class == Integer {
			return value.NewInt(value.Int4, n), nil
		}
		return value.NewInt(value.Int8, n), nil
	case Decimal:
		return value.Parse(strings.ReplaceAll(text, "_", ""), value.Type{Kind: value.Numeric})
	case String:
		if text, ok := unquote(text); ok {
			return value.Parse(text, value.Type{Kind: value.Text})
		}
	}
	return value.Value{}, c.errMalformed()
}

// Negative returns the negative value of a constant after a minus sign. It returns an error if the constant has
// another type without the sign: -2147483648 is an int, but 2147483648 is not.
func (c Constant) Negative(sql string) (value.Value, error) {
	v, err := c.Value(sql)
	switch {
	case err != nil:
		return v, err
	case c.Class == Integer, c.Class == Long && v.Int() != 1<<31:
		return value.NewInt(v.Kind(), -v.Int()), nil
	case c.Class == Decimal && v.String() != "9223372036854775808":
		return value.Parse("-"+v.String(), value.Type{Kind: value.Numeric})
	}
	return value.Value{}, c.errMalformed()
}

func (c Constant) errMalformed() error {
	return sqlstate.New(sqlstate.SyntaxError, "syntax error in a constant").At(c.Start + 1)
}

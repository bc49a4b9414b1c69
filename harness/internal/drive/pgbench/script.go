package pgbench

import (
	"errors"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/publish"
	"github.com/phantomdb/phantomdb/harness/internal/read/statementtimes"
)

// A Script is a transaction of a workload: statements, and backslash commands between them.
type Script struct {
	// Name is what errors begin with: the file's name.
	Name string
	// Title tells scripts of one file apart. Parse leaves it empty.
	Title  string
	steps  []step
	source scriptText
}

// Statements yields the line and the text of each statement. A nil script has none.
func (s *Script) Statements() iter.Seq2[int, string] {
	return func(yield func(int, string) bool) {
		for i := 0; s != nil && i < len(s.steps); i++ {
			if x := &s.steps[i]; x.action == send && !yield(x.line, x.statement.text) {
				return
			}
		}
	}
}

// Has reports whether a statement is one of the script.
func (s *Script) Has(k statementtimes.Key) bool {
	return s.Name == k.Script && slices.ContainsFunc(s.steps, func(x step) bool { return x.line == k.Line })
}

// A step sends a statement or executes a backslash command. Conditions are jumps.
type step struct {
	action     action
	line       int
	statement  *statement
	variable   string // of \set
	expression expression
	sleep      sleep
	target     int        // the next step, after a jump
	text       *statement // of \text, and a row of a table
	choices    []string   // of \pick
	most       expression // of \letters
	sample     *sample
}

type action uint8

const (
	send action = iota
	set
	pause
	jump
	jumpUnless // the expression is true
	startPipeline
	syncPipeline
	endPipeline
	setText
	setLetters
	setPick
	setSample
	setDate
	setTime
	repeat
	endRepeat
	emitRow
)

// A sleep lasts a number of units, which may come from a variable.
type sleep struct {
	count    int64
	variable string
	unit     time.Duration
}

// An Error is an error in a script, with its position.
type Error struct {
	Script string
	Line   int
	// Unknown says that the connection broke, and that the script, or a part of it, may have been committed.
	Unknown bool
	// Partial says that a transaction of the script was committed before the error.
	Partial bool
	Err     error
	// given has the values of -D. A server's message may repeat them, and ends up in reports.
	given []string
}

func (e *Error) Error() string {
	return fmt.Sprintf("%s:%d: %s", e.Script, e.Line, publish.Message(e.Err.Error(), e.given...))
}

func (e *Error) Unwrap() error { return e.Err }

// IsKind reports whether the whole message names a kind of error: its numbers do not vary.
func (e *Error) IsKind() bool {
	_, ok := errors.AsType[resultError](e.Err)
	return ok
}

// Position returns the length of the script's name and the line at the start of the message.
func (e *Error) Position() int { return len(e.Script) + len(":") + len(strconv.Itoa(e.Line)) }

// Parse parses a script. Errors refer to it as name.
func Parse(name, text string) (*Script, error) { return ParseAt(name, text, 1) }

// ParseAt reads a script that begins at a line of a larger file.
func ParseAt(name, text string, line int) (*Script, error) {
	p := parser{script: &Script{Name: name, source: scriptText{name, text, line}}, sql: sqlLexer{src: text}, line: line}
	if err := p.statements(); err != nil {
		return nil, err
	}
	return p.result()
}

// statements parses all SQL statements and the backslash commands between them, and adds their steps to the script.
func (p *parser) statements() error {
	for p.sql.pos < len(p.sql.src) {
		statement, backslash := p.sql.statement()
		if p.sql.readsStdin {
			return &Error{Script: p.script.Name, Line: p.lineOf(p.sql.begin), Err: errors.New("COPY FROM STDIN: a script has no data for it: expected INSERT")}
		}
		if statement != "" {
			s := newStatement(statement)
			s.traits = p.sql.traits
			p.add(step{action: send, line: p.lineOf(p.sql.begin), statement: s})
		}
		if !backslash {
			continue
		}
		p.lineOf(p.sql.pos)
		if err := p.command(); err != nil {
			return &Error{Script: p.script.Name, Line: p.line, Err: err}
		}
	}
	return nil
}

// result returns the script, or an error if it is empty or a block is not closed.
func (p *parser) result() (*Script, error) {
	if n := len(p.conditions); n > 0 {
		err := errors.New(`\if without \endif`)
		if p.conditions[n-1].repeats {
			err = errors.New(`\repeat without \endrepeat`)
		}
		return nil, &Error{Script: p.script.Name, Line: p.conditions[n-1].line, Err: err}
	}
	if len(p.script.steps) == 0 {
		return nil, fmt.Errorf("%s: no statement and no command", p.script.Name)
	}
	return p.script, nil
}

type parser struct {
	script     *Script
	sql        sqlLexer
	line, at   int // the line of a position in the text
	conditions []condition
	pipeline   bool
}

// A condition is an \if that waits for its \endif, or a \repeat for its \endrepeat.
type condition struct {
	repeats  bool
	line     int
	untaken  int   // the jump that skips the current branch; -1 after \else
	finished []int // the jumps from the ends of branches
}

func (p *parser) add(s step) { p.script.steps = append(p.script.steps, s) }

// lineOf returns the line of a position, which must not be before the last one.
func (p *parser) lineOf(pos int) int {
	if pos > p.at {
		p.line += strings.Count(p.sql.src[p.at:pos], "\n")
		p.at = pos
	}
	return p.line
}

// command parses a backslash command after its backslash, adds its steps to the script, and advances to the next line.
func (p *parser) command() error {
	l := lexer{src: p.sql.src, pos: p.sql.pos}
	name := strings.ToLower(l.word())
	s := step{line: p.line}
	var err error
	switch name {
	case "":
		return p.finishLine(&l)
	case "set":
		s.action = set
		if s.variable = l.word(); !isName(s.variable) {
			return errors.New(`\set: expected the name of a variable and an expression`)
		}
		s.expression, err = parseExpression(&l)
	case "if", "elif":
		s.action = jumpUnless
		if s.expression, err = parseExpression(&l); err == nil {
			err = p.branch(name, s)
		}
	case "else", "endif":
		err = p.branch(name, s)
	case "sleep":
		s.action = pause
		s.sleep, err = parseSleep(&l)
	case "gset", "aset":
		err = p.parseGset(name, l.word())
	case "startpipeline", "syncpipeline", "endpipeline":
		err = p.parsePipelineCommand(name, &s)
	case "shell", "setshell":
		err = errors.New("a workload does not run programs: expected SQL, or a variable that -D sets")
	default:
		err = p.parseExtension(name, &l, &s)
	}
	if err != nil {
		return fmt.Errorf(`\%s: %w`, name, err)
	}
	if s.action != send && name != "if" && name != "elif" {
		p.add(s)
	}
	if err := p.finishLine(&l); err != nil {
		return fmt.Errorf(`\%s: %w`, name, err)
	}
	return nil
}

// finishLine advances to the next line. The rest of this one must be empty.
func (p *parser) finishLine(l *lexer) error {
	if word := l.word(); word != "" {
		return fmt.Errorf("unexpected %q", word)
	}
	l.endLine()
	p.sql.pos = l.pos
	return nil
}

// isName reports whether s is a valid variable name.
func isName(s string) bool {
	for i := range len(s) {
		if !isLetter(s[i]) && (i == 0 || !isDigit(s[i])) {
			return false
		}
	}
	return s != ""
}

// branch parses \if, \elif, \else and \endif: it adds their jumps and patches the targets of earlier ones.
func (p *parser) branch(name string, s step) error {
	if name == "if" {
		p.conditions = append(p.conditions, condition{line: s.line, untaken: len(p.script.steps)})
		p.add(s)
		return nil
	}
	if len(p.conditions) == 0 || p.conditions[len(p.conditions)-1].repeats {
		return errors.New(`there is no \if before it`)
	}
	c := &p.conditions[len(p.conditions)-1]
	if c.untaken < 0 && name != "endif" {
		return errors.New(`expected \endif after \else`)
	}
	if name != "endif" {
		c.finished = append(c.finished, len(p.script.steps))
		p.add(step{action: jump, line: s.line})
	}
	here := len(p.script.steps)
	if c.untaken >= 0 {
		p.script.steps[c.untaken].target = here
	}
	switch c.untaken = -1; name {
	case "elif":
		c.untaken = here
		p.add(s)
	case "endif":
		for _, i := range c.finished {
			p.script.steps[i].target = here
		}
		p.conditions = p.conditions[:len(p.conditions)-1]
	}
	return nil
}

// parseGset parses \gset and \aset, which store the results of the preceding statement in variables.
func (p *parser) parseGset(name, prefix string) error {
	n := len(p.script.steps)
	if n == 0 || p.script.steps[n-1].action != send || p.script.steps[n-1].statement.keeps != nothing {
		return errors.New("expected a statement before it")
	}
	if p.pipeline {
		return errors.New("results are not known within a pipeline")
	}
	s := p.script.steps[n-1].statement
	s.prefix = prefix
	if s.keeps = lastRow; name == "aset" {
		s.keeps = allRows
	}
	return nil
}

// parsePipelineCommand parses \startpipeline, \syncpipeline and \endpipeline.
func (p *parser) parsePipelineCommand(name string, s *step) error {
	if p.pipeline == (name == "startpipeline") {
		return errors.New(map[bool]string{true: "the pipeline before has not ended", false: `there is no \startpipeline before it`}[p.pipeline])
	}
	s.action = map[string]action{"startpipeline": startPipeline, "syncpipeline": syncPipeline, "endpipeline": endPipeline}[name]
	p.pipeline = name != "endpipeline"
	return nil
}

// parseSleep reads "10 ms", "10ms", ":delay us" or "1", which is a second.
func parseSleep(l *lexer) (sleep, error) {
	count, unit := l.word(), l.word()
	given := count
	s := sleep{unit: time.Second}
	if variable, ok := strings.CutPrefix(count, ":"); ok {
		s.variable = variable
	} else {
		digits := len(count) - len(strings.TrimLeft(count, "+-0123456789"))
		if unit == "" {
			count, unit = count[:digits], count[digits:]
		}
		var err error
		if s.count, err = strconv.ParseInt(count, 10, 64); err != nil {
			return s, fmt.Errorf("%q: expected a whole number with the unit us, ms or s", given)
		}
	}
	units := map[string]time.Duration{"": time.Second, "us": time.Microsecond, "ms": time.Millisecond, "s": time.Second}
	var ok bool
	if s.unit, ok = units[strings.ToLower(unit)]; !ok {
		return s, fmt.Errorf("%q is not a unit: expected us, ms or s", unit)
	}
	return s, nil
}

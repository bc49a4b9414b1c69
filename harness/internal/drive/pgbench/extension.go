package pgbench

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/load"
)

// parseExtension parses a command that pgbench does not have into s: \text, \letters, \pick, \sample, \date, \time, \repeat or
// \endrepeat. Any other name is an error.
func (p *parser) parseExtension(name string, l *lexer, s *step) error {
	switch name {
	case "text", "letters", "pick", "date", "time", "repeat":
		if s.variable = l.word(); !isName(s.variable) {
			return errors.New("expected the name of a variable")
		}
	case "endrepeat":
		return p.endRepeat(s)
	case "sample":
	default:
		return errors.New("no such command")
	}
	var err error
	switch name {
	case "text":
		s.action, s.text = setText, newStatement(l.rest())
	case "letters":
		s.action = setLetters
		if s.expression, err = parseWord(l); err == nil {
			s.most, err = parseWord(l)
		}
	case "pick":
		s.action = setPick
		if s.expression, err = parseWord(l); err != nil {
			return err
		}
		for word := l.word(); word != ""; word = l.word() {
			s.choices = append(s.choices, word)
		}
		if len(s.choices) == 0 {
			err = errors.New("expected words to pick from")
		}
	case "sample":
		s.action = setSample
		s.sample, err = parseSample(l)
	case "date", "time":
		s.action = setDate
		if name == "time" {
			s.action = setTime
		}
		s.expression, err = parseExpression(l)
	case "repeat":
		s.action = repeat
		s.expression, err = parseExpression(l)
		p.conditions = append(p.conditions, condition{repeats: true, line: s.line, untaken: len(p.script.steps)})
	}
	return err
}

// rest consumes the rest of the line and returns it, without surrounding blanks.
func (l *lexer) rest() string {
	end := strings.IndexByte(l.src[l.pos:], '\n')
	if end < 0 {
		end = len(l.src) - l.pos
	}
	text := strings.Trim(l.src[l.pos:l.pos+end], blanks)
	l.pos += end
	return text
}

// parseWord reads an expression without blanks.
func parseWord(l *lexer) (expression, error) {
	word := l.word()
	if word == "" {
		return nil, errors.New("expected an expression without blanks")
	}
	return parseExpression(&lexer{src: word})
}

// endRepeat parses \endrepeat, which jumps back to the step after its \repeat.
func (p *parser) endRepeat(s *step) error {
	n := len(p.conditions)
	if n == 0 || !p.conditions[n-1].repeats {
		return errors.New(`there is no \repeat before it`)
	}
	begin := p.conditions[n-1].untaken
	p.conditions = p.conditions[:n-1]
	s.action, s.variable, s.target = endRepeat, p.script.steps[begin].variable, begin+1
	p.script.steps[begin].target = len(p.script.steps) + 1
	return nil
}

// runExtension executes a step that pgbench does not have, and returns the index of the next step.
func (c *Client) runExtension(s *step, next int) (int, error) {
	switch s.action {
	case setText:
		c.setText(s.variable, s.text.substitute(c, (*variable).asText))
	case setLetters:
		return next, c.setRandomLetters(s)
	case setPick:
		return next, c.setChoice(s)
	case setSample:
		c.setSample(s.sample)
	case setDate, setTime:
		return next, c.setTimestamp(s)
	case repeat:
		times, err := c.evaluateInteger(s.expression)
		if err != nil || times < 1 {
			return s.target, err
		}
		c.rounds = append(c.rounds, times)
		c.set(s.variable, newInteger(1))
	case endRepeat:
		i, err := c.value(s.variable)
		if err != nil {
			return next, err
		}
		if last := len(c.rounds) - 1; i.int >= c.rounds[last] {
			c.rounds = c.rounds[:last]
			return next, nil
		}
		c.set(s.variable, newInteger(i.int+1))
		return s.target, nil
	case emitRow:
		c.emit(s.text)
	}
	return next, nil
}

// setRandomLetters runs \letters: it sets a variable to random letters, whose number is uniform between two bounds.
func (c *Client) setRandomLetters(s *step) error {
	least, err := c.evaluateInteger(s.expression)
	if err != nil {
		return err
	}
	most, err := c.evaluateInteger(s.most)
	if err != nil {
		return err
	}
	if least < 0 || most < least || most > maxLetters {
		return fmt.Errorf("%d to %d letters: expected 0 to %d", least, most, maxLetters)
	}
	c.setText(s.variable, c.letters(int(c.rand.uniform(least, most))))
	return nil
}

// setChoice runs \pick: it sets a variable to the word whose index, from 0, is the value of the expression.
func (c *Client) setChoice(s *step) error {
	i, err := c.evaluateInteger(s.expression)
	if err != nil {
		return err
	}
	if i < 0 || i >= int64(len(s.choices)) {
		return fmt.Errorf("word %d: expected 0 to %d", i, len(s.choices)-1)
	}
	c.setText(s.variable, s.choices[i])
	return nil
}

// setTimestamp runs \date and \time: it sets a variable to the text of the date or UTC time that is the
// expression's number of days or seconds after 1970.
func (c *Client) setTimestamp(s *step) error {
	n, err := c.evaluateInteger(s.expression)
	if err != nil {
		return err
	}
	seconds, layout := n, time.DateTime+"+00"
	if s.action == setDate {
		n = max(min(n, maxSeconds), -maxSeconds)
		seconds, layout = n*24*60*60, time.DateOnly
	}
	if seconds < -maxSeconds || seconds > maxSeconds {
		return fmt.Errorf("%d is too far from 1970", n)
	}
	c.setText(s.variable, time.Unix(seconds, 0).UTC().Format(layout))
	return nil
}

// maxLetters bounds a random text, and maxSeconds how far dates are from 1970: their years have four digits.
const (
	maxLetters = 1 << 20
	maxSeconds = 60_000_000_000
)

// setText assigns a string to a variable. Statements of the simple protocol get it in quotes.
func (c *Client) setText(name, text string) {
	if v := c.variables[name]; v != nil {
		*v = variable{text: text, hasText: true, isString: true}
		return
	}
	c.variables[name] = &variable{text: text, hasText: true, isString: true}
}

func (c *Client) evaluateInteger(e expression) (int64, error) {
	v, err := e(c)
	if err != nil {
		return 0, err
	}
	return v.asInteger()
}

// letters returns random lowercase letters: ten from each random number.
func (c *Client) letters(n int) string {
	b := make([]byte, n)
	for i := 0; i < n; {
		for r, k := c.rand.Uint64(), 0; k < 10 && i < n; i, k = i+1, k+1 {
			b[i] = 'a' + byte(r%26)
			r /= 26
		}
	}
	return string(b)
}

// A keyRange names a distribution.
type keyRange struct {
	n      int64
	theta  float64
	latest bool
}

// popularFunction returns random_popular(low, high, theta), which draws from a scrambled Zipfian distribution. With
// latest it returns random_latest, for which the highest numbers are the most popular.
func popularFunction(latest bool) function {
	return function{3, 3, false, func(c *Client, args []value) (value, error) {
		n, err := asIntegers(args[:2])
		if err != nil {
			return value{}, err
		}
		theta, err := args[2].asDouble()
		if err != nil {
			return value{}, err
		}
		if n[0] > n[1] {
			return value{}, fmt.Errorf("%d to %d is an empty range", n[0], n[1])
		}
		keys, err := c.distribution(keyRange{n[1] - n[0] + 1, theta, latest})
		if err != nil {
			return value{}, err
		}
		k := int64(keys.Key(rand.New(&c.rand)))
		if latest {
			return newInteger(n[1] - k), nil
		}
		return newInteger(n[0] + k), nil
	}}
}

// ycsbRanks is the distribution behind YCSB's ScrambledZipfianGenerator, which draws from this many items whatever the size of the table.
var ycsbRanks, _ = load.NewZipfian(10_000_000_000, load.Theta)

// randomYCSB is random_ycsb. As YCSB does, it hashes a rank into the range, so that several ranks share a number.
var randomYCSB = function{2, 2, false, func(c *Client, args []value) (value, error) {
	n, err := asIntegers(args)
	if err != nil {
		return value{}, err
	}
	size := n[1] - n[0] + 1
	if n[0] > n[1] || size <= 0 {
		return value{}, fmt.Errorf("%d to %d is an empty range, or too large", n[0], n[1])
	}
	place := hashFNV1a(int64(ycsbRanks.Key(rand.New(&c.rand))), 0) % size
	return newInteger(n[0] + max(place, -place)), nil
}}

// distribution returns the Zipfian distribution of a range. The popular ranks are scattered over the range unless
// r.latest is set. It caches the last few, because a growing table has another range each time.
func (c *Client) distribution(r keyRange) (load.Keys, error) {
	if k := c.keys[r]; k != nil {
		return k, nil
	}
	var keys load.Keys
	keys, err := load.NewZipfian(uint64(r.n), r.theta)
	if err == nil && !r.latest {
		keys, err = load.Scramble(keys, uint64(r.n))
	}
	if err != nil {
		return nil, err
	}
	if len(c.keys) >= 16 || c.keys == nil {
		c.keys = map[keyRange]load.Keys{}
	}
	c.keys[r] = keys
	return keys, nil
}

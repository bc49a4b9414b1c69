package interleave

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
)

// A Spec has sessions with their steps, and the orders in which to run these.
type Spec struct {
	Setup, Teardown []string
	Sessions        []Session
	Orders          [][]*Step // empty: any that keeps the order within each session
}

// A Session is one connection.
type Session struct {
	Name            string
	Setup, Teardown []string
	Steps           []*Step
}

// A Step is a query string of a session, which is an index of Spec.Sessions.
type Step struct {
	Name, SQL string
	Session   int
}

// specToken matches a comment, a block of SQL, which ends with a brace at the end of a line, the markers of a step, or a word.
var specToken = regexp.MustCompile(`#.*|\{(?s:.*?)\}[ \t]*(?:#.*)?(?:\r?\n|$)|\([^)]*\)|"(?:[^"]|"")*"|[^\s"#({]+`)

// Parse reads a spec. It ignores the markers in a permutation, which only fix the order of the isolation tester's output.
func Parse(text string) (*Spec, error) {
	p := parser{steps: map[string]*Step{}}
	p.tokens = slices.DeleteFunc(specToken.FindAllString(text, -1), func(t string) bool { return t[0] == '#' || t[0] == '(' })
	for len(p.tokens) > 0 && p.err == nil {
		p.item()
	}
	if p.err == nil && len(p.spec.Sessions) == 0 {
		p.fail("no session")
	}
	return &p.spec, p.err
}

type parser struct {
	spec   Spec
	tokens []string
	steps  map[string]*Step
	err    error
}

func (p *parser) fail(format string, args ...any) {
	if p.err == nil {
		p.err = fmt.Errorf("interleave: "+format, args...)
	}
}

func (p *parser) next() (token string) {
	if len(p.tokens) == 0 {
		p.fail("the spec ends too early")
		return ""
	}
	token, p.tokens = p.tokens[0], p.tokens[1:]
	return token
}

func (p *parser) name() string { return strings.Trim(p.next(), `"`) }

// blockEnd matches what follows the SQL of a block.
var blockEnd = regexp.MustCompile(`\}[ \t]*(?:#.*)?\s*$`)

func (p *parser) sql() string {
	block, ok := strings.CutPrefix(p.next(), "{")
	if !ok {
		p.fail("%s: expected SQL in braces", block)
	}
	return strings.TrimSpace(blockEnd.ReplaceAllString(block, ""))
}

// item reads a keyword with its arguments, or the name of a step in a permutation.
func (p *parser) item() {
	s := &p.spec
	setup, teardown, last := &s.Setup, &s.Teardown, len(s.Sessions)-1
	if last >= 0 {
		setup, teardown = &s.Sessions[last].Setup, &s.Sessions[last].Teardown
	}
	switch word := p.next(); {
	case word == "setup":
		*setup = append(*setup, p.sql())
	case word == "teardown":
		*teardown = append(*teardown, p.sql())
	case word == "session":
		s.Sessions = append(s.Sessions, Session{Name: p.name()})
	case word == "step" && last >= 0:
		step := &Step{Name: p.name(), SQL: p.sql(), Session: last}
		p.steps[step.Name], s.Sessions[last].Steps = step, append(s.Sessions[last].Steps, step)
	case word == "permutation":
		s.Orders = append(s.Orders, nil)
	case len(s.Orders) > 0 && p.steps[strings.Trim(word, `"`)] != nil:
		s.Orders[len(s.Orders)-1] = append(s.Orders[len(s.Orders)-1], p.steps[strings.Trim(word, `"`)])
	default:
		p.fail("%s: expected a keyword, or a step in a permutation", word)
	}
}

// Sample returns at most n orders of the spec, always the same ones.
func (s *Spec) Sample(n int) [][]*Step {
	r, orders := rand.New(rand.NewPCG(1, 1)), slices.Clone(s.Orders)
	for try := 0; len(s.Orders) == 0 && len(orders) < n && try < 20*n; try++ {
		order := s.shuffle(r)
		if !slices.ContainsFunc(orders, func(o []*Step) bool { return slices.Equal(o, order) }) {
			orders = append(orders, order)
		}
	}
	for len(orders) > n {
		i := r.IntN(len(orders))
		orders = slices.Delete(orders, i, i+1)
	}
	return orders
}

// shuffle returns a random order of all steps.
func (s *Spec) shuffle(r *rand.Rand) (order []*Step) {
	var turns []int
	for i := range s.Sessions {
		turns = append(turns, slices.Repeat([]int{i}, len(s.Sessions[i].Steps))...)
	}
	r.Shuffle(len(turns), func(i, j int) { turns[i], turns[j] = turns[j], turns[i] })
	taken := make([]int, len(s.Sessions))
	for _, i := range turns {
		order = append(order, s.Sessions[i].Steps[taken[i]])
		taken[i]++
	}
	return order
}

// Format returns a file with the steps of one order.
func (s *Spec) Format(order []*Step) string {
	var b strings.Builder
	blocks := func(keyword string, list []string) {
		for _, sql := range list {
			fmt.Fprintf(&b, "%s { %s }\n", keyword, sql)
		}
	}
	blocks("setup", s.Setup)
	blocks("teardown", s.Teardown)
	for _, session := range s.Sessions {
		fmt.Fprintf(&b, "session %s\n", session.Name)
		blocks("setup", session.Setup)
		for _, step := range session.Steps {
			if slices.Contains(order, step) {
				blocks("step "+step.Name, []string{step.SQL})
			}
		}
		blocks("teardown", session.Teardown)
	}
	return b.String() + "permutation " + Names(order) + "\n"
}

// Names returns the names of some steps, separated by spaces.
func Names(order []*Step) string {
	names := make([]string, len(order))
	for i, step := range order {
		names[i] = step.Name
	}
	return strings.Join(names, " ")
}

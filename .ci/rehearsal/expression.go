package main

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// A scope has the values that expressions can name, by their paths, such as needs.measure.result. Values are strings: false is
// "false", and null is "". It differs from GitHub for the string 'false', which is true there.
type scope map[string]string

// contexts are the first parts of paths. Any other is an error, as it is on GitHub.
var contexts = []string{"github", "inputs", "matrix", "needs", "runner", "secrets", "steps", "vars"}

// jobStatus is the path of the outcome so far: success or failure.
const jobStatus = "job.status"

var (
	embedded       = regexp.MustCompile(`\$\{\{(.*?)\}\}`)
	token          = regexp.MustCompile(`'(?:[^']|'')*'|[\w.-]+|&&|\|\||[=!]=|\S`)
	statusFunction = regexp.MustCompile(`\b(success|failure|always|cancelled)\(\)`)
)

// expand replaces the expressions in a text by their values.
func (s scope) expand(text string) (_ string, err error) {
	return embedded.ReplaceAllStringFunc(text, func(match string) string {
		value, failure := s.evaluate(match[3 : len(match)-2])
		if failure != nil {
			err = failure
		}
		return value
	}), err
}

// expandAll is expand for the values of a map.
func (s scope) expandAll(texts map[string]string) (values map[string]string, err error) {
	values = map[string]string{}
	for name, text := range texts {
		if values[name], err = s.expand(text); err != nil {
			return nil, err
		}
	}
	return values, nil
}

// holds evaluates the condition of a job or a step. Without a status function it also requires success so far.
func (s scope) holds(condition string) (bool, error) {
	switch condition = embedded.ReplaceAllString(condition, "$1"); {
	case condition == "":
		condition = "success()"
	case !statusFunction.MatchString(condition):
		condition = "success() && (" + condition + ")"
	}
	value, err := s.evaluate(condition)
	return isTrue(value), err
}

func isTrue(value string) bool { return value != "" && value != "false" }

// evaluate returns the value of an expression.
func (s scope) evaluate(expression string) (string, error) {
	p := parser{scope: s, tokens: token.FindAllString(expression, -1)}
	value := p.or()
	if len(p.tokens) > 0 {
		p.fail(p.tokens[0])
	}
	if p.unexpected != "" {
		return "", fmt.Errorf("the rehearsal does not know %s in the expression %q", p.unexpected, strings.TrimSpace(expression))
	}
	return value, nil
}

// A parser evaluates an expression by recursive descent.
type parser struct {
	scope      scope
	tokens     []string
	unexpected string // the first token that it could not use
}

func (p *parser) fail(token string) {
	if p.unexpected == "" {
		p.unexpected = token
	}
}

func (p *parser) next() string {
	if len(p.tokens) == 0 {
		return "the end"
	}
	token := p.tokens[0]
	p.tokens = p.tokens[1:]
	return token
}

// accept skips the next token if it is want.
func (p *parser) accept(want string) bool {
	return len(p.tokens) > 0 && p.tokens[0] == want && p.next() == want
}

func (p *parser) expect(want string) {
	if token := p.next(); token != want {
		p.fail(token)
	}
}

func (p *parser) or() string {
	value := p.and()
	for p.accept("||") {
		if right := p.and(); !isTrue(value) {
			value = right
		}
	}
	return value
}

func (p *parser) and() string {
	value := p.comparison()
	for p.accept("&&") {
		if right := p.comparison(); isTrue(value) {
			value = right
		}
	}
	return value
}

func (p *parser) comparison() string {
	value := p.operand()
	switch {
	case p.accept("=="):
		return fmt.Sprint(strings.EqualFold(value, p.operand()))
	case p.accept("!="):
		return fmt.Sprint(!strings.EqualFold(value, p.operand()))
	}
	return value
}

func (p *parser) operand() string {
	token := p.next()
	context, _, _ := strings.Cut(token, ".")
	switch {
	case token == "!":
		return fmt.Sprint(!isTrue(p.operand()))
	case token == "(":
		defer p.expect(")")
		return p.or()
	case len(token) > 1 && token[0] == '\'':
		return strings.ReplaceAll(token[1:len(token)-1], "''", "'")
	case token == "true" || token == "false" || token[0] >= '0' && token[0] <= '9':
		return token
	case p.accept("("):
		defer p.expect(")")
		return p.call(token)
	case !slices.Contains(contexts, context):
		p.fail(token)
	}
	return p.scope[token]
}

// call returns the result of a function, whose arguments follow.
func (p *parser) call(function string) string {
	switch function {
	case "always", "cancelled":
		return fmt.Sprint(function == "always")
	case "success", "failure":
		return fmt.Sprint(p.scope[jobStatus] == function)
	case "toJSON":
		p.expect("needs")
		results := map[string]map[string]string{}
		for path, value := range p.scope {
			if parts := strings.Split(path, "."); len(parts) == 3 && parts[0] == "needs" {
				results[parts[1]] = map[string]string{parts[2]: value}
			}
		}
		text, _ := json.Marshal(results) // maps of strings cannot fail
		return string(text)
	}
	p.fail(function + "()")
	return ""
}

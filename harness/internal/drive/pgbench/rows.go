package pgbench

import (
	"context"
	"errors"
	"strings"
)

// ParseRows reads a script that generates rows of a table. Its lines are commands, or rows, whose columns have "|" between them:
//
//	\letters name 5 10
//	:i | :name | null
//
// Generate runs it for i from 1 on.
func ParseRows(name, text string, line int) (*Script, error) {
	p := parser{script: &Script{Name: name}, sql: sqlLexer{src: text}, line: line}
	for p.sql.pos < len(text) {
		row, _, _ := strings.Cut(text[p.sql.pos:], "\n")
		trimmed := strings.Trim(row, blanks)
		switch {
		case strings.HasPrefix(trimmed, `\`):
			p.sql.pos += strings.IndexByte(row, '\\') + 1
			p.lineOf(p.sql.pos)
			if err := p.command(); err != nil {
				return nil, &Error{Script: name, Line: p.line, Err: err}
			}
			continue
		case trimmed != "" && !strings.HasPrefix(trimmed, "--"):
			columns := strings.Split(trimmed, "|")
			for i, c := range columns {
				if columns[i] = strings.Trim(c, blanks); columns[i] == "null" {
					columns[i] = `\N`
				}
			}
			p.add(step{action: emitRow, line: p.lineOf(p.sql.pos), text: newStatement(strings.Join(columns, "\t") + "\n")})
		}
		p.sql.pos = min(p.sql.pos+len(row)+1, len(text))
	}
	for _, s := range p.script.steps {
		if s.action == send || s.action == pause || s.action >= startPipeline && s.action <= endPipeline {
			return nil, &Error{Script: name, Line: s.line, Err: errors.New("rows are made without the server")}
		}
	}
	return p.result()
}

// Generate appends the rows that a script makes for i, in the text format of COPY. They follow from the seed and i alone. It
// reseeds the client's random numbers, and sets the variable i.
func (c *Client) Generate(to []byte, s *Script, seed uint64, i int64) ([]byte, error) {
	c.rand = NewRand(seed ^ uint64(hashMurmur2(i, seed)))
	c.set("i", newInteger(i))
	c.rounds, c.rows = c.rounds[:0], to
	for n := 0; n < len(s.steps); {
		next, err := c.runStep(context.Background(), s, n) // no step of these waits
		if err != nil {
			return to, &Error{Script: s.Name, Line: s.steps[n].line, Err: err}
		}
		n = next
	}
	return c.rows, nil
}

var copyEscapes = strings.NewReplacer("\\", `\\`, "\t", `\t`, "\n", `\n`, "\r", `\r`)

// emit appends a row to c.rows, with its variables substituted and escaped for COPY.
func (c *Client) emit(row *statement) {
	b := c.rows
	for i, name := range row.variables {
		b = append(b, row.parts[i]...)
		switch v := c.variables[name]; {
		case v == nil:
			b = append(append(b, ':'), name...)
		case v.hasValue && v.value.kind == null:
			b = append(b, `\N`...)
		case v.hasValue:
			b = append(b, v.asText()...)
		default:
			b = append(b, copyEscapes.Replace(v.text)...)
		}
	}
	c.rows = append(b, row.parts[len(row.variables)]...)
}

package pgbench

import (
	"context"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/read/statementtimes"
)

// Fork returns a client without a connection that has a copy of c's variables, and goes on with the values of next_id without taking
// them from c. No script may be running on c.
func (c *Client) Fork(seed uint64) *Client {
	f := &Client{protocol: c.protocol, given: c.given, variables: map[string]*variable{}, rand: NewRand(seed), ids: &idSequence{first: c.ids.first, own: c.ids.own, round: c.ids.round}}
	f.ids.given.Store(c.ids.given.Load())
	f.Share(c.Variables())
	return f
}

// StopPreparing makes the client parse each statement again, so that none stays in the session.
func (c *Client) StopPreparing() {
	if c.protocol == Prepared {
		c.protocol = Extended
	}
}

// Totals are sums over the life of a client.
type Totals struct {
	// Rows are those that its statements have returned or changed.
	Rows int64
	// Skipped is the time of the pauses that Walk has left out.
	Skipped time.Duration
}

// Totals returns the sums so far.
func (c *Client) Totals() Totals { return c.totals }

// WithParameters returns a statement of a script with $1, $2, ... for its variables.
func WithParameters(text string) string { return newStatement(text).extended }

// A Sender decides how a statement of Walk runs. send runs it as Run would.
type Sender func(key statementtimes.Key, example statementtimes.Example, send func() error) error

// Walk runs a script through a Sender, one statement at a time and without its pauses. It stops at the first error, and leaves an open
// transaction to the caller. roundTrips are the waits for the server that Run would have had.
func (c *Client) Walk(ctx context.Context, s *Script, through Sender) (roundTrips int, err error) {
	c.rounds = c.rounds[:0]
	for i, inPipeline := 0, false; i < len(s.steps) && err == nil; {
		x, next := &s.steps[i], i+1
		switch x.action {
		case startPipeline, endPipeline:
			inPipeline = x.action == startPipeline
		case syncPipeline:
		case pause:
			var length time.Duration
			length, err = c.lengthOf(x.sleep)
			c.totals.Skipped += length
		case send:
			err = through(statementtimes.Key{Script: s.Name, Line: x.line, Text: x.statement.text}, c.example(x.statement), func() error { return c.send(ctx, x.statement) })
		default:
			next, err = c.runStep(ctx, s, i)
		}
		if i = next; x.action == endPipeline || x.action == send && !inPipeline {
			roundTrips++
		}
	}
	return roundTrips, err
}

// A Part is a statement of a text, or a backslash command of psql.
type Part struct {
	Line int
	Text string
	// FirstWord is in lower case. That of a command is empty.
	FirstWord  string
	ReadsStdin bool
}

// Split divides a text as psql does. It omits empty statements.
func Split(sql string) (parts []Part) {
	line, at := 1, 0
	add := func(begin int, p Part) {
		line, at = line+strings.Count(sql[at:begin], "\n"), begin
		p.Line = line
		parts = append(parts, p)
	}
	for l := (sqlLexer{src: sql}); l.pos < len(sql); {
		text, hasCommand := l.statement()
		if l.traits.firstWord != "" {
			add(l.begin, Part{Text: text, FirstWord: l.traits.firstWord, ReadsStdin: l.readsStdin})
		}
		if hasCommand {
			command, _, _ := strings.Cut(sql[l.pos-1:], "\n")
			add(l.pos-1, Part{Text: strings.Trim(command, blanks)})
			l.pos += len(command) - 1
		}
	}
	return parts
}

// ControlsTransaction reports whether a statement begins or ends a transaction.
func (p Part) ControlsTransaction() bool {
	rest := strings.Fields(strings.ToLower(statementtimes.Normalize(p.Text)))
	switch p.FirstWord {
	case "begin", "start", "commit", "end", "abort":
		return true
	case "rollback":
		return !strings.Contains(strings.Join(rest, " "), " to ")
	case "prepare":
		return len(rest) > 1 && strings.HasPrefix(rest[1], "transaction")
	}
	return false
}

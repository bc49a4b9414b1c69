package pgbench

import (
	"context"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/read/statementtimes"
)

// waitingCommands are the backslash commands that take time.
var waitingCommands = map[action]string{pause: `\sleep`, endPipeline: `\endpipeline`}

// runTimedStep is runStep, and adds the duration of a step that waits to Options.Times.
func (c *Client) runTimedStep(ctx context.Context, s *Script, i int) (next int, err error) {
	x := &s.steps[i]
	if c.times == nil || x.action != send && waitingCommands[x.action] == "" {
		return c.runStep(ctx, s, i)
	}
	begin := time.Now()
	next, err = c.runStep(ctx, s, i)
	took, key := time.Since(begin), statementtimes.Key{Script: s.Name, Line: x.line}
	if x.action != send {
		key.Text = waitingCommands[x.action]
		c.times.Add(key, took, err, nil)
		return next, err
	}
	key.Text = x.statement.text
	c.times.Add(key, took, err, func() statementtimes.Example { return c.example(x.statement) })
	return next, err
}

// example returns a statement as the client would send it now.
func (c *Client) example(s *statement) statementtimes.Example {
	if c.protocol == Extended || c.protocol == Prepared {
		return statementtimes.Example{SQL: s.extended, Parameters: s.parameters(c)}
	}
	return statementtimes.Example{SQL: s.simpleText(c)}
}

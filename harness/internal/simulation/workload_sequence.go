package simulation

import "context"

// sequence draws numbers, and remembers them. None may come twice or go back, also after a loss of power.
type sequence struct {
	infallible
	drawn   map[int64]bool
	highest int64 // of the statements that have returned
}

func (*sequence) setup(ctx context.Context, c *client) error {
	return c.exec(ctx, "create sequence numbers")
}

func (s *sequence) step(ctx context.Context, c *client) error {
	before := s.highest
	rows, err := c.query(ctx, "select nextval('numbers') from generate_series(1, 20)")
	for _, row := range rows {
		if s.drawn[row[0].Int()] {
			c.w.fail("sequence", "%v: %v was drawn before", c.process.m, row[0])
		}
		if row[0].Int() < before {
			c.w.fail("sequence", "%v: %v was drawn after %v", c.process.m, row[0], before)
		}
		s.drawn[row[0].Int()] = true
		s.highest = max(s.highest, row[0].Int())
	}
	return err
}

func (s *sequence) touch(ctx context.Context, c *client) error { return s.step(ctx, c) }

func (s *sequence) check(ctx context.Context, c *client) error { return s.step(ctx, c) }

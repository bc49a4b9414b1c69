package query

import (
	"context"
	"strconv"
)

// Tend is Maintain.
//
// Deprecated: Use Maintain.
func (e *Engine) Tend(ctx context.Context, bytes int64) error { return e.Maintain(ctx, bytes) }

// Together is BeginImplicitBlock.
//
// Deprecated: Use BeginImplicitBlock.
func (s *Session) Together() { s.BeginImplicitBlock() }

// Settle is EndImplicitBlock.
//
// Deprecated: Use EndImplicitBlock.
func (s *Session) Settle(ctx context.Context) error { return s.EndImplicitBlock(ctx) }

// Initially is SetInitial.
//
// Deprecated: Use SetInitial.
func (s *Session) Initially(name, text string) error { return s.SetInitial(name, text) }

// Keep is StorePrepared.
//
// Deprecated: Use StorePrepared.
func (s *Session) Keep(name string, p *Prepared) error { return s.StorePrepared(name, p) }

// Kept is PreparedNamed.
//
// Deprecated: Use PreparedNamed.
func (s *Session) Kept(name string) (*Prepared, error) { return s.PreparedNamed(name) }

// Find is FindPrepared.
//
// Deprecated: Use FindPrepared.
func (s *Session) Find(name []byte) *Prepared { return s.FindPrepared(name) }

// Drop is DropPrepared.
//
// Deprecated: Use DropPrepared.
func (s *Session) Drop(name string) { s.DropPrepared(name) }

// Free is CheckPreparedName.
//
// Deprecated: Use CheckPreparedName.
func (s *Session) Free(name string) error { return s.CheckPreparedName(name) }

// Gather is ReadAll.
//
// Deprecated: Use ReadAll.
func (r *Result) Gather() error { return r.ReadAll() }

// Fail is FailAt for the row after the last one that was added.
//
// Deprecated: Use FailAt.
func (c *Copy) Fail(err error) error { return c.FailAt("line "+strconv.Itoa(c.added+1), err) }

// Secret returns the Secret of Credentials.
//
// Deprecated: Use Credentials, and pass its Role to Connect. Otherwise a role that is dropped in between logs in as a superuser.
func (e *Engine) Secret(ctx context.Context, user string) (string, error) {
	c, err := e.Credentials(ctx, user)
	return c.Secret, err
}

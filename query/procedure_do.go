package query

import (
	"cmp"
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/state/syntax"
	"github.com/phantomdb/phantomdb/query/internal/statement/plexec"
	"github.com/phantomdb/phantomdb/query/internal/types/plpgsql"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// do runs DO: in the open transaction block, or in one of its own, which it retries after a serialization failure.
func (st *statement) do(ctx context.Context) (*Result, error) {
	s, n := st.session, st.node
	code, language := "", "plpgsql"
	for _, a := range n.GetDoStmt().Args {
		switch d := a.GetDefElem(); d.Defname {
		case "as":
			code = d.Arg.GetString_().GetSval()
		case "language":
			language = d.Arg.GetString_().GetSval()
		}
	}
	if language != "plpgsql" {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "language %q does not support inline code execution", language)
	}
	if err := syntax.CheckBodyBytes(s.engine.runner, code); err != nil {
		return nil, err
	}
	body, err := plpgsql.Parse(ctx, plpgsql.Header{Void: true}, code)
	if err == nil {
		err = s.beginShared(ctx)
	}
	if err != nil {
		return nil, err
	}
	if f := s.forwarding; f != nil && f.probe.IsWatching() {
		f.probe.Enter([]byte(code), false, true)
		f.commits = true
	}
	return st.runAttempts(ctx, retryLoop{scope: s.blockScope()}, func(*txn.Tx) (*Result, error) {
		return &Result{Command: "DO"}, st.runDo(ctx, body)
	})
}

// runDo runs the body of a DO block in the open transaction, like a volatile function.
func (st *statement) runDo(ctx context.Context, body *plpgsql.Function) error {
	s := st.session
	if err := s.calls.push(); err != nil {
		return err
	}
	defer s.calls.pop()
	c, outer := &command{session: s, tx: s.block.tx, began: s.block.began}, len(s.calls.inline)
	s.calls.inline = append(s.calls.inline, c)
	defer func() { s.calls.inline = slices.Delete(s.calls.inline, outer, outer+1) }()
	err := plexec.RunInline(ctx, volatileHost{callHost{c}}, s.procedureCache(nil), body)
	return cmp.Or(c.tx.AwaitDependencies(ctx), err)
}

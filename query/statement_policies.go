package query

import (
	"context"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/state/acl"
	"github.com/phantomdb/phantomdb/query/value"
)

// bindWithPolicies binds a statement again, with the policies that apply to the current role. c has the result without them.
func (st *statement) bindWithPolicies(ctx context.Context, c *compiled, n *pgquery.Node, params []value.Type) (*plan.Query, error) {
	a, err := st.session.authority(ctx)
	if err != nil {
		return nil, err
	}
	env, bypasses := binder.EnvironmentOf(ctx), st.bypassesPolicies()
	env.Security = &binder.Security{Ask: func(q binder.Question) bool { return !bypasses && a.Answer(q) }, Unrestricted: c.change}
	q, err := st.bindTree(binder.WithEnvironment(ctx, env), c, n, params)
	c.security = env.Security
	for _, answer := range c.security.Answers {
		if answer.Yes && st.refusesPolicies() {
			return nil, acl.Denied("query would be affected by row-level security policy for table %q", answer.Table.Name)
		}
	}
	c.security = &binder.Security{Answers: c.security.Answers} // the plan must not keep the session
	return q, err
}

// bypassesPolicies reports whether the statement sees all rows, whatever its role is.
func (st *statement) bypassesPolicies() bool { return st.kind == byForeignKey || st.kind == byTruncate }

// refusesPolicies reports whether the client prefers an error to missing rows, as pg_dump does.
func (st *statement) refusesPolicies() bool {
	return st.session.settings.Now()["row_security"] == "off"
}

// hasPoliciesOf reports whether a plan has the policies that apply to the statement.
func (st *statement) hasPoliciesOf(ctx context.Context, c *compiled) bool {
	if c.security == nil {
		return true
	}
	a, err := st.session.authority(ctx)
	return err == nil && !slices.ContainsFunc(c.security.Answers, func(old binder.Answer) bool {
		return old.Yes != (!st.bypassesPolicies() && a.Answer(old.Question)) || (old.Yes && st.refusesPolicies())
	})
}

// samePolicies reports whether two plans of a statement serve the same roles.
func samePolicies(a, b *compiled) bool {
	return a.security == nil || b.security == nil || slices.Equal(a.security.Answers, b.security.Answers)
}

package query

import (
	"context"
	"reflect"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/plan"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// A statement reads rows and definitions at its snapshot, which can be old: above READ COMMITTED, and with read_staleness. But a role must not
// keep its access by keeping a snapshot. So as in PostgreSQL, the policies and privileges are those of now.

// underCurrentAccess returns p, or a plan for the current schema if DDL has changed what p lets the role see.
func (st *statement) underCurrentAccess(ctx context.Context, tx *txn.Tx, p *compiled) (*compiled, error) {
	s := st.session
	hasOldSnapshot := tx.ReadsFollowers() || (s.block.tx != nil && !tx.PerStatement())
	if !hasOldSnapshot || st.trusted || st.foreign != nil || len(p.needs) == 0 {
		return p, nil
	}
	if a := s.identity.LastAuthority(); a.Super && !p.forOwners { // permit has just computed it
		return p, nil
	}
	current, err := s.db.CurrentSchema(ctx)
	if err == nil {
		current, err = s.overlay.Over(current)
	}
	if err != nil {
		return nil, err
	}
	old := p.schema
	if current.Version <= old.Version || !slices.ContainsFunc(p.needs, func(n plan.RequiredPrivilege) bool { return hasOtherAccess(old, current, &n) }) {
		return p, nil
	}
	if p, err = st.compile(ctx, current.ForRowsOf(old)); err != nil {
		return nil, err
	}
	for _, t := range p.tables {
		if before := otherVersion(old, t); before != nil && before.ID != t.ID && !catalog.IsTemporary(t.Namespace) {
			return nil, sqlstate.New(sqlstate.SerializationFailure, "could not serialize access due to a concurrent schema change").
				With("Table "+t.Name+" was rewritten after the snapshot, and privileges or policies have changed.", "Retry the transaction.")
		}
	}
	return p, nil
}

// hasOtherAccess reports whether the definitions on which a privilege depends differ in the current schema. A dropped table keeps its last ones.
func hasOtherAccess(old, current *catalog.Schema, n *plan.RequiredPrivilege) bool {
	if f := n.Function; f != nil { // its body may be part of a policy
		return !reflect.DeepEqual(old.Functions[f.Key()], current.Functions[f.Key()])
	}
	if q := n.Sequence; q != nil {
		now := current.Sequence(q.QualifiedName())
		return now != nil && !reflect.DeepEqual(q.Access, now.Access)
	}
	if n.Table == nil || catalog.IsTemporary(n.Table.Namespace) {
		return false
	}
	before, now := n.Table, otherVersion(current, n.Table)
	if now == nil {
		return false
	}
	return !reflect.DeepEqual(old.Namespace(before.SchemaName()), current.Namespace(now.SchemaName())) ||
		!reflect.DeepEqual(before.Access, now.Access) || !reflect.DeepEqual(before.Security, now.Security) || !reflect.DeepEqual(before.View, now.View)
}

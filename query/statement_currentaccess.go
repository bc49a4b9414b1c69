package query

import (
	"context"
	"reflect"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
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
	if current.Version <= old.Version {
		return p, nil
	}
	change := sameAccess
	for i := range p.needs {
		change = max(change, changeOfAccess(old, current, &p.needs[i]))
	}
	if change == sameAccess {
		return p, nil
	}
	fresh, err := st.compile(ctx, current.ForRowsOf(old))
	if err != nil {
		return nil, err
	}
	for _, t := range fresh.tables {
		switch before := otherVersion(old, t); {
		case before == nil || before.ID == t.ID || catalog.IsTemporary(t.Namespace):
		case change == otherGrants: // compile has checked them, and only p finds the rows of the snapshot
			return p, nil
		default:
			return nil, sqlstate.New(sqlstate.SerializationFailure, "could not serialize access due to a concurrent schema change").
				With("Table "+t.Name+" was rewritten after the snapshot, and policies, views or owners have changed.", "Retry the transaction.")
		}
	}
	return fresh, nil
}

// An accessChange says how much DDL has changed what a statement lets a role do.
type accessChange int

const (
	sameAccess  accessChange = iota
	otherGrants              // the statement may now be refused
	otherRows                // it may have another result
)

// changeOfAccess compares the definitions on which a privilege depends with the current ones. A dropped table keeps its last ones. A dropped
// view does not: it has no rows, and a narrower one may have replaced it.
func changeOfAccess(old, current *catalog.Schema, n *plan.RequiredPrivilege) accessChange {
	if f := n.Function; f != nil { // its body may be part of a policy
		if !reflect.DeepEqual(old.Functions[f.Key()], current.Functions[f.Key()]) {
			return otherRows
		}
		return sameAccess
	}
	if q := n.Sequence; q != nil {
		if now := current.Sequence(q.QualifiedName()); now != nil && !reflect.DeepEqual(q.Access, now.Access) {
			return otherGrants
		}
		return sameAccess
	}
	if n.Table == nil || catalog.IsTemporary(n.Table.Namespace) {
		return sameAccess
	}
	switch before, now := n.Table, otherVersion(current, n.Table); {
	case now == nil && before.IsView():
		return otherRows
	case now == nil:
		return sameAccess
	case before.Access.OwnerID() != now.Access.OwnerID() || !reflect.DeepEqual(before.Security, now.Security) || !reflect.DeepEqual(before.View, now.View):
		return otherRows
	case !reflect.DeepEqual(before.Access, now.Access) || !reflect.DeepEqual(old.Namespace(before.SchemaName()), current.Namespace(now.SchemaName())):
		return otherGrants
	}
	return sameAccess
}

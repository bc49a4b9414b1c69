package catalog

import (
	"errors"

	"github.com/phantomdb/phantomdb/txn"
)

// A View is the query of a view or a materialized view. See Table.View.
type View struct {
	// Query is SQL in which all relations have their namespaces, so that it means the same under each search path.
	Query string
	// Materialized says that the table stores the query's rows as of its creation or last REFRESH. It is Unfilled after
	// WITH NO DATA.
	Materialized bool `json:",omitempty"`
	Unfilled     bool `json:",omitempty"`
	// Simple says that each row of the view comes from one row of the only relation in FROM, and does not depend on the other rows.
	// Rows can then be changed through the view.
	Simple bool `json:",omitempty"`
	// CheckOption is LocalCheck or CascadedCheck if the view must show the rows that are written through it.
	CheckOption string `json:",omitempty"`
	// Invoker says that the role which runs a statement needs the privileges on what the view reads, instead of its owner.
	Invoker bool `json:",omitempty"`
	// Barrier says that the conditions of a statement must not see the rows that the view hides (security_barrier).
	Barrier bool `json:",omitempty"`
	// Options are those about security, as name=value. They are only shown.
	Options []string `json:",omitempty"`
}

// The kinds of WITH CHECK OPTION. A cascaded one also covers the conditions of the views below.
const (
	LocalCheck    = "local"
	CascadedCheck = "cascaded"
)

// IsView reports whether a table is a view, which has no rows of its own and is in no Group.
func (t *Table) IsView() bool { return t.View != nil && !t.View.Materialized }

// IsMaterialized reports whether a table is a materialized view.
func (t *Table) IsMaterialized() bool { return t.View != nil && t.View.Materialized }

// Kind returns "table", "view" or "materialized view", for messages.
func (t *Table) Kind() string {
	switch {
	case t.IsView():
		return "view"
	case t.IsMaterialized():
		return "materialized view"
	}
	return "table"
}

// CreateView creates a view. It returns the view with its IDs, and the new schema.
func (s *Schema) CreateView(tx *txn.Tx, t *Table) (created *Table, next *Schema, err error) {
	c := *t
	next = s.nextVersion()
	if c.Number, err = next.newRelationNumber(); err != nil {
		return nil, nil, err
	}
	if c.ID, err = next.newID(); err != nil {
		return nil, nil, err
	}
	if s.HidesOthers(&c) {
		err = next.outdateLeases(tx)
	}
	return &c, next, errors.Join(err, next.putTable(tx, &c))
}

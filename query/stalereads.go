package query

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/plan"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// In PostgreSQL a VOLATILE function sees the rows that its calling statement has changed so far. Here a statement computes all rows
// before it writes one. So it is refused if it changes several rows, and a call after the first has read what it changes.

// staleReads watches the volatile functions that one execution of a change calls.
type staleReads struct {
	change  *plan.Change
	calls   map[*catalog.Function]int
	running *catalog.Function
	reader  *catalog.Function // has read what the statement changes; nil if none has
}

// watchCall makes the statements of a function report their reads until done is called, if the function is volatile and st changes rows.
func (st *statement) watchCall(f *catalog.Function) (done func()) {
	w, outer := st.staleReads, st.watched
	if w == nil || f.Volatility == "stable" || f.Volatility == "immutable" {
		return func() {}
	}
	w.calls[f]++
	w.running, st.watched = f, w
	return func() { st.watched = outer }
}

// noteReads records whether a statement of the running function, which needs these privileges, reads what the watched one changes.
func (w *staleReads) noteReads(needs []plan.RequiredPrivilege) {
	c := w.change
	updates := c.Old && c.New && c.Merges == nil
	for _, n := range needs {
		if w.calls[w.running] == 1 || n.Table == nil || n.May&catalog.MaySelect == 0 || n.Table.QualifiedName() != c.Table.QualifiedName() {
			continue
		}
		if !updates || slices.ContainsFunc(c.Sets, func(i int) bool { return n.Columns[i]&catalog.MaySelect != 0 }) {
			w.reader = w.running
		}
	}
}

// check returns an error if a function may have missed changes. several says that the statement changes more than one row.
func (w *staleReads) check(several bool) error {
	if w.reader == nil || !several {
		return nil
	}
	return sqlstate.New(sqlstate.FeatureNotSupported, "a volatile function that reads table %q while its statement changes several rows of it is not supported", w.change.Table.Name).
		With("Function "+w.reader.Name+" would not see the rows changed so far.", "Declare the function STABLE if it need not see them, or change one row at a time.")
}

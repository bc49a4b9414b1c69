package query

import (
	"context"
	"maps"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/inheritance"
	"github.com/phantomdb/phantomdb/query/internal/schema/schemaindex"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// A pendingCheck waits for the end of its statement, or of its transaction if it is deferred: the check of a foreign key, the search for
// conflicts, or a constraint trigger. ROLLBACK TO can bring one back, so running it does not change it.
type pendingCheck interface {
	timing() checkTiming
	// isForRowsOf reports whether changed rows of a table have caused it, and involves whether it uses the table at all.
	isForRowsOf(t *catalog.Table) bool
	involves(t *catalog.Table) bool
	run(ctx context.Context, f *foreignKeys) error
}

// sameRelation reports whether two definitions are versions of one table. DDL can rename or rewrite it while a check waits.
func sameRelation(a, b *catalog.Table) bool { return system.TableOID(a) == system.TableOID(b) }

// otherVersion returns the definition of a table in another version of a schema, nil if that lacks the table.
func otherVersion(schema *catalog.Schema, t *catalog.Table) *catalog.Table {
	if next := schema.Table(t.QualifiedName()); next != nil && sameRelation(next, t) {
		return next
	}
	for next := range schema.TablesWith(schemaindex.OfOID(system.TableOID(t))) {
		if sameRelation(next, t) {
			return next
		}
	}
	return nil
}

// A constraintKey identifies a constraint by the OID of its table, and by its ID or the name of its trigger.
type constraintKey struct {
	table   uint32
	id      uint16
	trigger string
}

// A checkTiming has a constraint, and its DEFERRABLE and INITIALLY DEFERRED.
type checkTiming struct {
	constraintKey
	deferrable, deferred bool
}

func timingOfKey(r catalog.Referrer) checkTiming {
	return checkTiming{constraintKey{table: system.TableOID(r.From), id: r.ID}, r.Deferrable, r.Deferred}
}

func timingOfTrigger(t *catalog.Table, g *catalog.Trigger) checkTiming {
	return checkTiming{constraintKey{table: system.TableOID(t), trigger: g.Name}, g.Deferrable, g.Deferred}
}

// timingOfConstraint finds a constraint of a table by its name.
func timingOfConstraint(t *catalog.Table, name string) (_ checkTiming, found bool) {
	if i := slices.IndexFunc(t.ForeignKeys, func(k catalog.ForeignKey) bool { return k.Name == name }); i >= 0 {
		return timingOfKey(catalog.Referrer{ForeignKey: &t.ForeignKeys[i], From: t}), true
	}
	if i := slices.IndexFunc(t.Indexes, func(x catalog.Index) bool { return x.Name == name && x.Exclusion() != nil }); i >= 0 {
		return (&conflictCheck{table: t, index: &t.Indexes[i]}).timing(), true
	}
	if i := t.Trigger(name); i >= 0 && t.Triggers[i].Constraint {
		return timingOfTrigger(t, &t.Triggers[i]), true
	}
	return checkTiming{}, t.HasConstraint(name)
}

// constraintModes records SET CONSTRAINTS in a transaction block: whether a constraint is deferred, or with the zero key all others. It is
// immutable once the block has it.
type constraintModes map[constraintKey]bool

// set sets the mode of a constraint of t, and of the keys that stand for it in the partitions below. As in PostgreSQL, their
// triggers are found only by name.
func (m constraintModes) set(schema *catalog.Schema, t *catalog.Table, k constraintKey, deferred bool) {
	k.table = system.TableOID(t)
	m[k] = deferred
	if !t.IsPartitioned() || k.trigger != "" {
		return
	}
	for _, child := range schema.Children(t) {
		if id, found := inheritance.Counterpart(t, child, k.id); found {
			m.set(schema, child, constraintKey{id: id}, deferred)
		}
	}
}

// isDeferred reports whether a constraint is checked at the commit.
func (b *transactionBlock) isDeferred(k checkTiming) bool {
	if !k.deferrable {
		return false
	}
	for _, key := range []constraintKey{k.constraintKey, {}} {
		if deferred, isSet := b.constraintModes[key]; isSet {
			return deferred
		}
	}
	return k.deferred
}

// setConstraints runs SET CONSTRAINTS.
func (st *statement) setConstraints(ctx context.Context) (*Result, error) {
	s, n := st.session, st.node
	set := n.GetConstraintsSetStmt()
	const command = "SET CONSTRAINTS"
	if !s.isInBlock() {
		return s.warn(sqlstate.New(sqlstate.NoActiveTransaction, "SET CONSTRAINTS can only be used in transaction blocks"), command)
	}
	if err := s.beginShared(ctx); err != nil {
		return nil, err
	}
	modes := constraintModes{{}: set.Deferred}
	if len(set.Constraints) > 0 {
		schema, err := s.schemaFor(ctx, s.block.tx)
		if err != nil {
			return nil, err
		}
		if modes = maps.Clone(s.block.constraintModes); modes == nil {
			modes = constraintModes{}
		}
		for _, c := range set.Constraints {
			if err := modes.setNamed(s.underSearchPath(schema), c.GetRangeVar(), set.Deferred); err != nil {
				return nil, err
			}
		}
	}
	s.block.constraintModes = modes
	s.block.note(ranStatement)
	if !set.Deferred {
		if err := s.checkDeferred(ctx); err != nil {
			return nil, err
		}
	}
	return &Result{Command: command}, nil
}

// setNamed sets the mode of the constraints with a name, in the first schema that has any. It fails if there are none, or if deferred is
// set and one is not DEFERRABLE.
func (m constraintModes) setNamed(schema *catalog.Schema, r *pgquery.RangeVar, deferred bool) error {
	path, found := schema.SearchPath(), false
	if r.Schemaname != "" {
		path = []string{r.Schemaname}
	}
	for i := 0; i < len(path) && !found; i++ {
		for t := range schema.TablesWith(schemaindex.Name.Text(r.Relname)) {
			timing, ok := timingOfConstraint(t, r.Relname)
			if !ok || t.SchemaName() != path[i] {
				continue
			}
			found = true
			if timing.deferrable {
				m.set(schema, t, timing.constraintKey, deferred)
			} else if deferred {
				return sqlstate.New(sqlstate.WrongObjectType, "constraint %q is not deferrable", r.Relname)
			}
		}
	}
	if !found {
		return sqlstate.New(sqlstate.UndefinedObject, "constraint %q does not exist", r.Relname)
	}
	return nil
}

// splitPending separates the checks that must run now from those that are deferred.
func (b *transactionBlock) splitPending(list []pendingCheck) (immediate, later []pendingCheck) {
	for _, c := range list {
		if b.isDeferred(c.timing()) {
			later = append(later, c)
		} else {
			immediate = append(immediate, c)
		}
	}
	return immediate, later
}

// checkDeferred runs the transaction's postponed checks whose constraints are now immediate, and those that their triggers add.
func (s *Session) checkDeferred(ctx context.Context) error {
	for {
		immediate, later := s.block.splitPending(s.block.deferred)
		if len(immediate) == 0 {
			return nil
		}
		if err := s.block.tx.NextSnapshot(ctx); err != nil {
			return err
		}
		schema, err := s.schemaFor(ctx, s.block.tx)
		if err != nil {
			return err
		}
		s.block.deferred = later
		f := &foreignKeys{session: s, tx: s.block.tx, schema: s.underSearchPath(schema), plannedAt: s.block.tx.At(), began: s.block.began, immediate: true}
		if err := f.runPending(ctx, immediate); err != nil {
			return s.discloseRow(err, nil) // before the rollback ends SET LOCAL ROLE
		}
	}
}

// runPending runs some checks until one fails.
func (f *foreignKeys) runPending(ctx context.Context, list []pendingCheck) (err error) {
	for i := 0; err == nil && i < len(list); i++ {
		err = list[i].run(ctx, f)
	}
	return err
}

// allImmediate is the result of SET CONSTRAINTS ALL IMMEDIATE. Like all constraintModes it is never changed.
var allImmediate = constraintModes{{}: false}

// checkAllDeferred makes all constraints immediate and runs the transaction's postponed checks, before a commit.
func (s *Session) checkAllDeferred(ctx context.Context) error {
	s.block.constraintModes = allImmediate
	return s.checkDeferred(ctx)
}

// refusePendingChecks refuses to change a table that has pending checks, or that a running statement uses.
func (s *Session) refusePendingChecks(tx *txn.Tx, command string, t *catalog.Table, concerns func(pendingCheck, *catalog.Table) bool) error {
	if err := s.calls.refuseInUse(command, t); err != nil {
		return err
	}
	if tx != s.block.tx || !slices.ContainsFunc(s.block.deferred, func(c pendingCheck) bool { return concerns(c, t) }) {
		return nil
	}
	return sqlstate.New(sqlstate.ObjectInUse, "cannot %s %q because it has pending trigger events", command, t.Name)
}

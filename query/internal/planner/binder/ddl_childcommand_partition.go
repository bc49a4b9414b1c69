package binder

import (
	"cmp"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/inheritance"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// Only partitions inherit indexes, foreign keys and row triggers. The commands here create and follow their links. As in PostgreSQL, most
// need no privilege on the partition. Those that make it run the role's code do.

// passToPartitions is passDown for a partitioned table, and does nothing for another.
func (a *Alteration) passToPartitions(c ChildCommand) {
	if a.Table.IsPartitioned() {
		a.passDown(c)
	}
}

// Adoption returns the commands by which a new child gets the constraints, indexes and triggers of a parent.
func Adoption(parent *catalog.Table) []ChildCommand {
	return append(adoptIndexes(parent), adoptConstraints(parent)...)
}

func adoptIndexes(parent *catalog.Table) (list []ChildCommand) {
	for _, x := range inheritance.Indexes(parent) {
		list = append(list, inheritIndex(parent, x, true))
	}
	return list
}

func adoptConstraints(parent *catalog.Table) (list []ChildCommand) {
	for _, c := range parent.Checks {
		if !c.NoInherit {
			list = append(list, inheritCheck(c, false)) // a new table has no rows, and CheckChild has passed an old one
		}
	}
	if !parent.IsPartitioned() {
		return list
	}
	for _, k := range parent.ForeignKeys {
		list = append(list, inheritForeignKey(parent, k))
	}
	for _, g := range parent.Triggers {
		if g.EachRow {
			list = append(list, InheritTrigger(parent, g, false))
		}
	}
	return list
}

// onCounterpart returns a command that calls run with the ID of the partition's index or foreign key for one of the parent, if it has one.
func onCounterpart(original uint16, run func(h *heir, id uint16) error) ChildCommand {
	return ChildCommand{run: func(h *heir) error {
		if id, found := inheritance.Counterpart(h.binder.schema.PartitionParent(h.t), h.t, original); found {
			return run(h, id)
		}
		return nil
	}}
}

// InheritIndex gives each partition a new index of its parent. An equal index of its own is attached instead.
func InheritIndex(parent *catalog.Table, x catalog.Index) ChildCommand {
	return inheritIndex(parent, x, false)
}

// inheritIndex is InheritIndex. With mustBeComplete it attaches no index that a partition further down lacks.
func inheritIndex(parent *catalog.Table, x catalog.Index, mustBeComplete bool) ChildCommand {
	return ChildCommand{run: func(h *heir) error {
		t := h.t
		for _, own := range inheritance.Indexes(t) {
			if own.Parent == 0 && inheritance.SameIndex(parent, t, x, own) && (!mustBeComplete || inheritance.IsComplete(h.binder.schema, t, own.ID)) {
				inheritance.Link(t, own.ID, x.ID)
				return nil
			}
		}
		if x.ID == 0 {
			return h.inheritPrimary(parent)
		}
		if x.Computes() && h.NotOwner != nil { // its functions run as the partition's owner
			return h.NotOwner
		}
		if err := h.binder.copyIndex(t, parent, x); err != nil {
			return err
		}
		inheritance.Link(t, t.LastIndex, x.ID)
		h.a.passToPartitions(InheritIndex(t, *t.IndexByID(t.LastIndex)))
		return nil
	}}
}

// inheritPrimary gives a partition the primary key of its parent.
func (h *heir) inheritPrimary(parent *catalog.Table) error {
	key := &pgquery.Constraint{Contype: pgquery.ConstrType_CONSTR_PRIMARY, Location: -1}
	for _, c := range parent.Key {
		key.Keys = append(key.Keys, pgquery.MakeStrNode(parent.Columns[c].Name))
	}
	if err := h.binder.addPrimary(h.a, key); err != nil {
		return err
	}
	if form := parent.ShownClauses().Key; form != nil {
		form = new(*form)
		form.Include = h.t.ColumnsOf(parent, form.Include)
		h.t.EditClauses().Key = form
	}
	inheritance.Link(h.t, 0, 0)
	return nil
}

// DropInheritedIndex drops what each partition has for an index or the primary key of its parent. A constraint that stands for a plain
// index is still the partition's own, and goes only with cascade.
func DropInheritedIndex(x catalog.Index, cascade bool) ChildCommand {
	return onCounterpart(x.ID, func(h *heir, id uint16) error {
		if own := cmp.Or(h.t.IndexByID(id), new(inheritance.PrimaryKey(h.t))); own.Constraint && !x.Constraint && !cascade {
			return sqlstate.New(sqlstate.DependentObjects, "cannot drop index %s because other objects depend on it", x.Name).
				With("constraint "+own.Name+" on table "+h.t.Name+" depends on index "+x.Name, "Use DROP ... CASCADE to drop the dependent objects too.")
		}
		return h.binder.dropKey(h.a, id, cascade)
	})
}

// inheritForeignKey is InheritIndex for a foreign key.
//
//go:noinline
func inheritForeignKey(parent *catalog.Table, k catalog.ForeignKey) ChildCommand {
	return ChildCommand{run: func(h *heir) (err error) {
		t := h.t
		if own := inheritance.FreeForeignKey(parent, t, k); own != nil {
			inheritance.Link(t, own.ID, k.ID)
			return nil
		}
		own := inheritance.ForeignKeyFor(parent, t, k)
		if t.HasConstraint(own.Name) {
			if own.Name, err = h.binder.foreignKeyName(t, "", own.Columns, 0); err != nil {
				return err
			}
		}
		own.ID = t.AddConstraint()
		t.ForeignKeys, h.a.Validate = append(t.ForeignKeys, own), append(h.a.Validate, own.ID)
		inheritance.Link(t, own.ID, k.ID)
		h.a.passToPartitions(inheritForeignKey(t, own))
		return nil
	}}
}

// onInheritedForeignKey is onCounterpart for a foreign key.
func onInheritedForeignKey(original uint16, change func(a *Alteration, k *catalog.ForeignKey)) ChildCommand {
	return onCounterpart(original, func(h *heir, id uint16) error {
		change(h.a, &h.t.ForeignKeys[foreignKeyByID(h.t, id)])
		return nil
	})
}

// inEachPartition calls change for a foreign key of the table, and has it called for those that stand for it in all partitions below.
func (a *Alteration) inEachPartition(k *catalog.ForeignKey, change func(a *Alteration, k *catalog.ForeignKey)) {
	change(a, k)
	a.passToPartitions(onInheritedForeignKey(k.ID, func(a *Alteration, k *catalog.ForeignKey) { a.inEachPartition(k, change) }))
}

// InheritTrigger gives each partition a new row trigger of its parent. With replaces, that takes the place of any trigger of its name.
func InheritTrigger(parent *catalog.Table, g catalog.Trigger, replaces bool) ChildCommand {
	return ChildCommand{run: func(h *heir) error {
		t, own := h.t, g
		own.Columns, own.Comment, own.Inherited = t.ColumnsOf(parent, g.Columns), "", true
		switch i := t.Trigger(g.Name); {
		case h.NoTriggers != nil:
			return h.NoTriggers
		case i < 0:
			t.Triggers = append(t.Triggers, own)
		case !replaces || t.Triggers[i].Constraint:
			return sqlstate.New(sqlstate.DuplicateObject, "trigger %q for relation %q already exists", g.Name, t.Name)
		default:
			own.Comment = t.Triggers[i].Comment
			t.Triggers[i] = own
		}
		h.a.passToPartitions(InheritTrigger(t, own, replaces))
		return nil
	}}
}

// onInheritedTrigger returns a command that calls run with the position of a trigger, in all partitions below that have it from their parent.
func onInheritedTrigger(name string, run func(t *catalog.Table, i int) error) ChildCommand {
	return ChildCommand{run: func(h *heir) error {
		i := h.t.Trigger(name)
		if i < 0 || !h.t.Triggers[i].Inherited {
			return nil
		}
		h.a.passToPartitions(onInheritedTrigger(name, run))
		return run(h.t, i)
	}}
}

// DropInheritedTrigger drops a trigger of the parent from each partition.
func DropInheritedTrigger(name string) ChildCommand {
	return onInheritedTrigger(name, func(t *catalog.Table, i int) error {
		t.Triggers = slices.Delete(t.Triggers, i, i+1)
		return nil
	})
}

// RenameInheritedTrigger repeats ALTER TRIGGER ... RENAME in each partition.
func RenameInheritedTrigger(s *pgquery.RenameStmt) ChildCommand {
	return onInheritedTrigger(s.Subname, func(t *catalog.Table, _ int) error { return renameTrigger(t, s) })
}

// attachIndex binds ALTER INDEX ... ATTACH PARTITION. It returns the partition with the new link, nil if there is none to store.
func (b *ddlBinder) attachIndex(parentIndex, childIndex *pgquery.RangeVar) (*catalog.Table, error) {
	var tables [2]*catalog.Table
	var indexes [2]catalog.Index
	for i, r := range []*pgquery.RangeVar{parentIndex, childIndex} {
		tables[i] = b.schema.IndexedTable(relationName(b.schema, r))
		if tables[i] == nil {
			return nil, sqlstate.New(sqlstate.UndefinedTable, "index %q does not exist", r.Relname)
		}
		all := inheritance.Indexes(tables[i])
		indexes[i] = all[slices.IndexFunc(all, func(x catalog.Index) bool { return x.Name == r.Relname })]
	}
	parent, t, x, own := tables[0], tables[1], indexes[0], indexes[1]
	refuse := func(code sqlstate.Code, detail string) (*catalog.Table, error) {
		return nil, sqlstate.New(code, "cannot attach index %q as a partition of index %q", own.Name, x.Name).With(detail, "")
	}
	if b.schema.PartitionParent(t) != parent {
		return refuse(sqlstate.NotInPrerequisiteState, "It is not an index of a partition of that table.")
	}
	isStored := t.Inheritance.Linked // otherwise the cluster's format is too low, and equal definitions are all that counts
	switch attached, found := inheritance.Counterpart(parent, t, x.ID); {
	case found && attached == own.ID:
		return nil, nil
	case found && isStored:
		return refuse(sqlstate.NotInPrerequisiteState, "Another index is already attached for this partition.")
	case own.Parent != 0:
		return refuse(sqlstate.NotInPrerequisiteState, "It is already attached to another index.")
	case !inheritance.SameIndex(parent, t, x, own):
		return refuse(sqlstate.InvalidObjectDefinition, "The index definitions do not match.")
	case !isStored:
		return nil, nil
	}
	t = t.Copy()
	inheritance.Link(t, own.ID, x.ID)
	return t, refuseWhileMoving(t)
}

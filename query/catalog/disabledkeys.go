package catalog

import (
	"slices"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// PostgreSQL enforces a foreign key by triggers on both of its tables. DISABLE TRIGGER ALL turns off those that one table has at that time.
// Table.DisabledKeys lists them. Before meta.FormatKeySides there is only Table.ForeignKeysOff, which covers all keys of the table, so that
// flag must become a list before the table takes part in another key.

// A KeySide is the part of a foreign key that one table enforces.
type KeySide struct {
	// Referrer is the number of the key's table for the referenced side, and 0 for the referencing side.
	Referrer uint32 `json:",omitempty"`
	ID       uint16
}

// ReferencedSide returns the side of a foreign key that the referenced table enforces.
func (r Referrer) ReferencedSide() KeySide { return KeySide{r.From.number(), r.ID} }

// IsDisabled reports whether DISABLE TRIGGER ALL has turned off a side of a foreign key in a table.
func (t *Table) IsDisabled(side KeySide) bool {
	return t.ForeignKeysOff || slices.Contains(t.DisabledKeys, side)
}

// KeySides returns the sides that t enforces, which is old or its next definition. A partition's copy of its parent's key has no referenced
// side. The result can include keys that t has dropped.
func (s *Schema) KeySides(old, t *Table) (list []KeySide) {
	referrers := append(s.ReferencesTo(old.QualifiedName()), s.inheritedReferences(t)...)
	for i, k := range t.ForeignKeys {
		list = append(list, KeySide{ID: k.ID})
		if k.References == t.QualifiedName() {
			referrers = append(referrers, Referrer{&t.ForeignKeys[i], old})
		}
	}
	for _, r := range referrers {
		if r.Parent == 0 && !slices.Contains(list, r.ReferencedSide()) {
			list = append(list, r.ReferencedSide())
		}
	}
	return list
}

// keepNewKeysOn makes t, the next definition of old, and the tables to which it refers enforce the keys that t adds. It returns the schema
// with the changes of these other tables. old may be nil.
func (s *Schema) keepNewKeysOn(tx *txn.Tx, old, t *Table) (_ *Schema, err error) {
	if old != nil && (t.ForeignKeysOff || t.DisabledKeys != nil) {
		if err := s.settleDisabledKeys(tx, old, t); err != nil {
			return nil, err
		}
	}
	for _, k := range t.ForeignKeys {
		isOld := old != nil && slices.ContainsFunc(old.ForeignKeys, func(o ForeignKey) bool { return o.ID == k.ID && o.Parent == 0 })
		to := s.Table(k.References)
		if k.Parent != 0 || isOld || to == nil {
			continue
		}
		for _, referenced := range append(s.Descendants(to), to) {
			if !referenced.ForeignKeysOff || referenced.QualifiedName() == t.QualifiedName() {
				continue
			}
			c := referenced.Copy()
			c.ForeignKeysOff, c.DisabledKeys = false, s.KeySides(referenced, referenced)
			if c.DisabledKeys != nil && tx.Format() < meta.FormatKeySides {
				return nil, errPartlyDisabled(c)
			}
			if s, err = s.Alter(tx, referenced, c); err != nil {
				return nil, err
			}
		}
	}
	return s, nil
}

// EnableKeysOn turns on both sides of the foreign keys that have one of some columns of a table. PostgreSQL creates a key anew when a
// column changes its type.
func (s *Schema) EnableKeysOn(tx *txn.Tx, t *Table, columns []int) (_ *Schema, err error) {
	has := func(of []int) bool {
		return slices.ContainsFunc(of, func(i int) bool { return slices.Contains(columns, i) })
	}
	keys := slices.DeleteFunc(s.ReferencesTo(t.QualifiedName()), func(r Referrer) bool { return !has(r.Referenced) })
	for i, k := range t.ForeignKeys {
		if has(k.Columns) {
			keys = append(keys, Referrer{&t.ForeignKeys[i], t})
		}
	}
	for _, r := range keys {
		if s, err = s.enableSide(tx, r.From.QualifiedName(), KeySide{ID: r.ID}); err != nil {
			return nil, err
		}
		to := s.Table(r.References)
		for _, referenced := range append(s.Descendants(to), to) {
			if s, err = s.enableSide(tx, referenced.QualifiedName(), r.ReferencedSide()); err != nil {
				return nil, err
			}
		}
	}
	return s, nil
}

// enableSide turns on a side of a foreign key in a table, if it is off.
func (s *Schema) enableSide(tx *txn.Tx, table string, side KeySide) (*Schema, error) {
	t := s.Table(table)
	if !t.IsDisabled(side) {
		return s, nil
	}
	c := t.Copy()
	c.ForeignKeysOff = false
	c.DisabledKeys = slices.DeleteFunc(s.KeySides(t, t), func(o KeySide) bool { return o == side || !t.IsDisabled(o) })
	return s.Alter(tx, t, c)
}

// settleDisabledKeys gives t the form of its disabled keys that the cluster's format allows.
func (s *Schema) settleDisabledKeys(tx *txn.Tx, old, t *Table) error {
	disabled := t.DisabledKeys
	if t.ForeignKeysOff {
		disabled = s.KeySides(old, old)
	}
	sides := s.KeySides(old, t)
	coversAll := !slices.ContainsFunc(sides, func(side KeySide) bool { return !slices.Contains(disabled, side) })
	hasLists := tx.Format() >= meta.FormatKeySides
	switch {
	case !slices.ContainsFunc(sides, func(side KeySide) bool { return slices.Contains(disabled, side) }):
		t.ForeignKeysOff, t.DisabledKeys = false, nil
	case coversAll && (t.ForeignKeysOff || !hasLists):
		t.ForeignKeysOff, t.DisabledKeys = true, nil
	case hasLists:
		t.ForeignKeysOff, t.DisabledKeys = false, disabled
	default:
		return errPartlyDisabled(t)
	}
	return nil
}

func errPartlyDisabled(t *Table) error {
	return sqlstate.New(sqlstate.FeatureNotSupported, "enabled and disabled foreign keys of table %q are not supported together before the cluster's upgrade is finished", t.Name).
		With("Nodes of the old version would enforce all or none.", "Run ALTER TABLE ... ENABLE TRIGGER ALL first, or finish the upgrade with phantom upgrade --raise.")
}

package system

import (
	"cmp"
	"maps"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// asTable returns the user's table that an object is, nil for others.
func (o *object) asTable() *table {
	if o.index != nil {
		return nil
	}
	return o.table
}

// hasColumnPrivilege implements has_column_privilege: a privilege on the column, or on its table.
func hasColumnPrivilege(w *pgCatalog, a values) (value.Value, error) {
	n := len(a)
	on := func(find func(w *pgCatalog, v *View, of value.Value) (catalog.ObjectKind, *catalog.Access, error)) (value.Value, error) {
		return w.hasPrivilege(a[:n-3], a[n-2].Text(), a[n-1], find)
	}
	v, err := on(func(w *pgCatalog, _ *View, of value.Value) (catalog.ObjectKind, *catalog.Access, error) {
		return w.columnAccess(of, a[n-3])
	})
	if err != nil || v.IsNull() || v.Bool() {
		return v, err
	}
	return on(tableAccess)
}

// columnAccess returns the owner and grants of a column of the relation of. column is a name, or a number from 1.
// An unknown name is an error; for an unknown number the kind is 0.
func (w *pgCatalog) columnAccess(of, column value.Value) (catalog.ObjectKind, *catalog.Access, error) {
	o, err := w.relation(of)
	if err != nil || o == nil {
		return 0, nil, err
	}
	t := o.asTable()
	if r := Find(o.schema, o.name); t == nil && r != nil { // the system catalog has privileges on whole tables only
		t = &table{Table: &catalog.Table{Name: o.name}}
		for _, c := range r.Columns {
			t.Columns = append(t.Columns, catalog.Column{Name: c.Name})
		}
	}
	if t == nil {
		return catalog.ColumnObject, (*catalog.Access)(nil).Column(0), nil
	}
	if column.Kind() != value.Text {
		if i := t.ColumnByNumber(int(column.Int())); i >= 0 && !t.Columns[i].Hidden {
			return catalog.ColumnObject, t.Access.Column(i), nil
		}
		return 0, nil, nil
	}
	i := t.Column(column.Text())
	if i < 0 || t.Columns[i].Hidden {
		return 0, nil, sqlstate.New(sqlstate.UndefinedColumn, "column %q of relation %q does not exist", column.Text(), t.Name)
	}
	return catalog.ColumnObject, t.Access.Column(i), nil
}

// hasAnyColumnPrivilege implements has_any_column_privilege.
func hasAnyColumnPrivilege(w *pgCatalog, a values) (value.Value, error) {
	n := len(a)
	v, err := w.hasPrivilege(a[:n-2], a[n-2].Text(), a[n-1], func(w *pgCatalog, v *View, of value.Value) (catalog.ObjectKind, *catalog.Access, error) {
		kind, access, err := tableAccess(w, v, of)
		if kind == 0 || err != nil {
			return 0, nil, err
		}
		return catalog.ColumnObject, &catalog.Access{Owner: access.OwnerID(), Grants: access.List(kind)}, nil
	})
	if err != nil || v.IsNull() || v.Bool() {
		return v, err
	}
	o, err := w.relation(a[n-3])
	if err != nil || o == nil || o.asTable() == nil {
		return v, err
	}
	for i := range o.asTable().Columns {
		v, err = w.hasPrivilege(a[:n-2], a[n-2].Text(), a[n-1], func(*pgCatalog, *View, value.Value) (catalog.ObjectKind, *catalog.Access, error) {
			return catalog.ColumnObject, o.asTable().Access.Column(i), nil
		})
		if err != nil || v.Bool() {
			return v, err
		}
	}
	return v, nil
}

// fillColumnPrivileges adds the rows of information_schema.column_privileges, or without public those of role_column_grants. They
// include privileges on whole tables.
func fillColumnPrivileges(public bool) func(w *pgCatalog, add func(row)) {
	return func(w *pgCatalog, add func(row)) {
		for _, t := range w.tables {
			for i, c := range t.Columns {
				if c.Hidden {
					continue
				}
				for _, g := range columnGrants(t.Access, i) {
					for _, name := range g.May.Each() {
						r := grantRow(t.Access, g, name, public)
						r["table_catalog"], r["table_schema"], r["table_name"], r["column_name"] = Database, t.schema, t.Name, c.Name
						add(r)
					}
				}
			}
		}
	}
}

// columnGrants returns the privileges on a column, with those on its table. There is one grant for each pair of grantee
// and grantor.
func columnGrants(a *catalog.Access, place int) (list []catalog.Grant) {
	type pair struct{ to, by uint32 }
	all := map[pair]catalog.Grant{}
	for _, g := range slices.Concat(a.List(catalog.TableObject), a.Column(place).Grants) {
		k := pair{g.To, g.By}
		of := all[k]
		all[k] = catalog.Grant{To: g.To, By: g.By, May: of.May | g.May&catalog.ColumnObject.All(), Options: of.Options | g.Options}
	}
	return slices.SortedStableFunc(maps.Values(all), func(a, b catalog.Grant) int { return cmp.Or(cmp.Compare(a.To, b.To), cmp.Compare(a.By, b.By)) })
}

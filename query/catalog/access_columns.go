package catalog

import "maps"

// hasColumns reports whether there are privileges on single columns.
func (a *Access) hasColumns() bool { return a != nil && len(a.Columns) > 0 }

// Column returns the access to one column of a table, with the privileges that were granted on the column alone.
func (a *Access) Column(place int) *Access {
	c := &Access{Owner: a.OwnerID(), Grants: []Grant{}}
	if a.hasColumns() && a.Columns[place] != nil {
		c.Grants = a.Columns[place]
	}
	return c
}

// WithColumn returns a copy of the access to a table with list as the grants on the column at position place.
func (a *Access) WithColumn(place int, list []Grant) *Access {
	if len(list) == 0 && !a.hasColumns() {
		return a
	}
	next := &Access{Owner: a.OwnerID()}
	if a != nil {
		next.Grants, next.Columns = a.Grants, maps.Clone(a.Columns)
	}
	if len(list) == 0 {
		delete(next.Columns, place)
		return next
	}
	if next.Columns == nil {
		next.Columns = map[int][]Grant{}
	}
	next.Columns[place] = list
	return next
}

package plan

// copyWithNewIDs returns a copy of an operator tree with new column IDs, so that both can be part of one plan.
// The map has the new ID of each column.
func (o *optimizer) copyWithNewIDs(r Rel) (Rel, map[ID]ID) {
	mapping := map[ID]ID{}
	o.assignNewIDs(r, mapping)
	return renameColumns(r, mapping), mapping
}

// CopyExpr returns a copy of an expression whose subqueries define the column IDs after last, and the last of those.
func CopyExpr(e *Expr, last ID) (Expr, ID) {
	o, mapping := optimizer{lastID: last}, columnMapping{}
	e.Walk(func(e *Expr) bool {
		if e.Sub != nil {
			o.assignNewIDs(e.Sub, mapping)
		}
		return true
	})
	return *mapping.expr(e), o.lastID
}

// assignNewIDs assigns new IDs to the columns that an operator tree defines.
func (o *optimizer) assignNewIDs(r Rel, mapping map[ID]ID) {
	add := func(id ID) {
		if id != 0 && mapping[id] == 0 {
			mapping[id] = o.newID()
		}
	}
	for _, in := range r.Inputs() {
		o.assignNewIDs(in, mapping)
	}
	switch r := r.(type) {
	case *Scan:
		for _, id := range r.Columns {
			add(id)
		}
	case *Project:
		for _, c := range r.Columns {
			add(c.ID)
		}
	case *Aggregate:
		for i := range r.Aggs {
			add(r.Aggs[i].ID)
		}
	case *Expand:
		for _, id := range r.Added() {
			add(id)
		}
	case *Window:
		for i := range r.Funcs {
			add(r.Funcs[i].ID)
		}
	case *ProjectSet:
		GeneratedColumns(r).Each(add)
	case *Set:
		for _, id := range r.Columns {
			add(id)
		}
	case *With:
		add(r.ID)
	case *Values, *SystemScan, *Shared:
		for _, id := range r.Outputs() {
			add(id)
		}
	case *Recursive:
		add(r.Table)
		for _, id := range r.Columns {
			add(id)
		}
	case *WorkingTable:
		for _, id := range r.Columns {
			add(id)
		}
	}
	EachExpr(r, func(e *Expr) {
		e.Walk(func(e *Expr) bool {
			if e.Sub != nil {
				o.assignNewIDs(e.Sub, mapping)
			}
			return true
		})
	})
}

// renameColumns returns an operator tree with its columns renamed.
func renameColumns(r Rel, mapping map[ID]ID) Rel { return columnMapping(mapping).rel(r) }

// A columnMapping maps columns to new IDs. Columns that it does not have keep their ID.
type columnMapping map[ID]ID

// id returns the new ID of a column, or its old one if the mapping does not have it.
func (to columnMapping) id(id ID) ID {
	if n := to[id]; n != 0 {
		return n
	}
	return id
}

// ids returns a copy of a list of columns with the new IDs.
func (to columnMapping) ids(list []ID) []ID {
	out := make([]ID, len(list))
	for i, id := range list {
		out[i] = to.id(id)
	}
	return out
}

// expr returns a copy of an expression with the new column IDs.
func (to columnMapping) expr(e *Expr) *Expr {
	return e.Rewrite(func(e *Expr) *Expr {
		if e.Op != Column && e.Sub == nil {
			return e
		}
		c := *e
		if c.ID = to.id(e.ID); e.Sub != nil {
			c.Sub, c.Args = to.rel(e.Sub), MapExprs(e.Args, to.expr)
		}
		return &c
	})
}

// rel returns a copy of an operator and its inputs with the new column IDs.
func (to columnMapping) rel(r Rel) Rel {
	switch c := rebuild(r, to.rel, to.expr).(type) {
	case *Scan:
		return &Scan{Table: c.Table, Columns: to.ids(c.Columns)}
	case *Project:
		for i := range c.Columns {
			c.Columns[i].ID = to.id(c.Columns[i].ID)
		}
		return c
	case *Aggregate:
		c.Group = to.ids(c.Group)
		for i := range c.Aggs {
			c.Aggs[i].ID = to.id(c.Aggs[i].ID)
		}
		return c
	case *Expand:
		c.Labels = to.ids(c.Labels)
		for i := range c.Keys {
			c.Keys[i].ID = to.id(c.Keys[i].ID)
		}
		return c
	case *Window:
		for i := range c.Funcs {
			c.Funcs[i].ID = to.id(c.Funcs[i].ID)
		}
		return c
	case *ProjectSet:
		c.Number = to.id(c.Number)
		for i := range c.Runs {
			c.Runs[i].ID = to.id(c.Runs[i].ID)
		}
		return c
	case *Set:
		c.Columns = to.ids(c.Columns)
		return c
	case *SystemScan:
		return c.withColumns(to.ids(c.Columns))
	case *Values:
		c.Columns = to.ids(c.Columns)
		return c
	case *Recursive:
		c.Table, c.Columns = to.id(c.Table), to.ids(c.Columns)
		return c
	case *WorkingTable:
		return &WorkingTable{Table: to.id(c.Table), Columns: to.ids(c.Columns), Types: c.Types}
	case *With:
		c.ID = to.id(c.ID)
		return c
	case *Shared:
		n := *c
		n.From, n.Columns = to.id(c.From), to.ids(c.Columns)
		return &n
	default:
		return c
	}
}

package statmix

import (
	"fmt"
	"hash/crc32"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/harness/internal/explain/diagnosis"
	"github.com/phantomdb/phantomdb/query/parse"
)

// insertFor returns an INSERT of one row in place of COPY FROM, for which a script has no data. It returns other statements unchanged.
func insertFor(schema *diagnosis.Schema, sql string) string {
	if !copyIn.MatchString(sql) {
		return sql
	}
	trees, err := parse.Parse(sql)
	if err != nil {
		return sql
	}
	x := trees[0].Stmt.GetCopyStmt()
	t := (&analysis{schema: schema}).find(x.GetRelation())
	if t == nil {
		return sql
	}
	var names, values []string
	for _, c := range t.Columns {
		if len(x.Attlist) == 0 || slices.ContainsFunc(x.Attlist, func(n *pgquery.Node) bool { return n.GetString_().GetSval() == c.Name }) {
			names, values = append(names, c.SQL), append(values, fmt.Sprint("$", len(values)+1))
		}
	}
	return fmt.Sprintf("insert into %s (%s) overriding system value values (%s)", t.SQL, strings.Join(names, ", "), strings.Join(values, ", "))
}

// insert ties the values of each row of an INSERT to their columns.
func (a *analysis) insert(target *reference, x *pgquery.InsertStmt) {
	q := x.SelectStmt.GetSelectStmt()
	if target == nil || q == nil {
		return
	}
	r := a.newReference(target.table)
	r.isWritten, r.isInserted = true, true
	r.isUpsert = x.GetOnConflictClause().GetAction() == pgquery.OnConflictAction_ONCONFLICT_UPDATE && !a.keepsRow
	r.isUpsert = r.isUpsert || (x.OnConflictClause != nil && a.rowsPerCall == 0)
	write := func(position int, value *pgquery.Node, offset int) {
		if position < len(x.Cols) {
			a.bindNumber(r.column(x.Cols[position].GetResTarget().Name), parameterOf(value), asStored, offset)
		} else if len(x.Cols) == 0 && position < len(r.table.Columns) {
			a.bindNumber(r.column(r.table.Columns[position].Name), parameterOf(value), asStored, offset)
		}
	}
	for i, n := range q.TargetList {
		write(i, n.GetResTarget().Val, 0)
	}
	for offset, row := range q.ValuesLists {
		for i, value := range row.GetList().Items {
			write(i, value, offset)
		}
	}
	position := 0
	parse.Walk(q.ProtoReflect(), func(node any) bool {
		if call, ok := node.(*pgquery.FuncCall); ok && functionName(call) == "unnest" {
			for _, array := range call.Args {
				for offset, value := range withoutCasts(array).GetAArrayExpr().GetElements() {
					write(position, value, offset)
				}
				position++
			}
		}
		return true
	})
}

// assign ties the values of SET to their columns. They come from another row, except where that would break a unique key.
func (a *analysis) assign(target *reference, assignments []*pgquery.Node, where *pgquery.Node) {
	if target == nil {
		return
	}
	other := a.newReference(target.table)
	other.isWritten = true
	// An ORM that saves an object writes all its columns, most of them unchanged.
	isSave := len(assignments) > 2 && len(assignments) >= len(target.table.Columns)-1
	var searched []atom
	if where != nil {
		searched = atomsOf(where)
	}
	for _, n := range assignments {
		name, value := n.GetResTarget().Name, n.GetResTarget().Val
		c := other.column(name)
		isUnique := slices.ContainsFunc(target.table.Indexes, func(x diagnosis.Existing) bool {
			return x.Enforces && mentions(append([]string{x.Where}, x.Keys...), c.sql)
		})
		if isSave || isUnique || a.keepsRow {
			c = target.column(name)
		}
		// Such an update would soon find no row, or use up a stock.
		a.consumes = a.consumes || slices.Contains(searched, atom{name: name}) || slices.Contains(atomsOf(value), atom{name: "-"})
		a.bindNumber(c, parameterOf(value), asStored, 0)
		cases := withoutCasts(value).GetCaseExpr()
		for offset, when := range cases.GetArgs() {
			a.bindNumber(c, parameterOf(when.GetCaseWhen().Result), asStored, offset)
		}
		a.bindNumber(c, parameterOf(cases.GetDefresult()), asStored, 0)
	}
}

// mentions reports whether expressions have a column.
func mentions(expressions []string, column string) bool {
	return slices.Contains(tokensOf(strings.Join(expressions, " ")), column)
}

// addFreshKeys gives new values to a column of each unique index that an INSERT writes: the last one that refers to no other table.
// It returns an index that has no such column, or nil.
func (d *draft) addFreshKeys(r *reference) (taken *diagnosis.Existing) {
	written := slices.DeleteFunc(slices.Clone(r.table.Columns), func(c diagnosis.Column) bool {
		return !slices.ContainsFunc(r.bindings, func(b binding) bool { return b.key == c.SQL })
	})
	var fresh []diagnosis.Column
	for _, x := range r.table.Indexes {
		columns := slices.DeleteFunc(slices.Clone(written), func(c diagnosis.Column) bool { return !mentions(x.Keys, c.SQL) })
		if !x.Enforces || len(columns) == 0 {
			continue
		}
		columns = slices.DeleteFunc(columns, func(c diagnosis.Column) bool {
			top, _ := freshValues(r.table, c)
			return top == "" || slices.ContainsFunc(r.table.ForeignKeys, func(k diagnosis.ForeignKey) bool { return slices.Contains(k.Columns, c.SQL) })
		})
		if len(columns) == 0 || d.keepsRow || !x.IsUnique {
			return &x
		}
		fresh = append(fresh, columns[len(columns)-1])
	}
	for _, c := range fresh {
		d.addFreshValues(r, c)
	}
	return nil
}

var typeLength = regexp.MustCompile(`\((\d+)(?:,\d+)?\)$`)

// freshValues returns a query for the number of a column's last new value, and a command that turns the number in the variable NAME into
// a value. Numbers, unlike random values, are the same on two copies, and do not repeat in a second run. top is empty for a small type.
func freshValues(t *diagnosis.Table, c diagnosis.Column) (top, command string) {
	length := math.MaxInt
	if m := typeLength.FindStringSubmatch(c.Type); m != nil {
		length, _ = strconv.Atoi(m[1])
	}
	prefix, suffix, digits := "z", "", min(length-1, 12)
	switch {
	case length < 8 || c.Type == "smallint":
		return "", ""
	case c.Category == "N":
		return fmt.Sprintf("select coalesce(max(%s), 0)::bigint from %s", c.SQL, t.SQL), ""
	case strings.HasPrefix(c.Type, "timestamp"):
		return fmt.Sprintf("select coalesce(date_part('epoch', max(%s)), 0)::bigint from %s", c.SQL, t.SQL), `\time NAME :NAME`
	case c.Type == "uuid":
		prefix = "ffffffff-0000-4000-8000-"
	case c.Category != "S":
		return "", ""
	case strings.Contains(strings.ToLower(c.Name), "mail") && length >= 25: // it often has a check
		suffix = "@example.com"
	}
	return fmt.Sprintf(`select coalesce(max(substr(%s::text, %d, %d)), '%s')::bigint from %s where %[1]s >= '%[6]s%[4]s' and %[1]s::text ~ '^%[6]s[0-9]{%[3]d}'`,
		c.SQL, len(prefix)+1, digits, "1"+strings.Repeat("0", digits-1), t.SQL, prefix), `\text NAME ` + prefix + ":NAME" + suffix
}

// addFreshValues replaces the bindings of a column by values that no row has.
func (d *draft) addFreshValues(r *reference, c diagnosis.Column) {
	query, command := freshValues(r.table, c)
	top := fmt.Sprintf("top_%08x", crc32.ChecksumIEEE([]byte(query)))
	r.bindings = slices.DeleteFunc(r.bindings, func(b binding) bool {
		if b.key != c.SQL || query == "" || (b.use != asValue && b.use != asStored) {
			return false
		}
		name := d.variable(r, b)
		d.start[top] = query
		d.commands = append(d.commands, fmt.Sprintf(`\set %s :%s + next_id()`, name, top))
		if command != "" {
			d.commands = append(d.commands, strings.ReplaceAll(command, "NAME", name))
		}
		return true
	})
}

// makeRoom deletes the sampled rows that an INSERT writes again, such as those of a join table.
func (d *draft) makeRoom(r *reference, x *diagnosis.Existing) {
	conditions := map[int][]string{}
	for _, b := range r.bindings {
		if mentions(x.Keys, b.key) {
			conditions[b.offset] = append(conditions[b.offset], fmt.Sprintf("%s = $%d", b.key, b.parameter))
		}
	}
	var rows []string
	for _, offset := range slices.Sorted(maps.Keys(conditions)) {
		rows = append(rows, strings.Join(conditions[offset], " and "))
	}
	from := r.table.SQL + " where " + strings.Join(rows, " or ")
	d.prepareDelete(r, from)
	d.helpers, d.consumes = append(d.helpers, "delete from "+from), true
}

var deletedRows = regexp.MustCompile(`(?i)^delete from (.*?)(?: returning .*)?$`)

// prepareDelete sees to it that no row refers to the rows of a FROM clause.
func (d *draft) prepareDelete(r *reference, from string) {
	if d.removesChildren {
		d.removeChildren([]*diagnosis.Table{r.table}, from)
		return
	}
	for _, k := range r.table.Referrers {
		if k.Restricts {
			r.filters = append(r.filters, fmt.Sprintf("not exists (select from %s child where (%s) = (%s.%s))",
				k.Child.SQL, strings.Join(k.Columns, ", "), r.table.SQL, strings.Join(k.ParentColumns, ", "+r.table.SQL+".")))
		}
	}
}

// removeChildren deletes what refers to rows of the last table of a path, the leaves first.
func (d *draft) removeChildren(path []*diagnosis.Table, from string) {
	const maxDepth = 4
	for _, k := range path[len(path)-1].Referrers {
		children := fmt.Sprintf("%s where (%s) in (select %s from %s)", k.Child.SQL, strings.Join(k.Columns, ", "), strings.Join(k.ParentColumns, ", "), from)
		if len(path) < maxDepth && !slices.Contains(path, k.Child) {
			d.removeChildren(append(path, k.Child), children)
		}
		if k.Restricts {
			d.helpers = append(d.helpers, "delete from "+children)
		}
	}
}

// bindToParents takes the foreign keys for an empty table from the tables that they refer to.
func (a *analysis) bindToParents(r *reference) {
	for _, k := range r.table.ForeignKeys {
		if k.Parent == nil {
			continue
		}
		parent := a.newReference(k.Parent)
		for _, b := range r.bindings {
			if i := slices.Index(k.Columns, b.key); i >= 0 {
				b.key = k.ParentColumns[i]
				parent.bindings = append(parent.bindings, b)
			}
		}
	}
}

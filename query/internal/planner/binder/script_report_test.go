package binder_test

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A report has the lines that a command of a script prints.
type report []string

func (r *report) addf(format string, args ...any) {
	*r = append(*r, strings.TrimSpace(fmt.Sprintf(format, args...)))
}

func (r *report) columns(label string, columns []plan.Output) {
	var list []string
	for _, c := range columns {
		list = append(list, c.Name+" "+system.TypeText(c.Type))
	}
	r.addf("%s: %s", label, strings.Join(list, ", "))
}

func (r *report) query(q *plan.Query) {
	for i, t := range q.Params[:len(q.Params)-len(q.Facts)] {
		r.addf("$%d %s", i+1, system.TypeText(t))
	}
	for _, l := range q.Locks {
		r.addf("lock %s %s", l.Table.Name, fields(l, "Table"))
	}
	if q.Changes {
		r.addf("WITH changes rows")
	}
}

func (r *report) change(c *binder.Change) {
	r.addf("change %s %s", c.Table.Name, fields(c, "Table", "Rows", "Returns", "Returned"))
	if c.Returns {
		r.columns("returning", c.Rows.Columns[len(c.Rows.Columns)-c.Returned:])
	}
}

func (r *report) difference(before, after report) {
	for _, line := range before {
		if !slices.Contains(after, line) {
			r.addf("- %s", line)
		}
	}
	for _, line := range after {
		if !slices.Contains(before, line) {
			r.addf("+ %s", line)
		}
	}
}

// definition has a line for each part of a table or a view.
func definition(t *catalog.Table) (r report) {
	r.addf("%s %s", t.Kind(), t.Name)
	for _, c := range t.Columns {
		r.addf("column %s", fields(c))
	}
	if t.View != nil {
		r.addf("%s", fields(t.View))
	} else {
		r.addf("key %v %s", t.Key, t.Primary)
	}
	for _, x := range t.Indexes {
		r.addf("index %s", fields(x, "ID"))
	}
	for _, c := range t.Checks {
		r.addf("check %s", fields(c, "ID"))
	}
	for _, k := range t.ForeignKeys {
		r.addf("foreign key %s", fields(k, "ID"))
	}
	for _, g := range t.Triggers {
		r.addf("trigger %s", fields(g))
	}
	return r
}

func errorText(e *sqlstate.Error, sql string) string {
	text := fmt.Sprintf("%s %s", e.Code, e.Message)
	if e.Position > 0 {
		text += fmt.Sprintf("\nat %d: %.20s", e.Position, string([]rune(sql)[e.Position-1:]))
	}
	return strings.TrimSpace(text)
}

// fields prints the exported fields of a struct that are not zero. It omits the fields named in omit, at any depth.
func fields(x any, omit ...string) string {
	var list []string
	for f, v := range reflect.Indirect(reflect.ValueOf(x)).Fields() {
		switch {
		case !f.IsExported(), v.IsZero(), slices.Contains(omit, f.Name):
		case v.Kind() == reflect.Bool:
			list = append(list, f.Name)
		case f.Name == "Name", f.Name == "Type":
			list = append(list, strings.Trim(valueText(v, omit), `"`))
		default:
			list = append(list, f.Name+"="+valueText(v, omit))
		}
	}
	return strings.Join(list, " ")
}

func valueText(v reflect.Value, omit []string) string {
	v = reflect.Indirect(v)
	if t, ok := v.Interface().(value.Type); ok {
		return system.TypeText(t)
	}
	switch v.Kind() {
	case reflect.Struct:
		return "{" + fields(v.Interface(), omit...) + "}"
	case reflect.Slice:
		var list []string
		for i := range v.Len() {
			list = append(list, valueText(v.Index(i), omit))
		}
		return fmt.Sprint(list)
	case reflect.String:
		return fmt.Sprintf("%q", v.String())
	}
	return fmt.Sprint(v)
}

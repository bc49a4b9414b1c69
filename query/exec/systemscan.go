package exec

import (
	"cmp"
	"errors"
	"slices"

	"github.com/phantomdb/phantomdb/query/batch"
	"github.com/phantomdb/phantomdb/query/internal/plan"
	"github.com/phantomdb/phantomdb/query/internal/shortcut"
	"github.com/phantomdb/phantomdb/query/internal/virtualtable"
	"github.com/phantomdb/phantomdb/query/value"
)

// systemScans is what the compilers of a plan and of the sources of its keys share: see plan.SystemLookups.
type systemScans struct {
	lookups map[*plan.SystemScan]plan.SystemLookup
	sources map[plan.SystemKey]*subquery
}

// A systemScanOp reads a system relation, by lookups if it has few keys.
type systemScanOp struct {
	table   virtualtable.Table
	layout  layout
	columns []int // their positions in the relation
	keys    [virtualtable.KeyClasses][]systemKey
}

// A systemKey is a compiled plan.SystemKey. It has a source, or else a value.
type systemKey struct {
	plan.SystemKey
	source *subquery
	value  expr
}

func (c *compiler) systemScan(s *plan.SystemScan, need needs) (operator, layout, error) {
	if c.system == nil {
		c.system = &systemScans{plan.SystemLookups(c.ctx, c.root), map[plan.SystemKey]*subquery{}}
	}
	o := &systemScanOp{table: s.Table}
	for i, id := range s.Columns {
		if id != 0 && need[id] {
			o.layout.add(id, kindOf(s.Types[i]))
			o.columns = append(o.columns, i)
		}
	}
	for class, keys := range c.system.lookups[s] {
		for _, k := range keys {
			compiled, err := c.systemKey(k)
			if err != nil {
				return nil, o.layout, err
			}
			o.keys[class] = append(o.keys[class], compiled)
		}
	}
	spare := c.addReusable()
	return func(r *run) cursor {
		it := reuse[systemScanIter](r, spare)
		if it.nextFunc == nil {
			it.systemScanOp, it.nextFunc, it.copies = o, it.next, newVectors(&o.layout)
		}
		it.r, it.reader = r, nil
		return it.nextFunc
	}, o.layout, nil
}

func (c *compiler) systemKey(k plan.SystemKey) (compiled systemKey, err error) {
	compiled = systemKey{SystemKey: k, source: c.system.sources[k]}
	switch {
	case k.Source == nil:
		compiled.value, err = c.expr(k.Value, &layout{})
	case compiled.source == nil:
		result := k.Source.Outputs()[:1] // any ID serves, as the projection has no other column
		compiled.source = new(subquery)
		c.system.sources[k] = compiled.source
		inner := &compiler{ctx: c.ctx, outer: c.outer, system: c.system}
		compiled.source.Program, err = inner.program(&plan.Project{Input: k.Source, Columns: []plan.Computed{{ID: result[0], Expr: k.Value}}}, result)
	}
	return compiled, err
}

// A systemScanIter is a run of a systemScanOp.
type systemScanIter struct {
	*systemScanOp
	r        *run
	reader   virtualtable.Reader // nil before the first batch
	wanted   virtualtable.Keys
	batches  []batch.Batch      // what remains of a scan
	found    []virtualtable.Row // by a lookup
	returned int                // how many of found
	copies   []*batch.Vector
	out      batch.Batch
	nextFunc cursor // the method value next, kept to allocate it once
}

// next returns the cached vectors of a scan, which are read-only, or copies of the rows of a lookup.
func (it *systemScanIter) next() (_ *batch.Batch, err error) {
	if it.reader == nil {
		it.reader = it.r.openSystemTable(it.table)
		it.batches, it.found, it.returned = nil, it.found[:0], 0
		if !it.lookUp() {
			if it.batches, err = it.reader.Scan(it.r.ctx); err != nil {
				return nil, err
			}
		}
	}
	it.out = batch.Batch{Columns: it.out.Columns[:0]}
	if len(it.batches) > 0 {
		it.out.Rows = it.batches[0].Rows
		for _, column := range it.columns {
			it.out.Columns = append(it.out.Columns, it.batches[0].Columns[column])
		}
		it.batches = it.batches[1:]
		return &it.out, nil
	}
	rows := it.found[it.returned:min(it.returned+batch.Size, len(it.found))]
	if len(rows) == 0 {
		return nil, nil
	}
	it.returned += len(rows)
	for j, v := range it.copies {
		v.Reset(it.layout.kinds[j], len(rows))
		for i, row := range rows {
			v.Set(i, row.Value(it.columns[j]))
		}
	}
	it.out.Rows, it.out.Columns = len(rows), append(it.out.Columns, it.copies...)
	return &it.out, nil
}

// openSystemTable returns a reader that the whole query keeps, so that a subquery computes no row twice.
func (r *run) openSystemTable(t virtualtable.Table) virtualtable.Reader {
	for r.outermost != nil || r.parent != nil {
		r = cmp.Or(r.outermost, r.parent)
	}
	reader := t.Open()
	if !slices.Contains(r.systemReaders, reader) {
		r.systemReaders = append(r.systemReaders, reader)
	}
	return reader
}

// lookUp sets it.found, or reports that a scan is needed.
func (it *systemScanIter) lookUp() (done bool) {
	if !shortcut.SystemLookup.On() {
		return false
	}
	defer func() { shortcut.SystemLookup.Count(done) }()
	for class, keys := range it.keys {
		list := &it.wanted[class]
		*list = (*list)[:0]
		var err error
		for i := 0; err == nil && i < len(keys); i++ {
			err = it.collectKeys(list, &keys[i])
		}
		if err != nil { // if the error matters, the condition itself raises it
			*list = (*list)[:0]
		} else if len(keys) > 0 && len(*list) == 0 {
			return true
		}
		done = done || len(*list) > 0
	}
	if done {
		it.found, done = it.reader.Lookup(it.found, &it.wanted)
	}
	return done
}

// errManyKeys ends the search for keys.
var errManyKeys = errors.New("exec: too many keys for a lookup")

// maxSourceRows is how many rows of a source are worth reading, even if they have few distinct keys.
const maxSourceRows = 8 * virtualtable.MaxKeys

// collectKeys adds the values that a condition admits to a sorted list.
func (it *systemScanIter) collectKeys(list *[]virtualtable.Key, k *systemKey) error {
	if k.source == nil {
		v, err := k.value.eval(it.r, &oneRow, batch.All(1))
		if err != nil {
			return err
		}
		return it.addKeys(list, k, v.Value(0))
	}
	read := 0
	return k.source.run(it.r, it.r.outer, func(b *batch.Batch) error {
		read += b.Len()
		if read > maxSourceRows {
			return errManyKeys
		}
		for _, i := range b.SelectedRows() {
			if err := it.addKeys(list, k, b.Columns[0].Value(int(i))); err != nil {
				return err
			}
		}
		return nil
	})
}

// addKeys is collectKeys for one result of k.Value.
func (it *systemScanIter) addKeys(list *[]virtualtable.Key, k *systemKey, v value.Value) (err error) {
	values := []value.Value{v}
	switch {
	case v.Kind() == value.Array:
		values = v.Elements()
	case k.Match != nil && !v.IsNull():
		values, err = it.matchingNames(k, v)
	}
	for _, v := range values {
		key := virtualtable.KeyOf(k.Column, v)
		if i, known := slices.BinarySearchFunc(*list, key, virtualtable.Compare); !known && !v.IsNull() {
			*list = slices.Insert(*list, i, key)
		}
		if len(*list) > shortcut.SystemLookup.Limit(virtualtable.MaxKeys) {
			return errManyKeys
		}
	}
	return err
}

// matchingNames returns at least the values of a column that match a pattern.
func (it *systemScanIter) matchingNames(k *systemKey, pattern value.Value) (list []value.Value, _ error) {
	prefix, isWhole := k.Prefix(pattern.Text())
	if isWhole {
		return []value.Value{value.NewText(prefix)}, nil
	}
	names, ok := it.reader.Names(k.Column, prefix)
	if !ok {
		return nil, errManyKeys
	}
	args := []value.Value{{}, pattern}
	for _, name := range names {
		args[0] = value.NewText(name)
		matches, err := k.Match.CallContext(it.r.ctx, args)
		if err != nil {
			return nil, err
		}
		if matches.Bool() {
			list = append(list, args[0])
		}
	}
	return list, nil
}

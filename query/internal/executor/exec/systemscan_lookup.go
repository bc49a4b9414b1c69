package exec

import (
	"cmp"
	"errors"
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/base/shortcut"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/virtualtable"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/value"
)

// systemReads is what the compilers of a plan and of the sources of its keys share: see plan.SystemLookups.
type systemReads struct {
	lookups map[*plan.SystemScan]plan.SystemLookup
	reads   map[*plan.SystemScan]*systemRead
}

// A systemRead finds the rows of a SystemScan once in a run, for the plan and for all sources of keys that have the scan.
type systemRead struct {
	table virtualtable.Table
	keys  [virtualtable.KeyClasses][]systemKey
	spare int // in the run of the plan itself
}

// A systemKey is a compiled plan.SystemKey. It has a source, or else a value.
type systemKey struct {
	plan.SystemKey
	source *Program
	value  expr
}

// systemRead compiles the read of a scan once. The compiler of a source only finds those that the compiler of the plan has prepared.
func (c *compiler) systemRead(scan *plan.SystemScan) (*systemRead, error) {
	s := c.system
	if read := s.reads[scan]; read != nil {
		return read, nil
	}
	read := &systemRead{table: scan.Table, spare: c.addReusable()}
	for class, keys := range s.lookups[scan] {
		for _, k := range keys {
			compiled, err := c.systemKey(k)
			if err != nil {
				return nil, err
			}
			read.keys[class] = append(read.keys[class], compiled)
		}
	}
	s.reads[scan] = read
	return read, nil
}

func (c *compiler) systemKey(k plan.SystemKey) (compiled systemKey, err error) {
	compiled.SystemKey = k
	if k.Source == nil {
		compiled.value, err = c.expr(k.Value, &layout{})
		return compiled, err
	}
	if err := c.prepareSystemReads(k.Source); err != nil {
		return compiled, err
	}
	result := k.Source.Outputs()[:1] // any ID serves, as the projection has no other column
	inner := &compiler{ctx: c.ctx, outer: c.outer, nesting: c.nesting, system: c.system}
	compiled.source, err = inner.program(&plan.Project{Input: k.Source, Columns: []plan.Computed{{ID: result[0], Expr: k.Value}}}, result)
	return compiled, err
}

// prepareSystemReads compiles the reads of a source. The right side of a lateral join is a program with reads of its own.
func (c *compiler) prepareSystemReads(r plan.Rel) (err error) {
	inputs := r.Inputs()
	switch r := r.(type) {
	case *plan.SystemScan:
		_, err = c.systemRead(r)
	case *plan.Join:
		if r.Lateral {
			inputs = inputs[:1]
		}
	}
	for i := 0; err == nil && i < len(inputs); i++ {
		err = c.prepareSystemReads(inputs[i])
	}
	return err
}

// systemRows is a run of a systemRead.
type systemRows struct {
	*systemRead
	r       *run
	reader  virtualtable.Reader
	wanted  virtualtable.Keys
	found   []virtualtable.Row // by a lookup
	scanned []batch.Batch      // otherwise
	err     error
}

// rows returns the result of a lookup or of a scan.
func (read *systemRead) rows(r *run) (found []virtualtable.Row, scanned []batch.Batch, err error) {
	r = cmp.Or(r.keysFor, r)
	s, _ := r.spares[read.spare].state.(*systemRows)
	if !r.spares[read.spare].inUse {
		s = reuse[systemRows](r, read.spare)
		*s = systemRows{systemRead: read, r: r, reader: r.openSystemTable(read.table), wanted: s.wanted, found: s.found[:0]}
		if !s.lookUp() {
			s.scanned, s.err = s.reader.Scan(r.ctx)
		}
	}
	return s.found, s.scanned, s.err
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

// lookUp sets s.found, or reports that a scan is needed.
func (s *systemRows) lookUp() (done bool) {
	if !shortcut.SystemLookup.On() {
		return false
	}
	defer func() { shortcut.SystemLookup.Count(done) }()
	for class, keys := range s.keys {
		list := &s.wanted[class]
		*list = (*list)[:0]
		var err error
		for i := 0; err == nil && i < len(keys); i++ {
			err = s.collectKeys(list, &keys[i])
		}
		if err != nil { // if the error matters, the condition itself raises it
			*list = (*list)[:0]
		} else if len(keys) > 0 && len(*list) == 0 {
			return true
		}
		done = done || len(*list) > 0
	}
	if done {
		s.found, done = s.reader.Lookup(s.found, &s.wanted)
	}
	return done
}

// errManyKeys ends the search for keys.
var errManyKeys = errors.New("exec: too many keys for a lookup")

// maxSourceRows is how many rows of a source are worth reading, even if they have few distinct keys.
const maxSourceRows = 8 * virtualtable.MaxKeys

// collectKeys adds the values that a condition admits to a sorted list.
func (s *systemRows) collectKeys(list *[]virtualtable.Key, k *systemKey) error {
	if k.source == nil {
		v, err := k.value.eval(s.r, &oneRow, batch.All(1))
		if err != nil {
			return err
		}
		return s.addKeys(list, k, v.Value(0))
	}
	read := 0
	n := k.source.begin(s.r.ctx, s.r.input, s.r.outer)
	n.outermost, n.keysFor = s.r.outermostRun(), s.r
	n.counts = nil // a report counts the same operators in the plan itself
	return k.source.runToEnd(n, func(b *batch.Batch) error {
		read += b.Len()
		if read > maxSourceRows {
			return errManyKeys
		}
		for _, i := range b.SelectedRows() {
			if err := s.addKeys(list, k, b.Columns[0].Value(int(i))); err != nil {
				return err
			}
		}
		return nil
	})
}

// addKeys is collectKeys for one result of k.Value.
func (s *systemRows) addKeys(list *[]virtualtable.Key, k *systemKey, v value.Value) (err error) {
	values := []value.Value{v}
	switch {
	case v.Kind() == value.Array:
		values = v.Elements()
	case k.Match != nil && !v.IsNull():
		values, err = s.matchingNames(k, v)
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
func (s *systemRows) matchingNames(k *systemKey, pattern value.Value) (list []value.Value, _ error) {
	prefix, isWhole := k.Prefix(pattern.Text())
	if isWhole {
		return []value.Value{value.NewText(prefix)}, nil
	}
	names, ok := s.reader.Names(k.Column, prefix)
	if !ok {
		return nil, errManyKeys
	}
	args := []value.Value{{}, pattern}
	for _, name := range names {
		args[0] = value.NewText(name)
		matches, err := k.Match.CallContext(s.r.ctx, args)
		if err != nil {
			return nil, err
		}
		if matches.Bool() {
			list = append(list, args[0])
		}
	}
	return list, nil
}

package system

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"weak"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/schemaindex"
	"github.com/phantomdb/phantomdb/query/internal/schema/virtualtable"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/value"
)

// In returns the relation in a schema, with the columns of RowsWithAudience. It returns nil if the relation is always empty, or if its rows
// are a fact.
func (r *Relation) In(s *catalog.Schema) virtualtable.Table {
	name := r.Schema + "." + r.Name
	if rowFunctions[name] == nil {
		return nil
	}
	derive := s.Derive
	if r.DependsOnPath() {
		derive = s.DeriveByPath
	}
	return derive(name, func() any { return &virtualTable{rowSource: rowSourceOf(name, r), w: pgCatalogOf(s)} }).(*virtualTable)
}

// A rowSource has what is the same for a relation in all schemas. It is immutable.
type rowSource struct {
	relation  *Relation
	columns   []Column  // with the audiences
	kinds     []keyKind // by column; nil if the rows have no owners
	fill      func(*pgCatalog, func(row))
	appendRow func(values, row) values

	builtIn      rowBlock
	builtInByKey map[virtualtable.Key][]int // positions in builtIn
}

// rowSources has a *rowSource for each relation that a statement has named.
var rowSources sync.Map

func rowSourceOf(name string, r *Relation) *rowSource {
	if known, ok := rowSources.Load(name); ok {
		return known.(*rowSource)
	}
	whole := r.withAudience()
	s := &rowSource{relation: r, columns: whole.Columns, fill: rowFunctions[name], appendRow: whole.rowAppender()}
	if keys := relationKeys[name]; keys != nil {
		for _, c := range s.columns {
			s.kinds = append(s.kinds, keys[c.Name])
		}
		s.computeBuiltIn()
	}
	rowSources.Store(name, s)
	return s
}

func (s *rowSource) computeBuiltIn() {
	b := newBlockBuilder(s, newPGCatalog(new(catalog.Schema)))
	all := b.addScope(scope{builtIn: true})
	s.builtIn, s.builtInByKey = b.finish(), map[virtualtable.Key][]int{}
	for column, kind := range s.kinds {
		for i := 0; kind != noKey && i < all.end; i++ {
			k := virtualtable.KeyOf(column, s.builtIn.row(i).Value(column))
			s.builtInByKey[k] = append(s.builtInByKey[k], i)
		}
	}
}

// IsKey implements virtualtable.Table.
func (s *rowSource) IsKey(column int, class virtualtable.KeyClass) bool {
	return s.kinds != nil && s.kinds[column] != noKey && (s.kinds[column] == namespaceKey) == (class == virtualtable.Namespace)
}

// TypicalRows implements virtualtable.Table.
func (s *rowSource) TypicalRows() float64 {
	switch name := s.relation.Name; {
	case s.kinds == nil, name == "pg_namespace", name == "schemata":
		return 10
	case name == "pg_attribute", name == "columns":
		return 10_000
	}
	return 1_000
}

// A virtualTable implements virtualtable.Table.
type virtualTable struct {
	*rowSource
	w *pgCatalog

	mu sync.Mutex
	// A session with temporary tables has a schema of its own. Many such sessions must not each keep a copy of the catalog, so the garbage
	// collector may take their rows between statements. In other schemas kept prevents that.
	cache weak.Pointer[rowCache] // guarded by mu
	kept  *rowCache              // guarded by mu
}

// Rows implements virtualtable.Table.
func (t *virtualTable) Rows() [][]value.Value { return t.relation.RowsWithAudience(t.w.schema) }

// Open implements virtualtable.Table.
func (t *virtualTable) Open() virtualtable.Reader {
	t.mu.Lock()
	defer t.mu.Unlock()
	if c := cmp.Or(t.kept, t.cache.Value()); c != nil {
		return c
	}
	c := &rowCache{rowSource: t.rowSource, w: t.w, search: ownerSearch{w: t.w}, byOwner: map[owner]rowRange{}}
	if t.w.schema.TemporaryNamespace() == "" {
		t.kept = c
	} else {
		t.cache = weak.Make(c)
	}
	return c
}

// A rowCache has the rows that statements have read of a virtualTable. It implements virtualtable.Reader.
type rowCache struct {
	*rowSource
	w *pgCatalog

	mu      sync.Mutex         // not held while a scan computes rows
	search  ownerSearch        // guarded by mu
	byOwner map[owner]rowRange // guarded by mu
	all     []batch.Batch      // guarded by mu
	isWhole bool               // guarded by mu; all is set, and an owner that byOwner lacks has no rows
}

// Scan implements virtualtable.Reader.
func (c *rowCache) Scan(ctx context.Context) ([]batch.Batch, error) {
	c.mu.Lock()
	all, isWhole := c.all, c.isWhole
	c.mu.Unlock()
	if isWhole {
		return all, nil
	}
	b, byOwner := newBlockBuilder(c.rowSource, c.w), map[owner]rowRange{}
	if c.kinds == nil {
		b.addScope(scope{})
	} else {
		for _, o := range c.w.allOwners() {
			if err := ctx.Err(); err != nil {
				return nil, err
			}
			if rows := b.addScope(scopeOf(o)); rows.end > rows.start {
				byOwner[o] = rows
			}
		}
	}
	all = slices.Concat(c.builtIn, b.finish())
	c.mu.Lock()
	defer c.mu.Unlock()
	c.all, c.byOwner, c.isWhole = all, byOwner, true
	return all, nil
}

// Lookup implements virtualtable.Reader.
func (c *rowCache) Lookup(rows []virtualtable.Row, keys *virtualtable.Keys) ([]virtualtable.Row, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	owners, ok := c.search.findOwners(c.kinds, keys)
	if !ok {
		return rows, false
	}
	addIfMatching := func(r virtualtable.Row) {
		if c.hasKey(r, keys[virtualtable.Object]) && c.hasKey(r, keys[virtualtable.Namespace]) {
			rows = append(rows, r)
		}
	}
	leading, builtIn := keys[virtualtable.Object], make([]int, 0, 64)
	if len(leading) == 0 {
		leading = keys[virtualtable.Namespace]
	}
	for _, k := range leading {
		builtIn = append(builtIn, c.builtInByKey[k]...)
	}
	slices.Sort(builtIn)
	for _, i := range slices.Compact(builtIn) {
		addIfMatching(c.builtIn.row(i))
	}
	c.computeMissing(owners)
	for _, o := range owners {
		for r := c.byOwner[o]; r.start < r.end; r.start++ {
			addIfMatching(r.block.row(r.start))
		}
	}
	return rows, true
}

// computeMissing caches the rows of some owners. The caller holds mu.
func (c *rowCache) computeMissing(owners []owner) {
	isMissing := func(o owner) bool { return c.byOwner[o].block == nil }
	if c.isWhole || !slices.ContainsFunc(owners, isMissing) {
		return
	}
	b, computed := newBlockBuilder(c.rowSource, c.w), map[owner]rowRange{}
	for _, o := range owners {
		if isMissing(o) {
			computed[o] = b.addScope(scopeOf(o))
		}
	}
	b.finish()
	maps.Copy(c.byOwner, computed)
}

// hasKey reports whether a row has one of some sorted keys, or there are none.
func (s *rowSource) hasKey(r virtualtable.Row, keys []virtualtable.Key) bool {
	if len(keys) == 0 {
		return true
	}
	for column := keys[0].Column; column <= keys[len(keys)-1].Column; column++ {
		if s.kinds[column] == noKey || r.Batch.Columns[column].Null(r.Index) {
			continue
		}
		if _, found := slices.BinarySearchFunc(keys, virtualtable.KeyOf(column, r.Value(column)), virtualtable.Compare); found {
			return true
		}
	}
	return false
}

// Names implements virtualtable.Reader.
func (c *rowCache) Names(column int, prefix string) (list []string, ok bool) {
	kind := c.kinds[column]
	isOwnName := kind == ownName || kind == parentName || (kind == typeOrArrayName && !strings.HasPrefix(prefix, "_"))
	if prefix == "" || (!isOwnName && kind != namespaceKey) {
		return nil, false
	}
	if isOwnName {
		list = c.w.schema.TermTexts(schemaindex.Name, prefix)
	}
	for term := range c.w.otherOwners() {
		if term.Kind == schemaindex.Name && strings.HasPrefix(term.Text, prefix) {
			list = append(list, term.Text)
		}
	}
	for k := range c.builtInByKey {
		if k.Column == column && strings.HasPrefix(k.Name, prefix) {
			list = append(list, k.Name)
		}
	}
	return list, true
}

package serve

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sort"
	"strings"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/query/catalog"
)

// A relation is a table or an index.
type relation struct {
	name string
	// table is the ID of the table, also for its indexes.
	table   uint32
	isIndex bool
	// span has its keys in its first bucket.
	span  meta.Span
	group catalog.Group
	// tablesBefore counts the tables that precede it in its relationMap.
	tablesBefore int
}

// A relationMap has the relations of all databases, in the order of their keys.
type relationMap []relation

// newRelationMap returns the relations of schemas, which are given by the names of their databases.
func newRelationMap(schemas map[string]*catalog.Schema) (m relationMap) {
	inUse := 0
	for _, s := range schemas {
		for range s.AllTables() {
			inUse++
			break
		}
	}
	for database, s := range schemas {
		for t := range s.AllTables() {
			if t.IsView() || t.IsPartitioned() {
				continue
			}
			prefix := ""
			if inUse > 1 {
				prefix = database + "." + t.SchemaName() + "."
			} else if t.Namespace != "" {
				prefix = t.Namespace + "."
			}
			add := func(of *catalog.Table) {
				start, end := of.Span(0)
				m = append(m, relation{name: prefix + of.Name, table: t.ID, isIndex: of != t, span: meta.Span{Start: start, End: end}, group: of.Group})
			}
			add(t)
			for i := range t.Indexes {
				add(t.EntriesOf(&t.Indexes[i]))
			}
		}
	}
	slices.SortFunc(m, func(a, b relation) int { return cmp.Compare(a.span.Start, b.span.Start) })
	for i := 1; i < len(m); i++ {
		m[i].tablesBefore = m[i-1].tablesThrough()
	}
	return m
}

// tablesThrough counts the tables of its relationMap up to and including the relation.
func (r *relation) tablesThrough() int {
	if r.isIndex {
		return r.tablesBefore
	}
	return r.tablesBefore + 1
}

// within returns the relations that have keys in a span.
func (m relationMap) within(span meta.Span) relationMap {
	// A hashed group is only split between its buckets, and each of them has all its relations. So any bucket stands for the first.
	firstAfter := func(key string) int { return sort.Search(len(m), func(i int) bool { return m[i].span.End > key }) }
	from, to := firstAfter(span.Start), len(m)
	if group, bucket, ok := laterBucketOf(span.Start); ok {
		if first := firstAfter(catalog.BucketStart(group, 0)); first < from && bucket < m[first].group.Buckets {
			from = first
		}
	}
	if span.End != "" {
		to = sort.Search(len(m), func(i int) bool { return m[i].span.Start >= span.End })
	}
	return m[from:max(from, to)]
}

// laterBucketOf returns the group and the bucket of a key, if that is a bucket of a hashed group other than the first.
func laterBucketOf(key string) (group uint32, bucket int, ok bool) {
	if !strings.HasPrefix(key, catalog.Prefix) {
		return 0, 0, false
	}
	group, bucket = catalog.BucketOfPrefix(key)
	return group, bucket, bucket > 0 && bucket < catalog.OrderedBucket
}

// maxNamedRelations bounds the names in the description of a shard.
const maxNamedRelations = 3

// describe names the relations of a shard. It returns "" if it knows none.
func (m relationMap) describe(sh *meta.Shard) string {
	found := m.within(sh.Span)
	switch {
	case sh.ID == meta.MetaShard || len(m) == 0:
		return ""
	case len(found) == 0 && sh.Span.Start == catalog.Home:
		return "the catalog"
	case len(found) == 0:
		return ""
	}
	var tables, indexes []string
	var named []uint32
	hasMoreIndexes := false
	for _, r := range found {
		if slices.Contains(named, r.table) { // an index beside its table
			continue
		}
		if len(tables)+len(indexes) == maxNamedRelations {
			hasMoreIndexes = r.isIndex
			break
		}
		if r.isIndex {
			indexes = append(indexes, r.name)
		} else {
			tables, named = append(tables, r.name), append(named, r.table)
		}
	}
	var words []string
	if sh.Span.Start <= catalog.Home {
		words = append(words, "the catalog")
	}
	if len(indexes) > 0 {
		words = append(words, listNames("index", "indexes", indexes))
	}
	if len(tables) > 0 {
		words = append(words, listNames("table", "tables", tables))
	}
	first, last := &found[0], &found[len(found)-1]
	text := strings.Join(words, "; ")
	if more := last.tablesThrough() - first.tablesBefore - len(tables); more > 0 {
		text += " and " + textfmt.Count(more, "more table", "more tables")
	} else if hasMoreIndexes {
		text += " and more indexes"
	}
	return text + describePart(sh.Span, first, last)
}

func listNames(singular, plural string, names []string) string {
	if len(names) == 1 {
		return singular + " " + names[0]
	}
	return plural + " " + strings.Join(names, ", ")
}

// describePart says which part of the relations from first to last a span has. It returns "" for all of them.
func describePart(span meta.Span, first, last *relation) string {
	from, to := 0, last.group.Buckets
	if group, bucket, ok := laterBucketOf(span.Start); ok && group == first.group.ID && bucket < first.group.Buckets {
		from = bucket
	}
	if group, bucket, ok := laterBucketOf(span.End); ok && group == last.group.ID {
		to = min(to, bucket)
	}
	isCut := (from == 0 && span.Start > first.span.Start) || (span.End != "" && span.End < last.span.End)
	switch {
	case !isCut && from == 0 && to == last.group.Buckets:
		return ""
	case isCut || first.group.ID != last.group.ID || first.group.Method != last.group.Method:
		return ", in part"
	case to == from+1:
		return fmt.Sprintf(", bucket %d of %d", from, last.group.Buckets)
	}
	return fmt.Sprintf(", buckets %d to %d of %d", from, to-1, last.group.Buckets)
}

// A relationCache keeps the relationMap of the cluster while a client reads the status page. The last one stays during an outage of the
// catalog, when the names matter most.
type relationCache struct {
	known  atomic.Pointer[relationMap]
	wanted chan chan struct{} // to be closed after the next reading
}

const (
	// relationsTimeout bounds a reading of the catalogs, and relationsPatience how long a reader of the page waits for one.
	relationsTimeout, relationsPatience = 30 * time.Second, 250 * time.Millisecond
	// restFactor is how many times longer than a reading the pause after it is, up to maxRest. So large catalogs take 2 % of a CPU.
	restFactor, maxRest = 50, time.Minute
)

// keep reads the catalogs on demand, until ctx ends.
func (c *relationCache) keep(ctx context.Context, read func(context.Context) (map[string]*catalog.Schema, error)) {
	for {
		var done chan struct{}
		select {
		case <-ctx.Done():
			return
		case done = <-c.wanted:
		}
		began := time.Now()
		attempt, cancel := context.WithTimeout(ctx, relationsTimeout)
		if schemas, err := read(attempt); err == nil { // otherwise the page names the shard that is unavailable
			c.known.Store(new(newRelationMap(schemas)))
		}
		cancel()
		close(done)
		select {
		case <-ctx.Done():
		case <-time.After(min(max(restFactor*time.Since(began), StatusTimeout), maxRest)):
		}
	}
}

// current returns the latest relations, and has them read again if that is due.
func (c *relationCache) current() relationMap {
	done := make(chan struct{})
	select {
	case c.wanted <- done:
		select {
		case <-done:
		case <-time.After(relationsPatience):
		}
	default:
	}
	if m := c.known.Load(); m != nil {
		return *m
	}
	return nil
}

package inverted

import (
	"maps"
	"slices"
	"strings"
)

const (
	// firstLimit is how many entries of each posting list a search reads first. Each further round reads four times as many.
	firstLimit = 16
	// entriesPerRow is how many entries can be read in about the time that it takes to fetch and recheck a row.
	entriesPerRow = 8
)

// Entries calls visit for each entry in order until visit returns false, and reports whether there may be more. The next call continues
// after the last entry. An entry is valid during the call of visit.
type Entries func(visit func(entry string) bool) (more bool, err error)

// Open returns the entries of an index from first up to those that begin with last.
type Open func(index uint16, first, last string) Entries

// Search returns the sorted primary keys of the rows that the query may select.
// found is false if the search gave up, because it would return more than about maxRows rows.
//
// No statistics say which tokens are rare. So Search reads all posting lists up to a limit, and raises it until the complete lists
// answer the query (iterative deepening). An intersection ignores its incomplete operands: a common token costs little beside a
// rare one.
func (q *Query) Search(open Open, maxRows int) (keys []string, found bool, err error) {
	if q == nil {
		return nil, false, nil
	}
	s := &search{open: open, lists: map[*Query]*postingList{}, budget: entriesPerRow * maxRows}
	limit := min(firstLimit, maxRows)
	for keys, found = s.evaluate(q, limit); !found; keys, found = s.evaluate(q, limit) {
		if limit == maxRows || s.budget <= 0 || s.err != nil {
			return nil, false, s.err
		}
		limit = min(4*limit, maxRows)
	}
	if worth := entriesPerRow * len(keys); worth > limit { // longer lists can exclude rows for less than their recheck
		if fewer, ok := s.evaluate(q, worth); ok {
			keys = fewer
		}
	}
	return keys, s.err == nil, s.err
}

// SearchAll is Search for the union of some queries. Unlike their Or, each reads its common tokens only as far as its own result needs.
func SearchAll(list []*Query, open Open, maxRows int) (keys []string, found bool, err error) {
	if len(list) == 1 {
		return list[0].Search(open, maxRows)
	}
	for _, q := range list {
		more, found, err := q.Search(open, maxRows)
		if keys = append(keys, more...); !found || len(keys) > maxRows {
			return nil, false, err
		}
	}
	slices.Sort(keys)
	return slices.Compact(keys), true, nil
}

// A search is the state of one call of Search.
type search struct {
	open   Open
	lists  map[*Query]*postingList // by leaf
	budget int                     // how many more entries it may read; a seek counts as entriesPerRow
	err    error                   // the first one; no list is read after it
}

// A postingList has the primary keys that a search has read for a leaf.
type postingList struct {
	keys []string // sorted and distinct once the list is complete
	rest Entries  // nil if the list is complete
}

// evaluate returns the sorted keys that q may select, and false if posting lists of up to limit entries do not determine them.
// The caller must not change the keys.
func (s *search) evaluate(q *Query, limit int) ([]string, bool) {
	switch {
	case q.prefix != "":
		return s.readList(q, limit)
	case q.quorum > 0:
		return s.count(q.operands, int(q.quorum), limit)
	case q.union:
		return s.unite(q.operands, limit)
	}
	return s.intersect(q.operands, limit)
}

// unite is evaluate for a union. It also returns false if the operands have more than limit keys together.
func (s *search) unite(operands []*Query, limit int) (keys []string, ok bool) {
	for _, q := range operands {
		more, ok := s.evaluate(q, limit)
		if !ok || len(keys)+len(more) > limit {
			return nil, false
		}
		keys = append(keys, more...)
	}
	slices.Sort(keys)
	return slices.Compact(keys), true
}

// count is evaluate for a quorum. Any row may be in the incomplete operands.
func (s *search) count(operands []*Query, quorum, limit int) (keys []string, ok bool) {
	counts := map[string]int{}
	for _, q := range operands {
		list, complete := s.evaluate(q, limit)
		if !complete {
			quorum--
			continue
		}
		for _, key := range list {
			counts[key]++
		}
	}
	maps.DeleteFunc(counts, func(_ string, n int) bool { return n < quorum })
	return slices.Sorted(maps.Keys(counts)), quorum > 0 && len(counts) <= limit
}

// intersect is evaluate for an intersection. One complete operand is enough.
func (s *search) intersect(operands []*Query, limit int) (keys []string, ok bool) {
	for _, q := range operands {
		other, complete := s.evaluate(q, limit)
		switch {
		case complete && !ok:
			keys, ok = slices.Clone(other), true
		case complete:
			keys = slices.DeleteFunc(keys, func(key string) bool {
				_, both := slices.BinarySearch(other, key)
				return !both
			})
		}
		if ok && len(keys) == 0 {
			break
		}
	}
	return keys, ok
}

// readList continues to read the posting list of a leaf until it has more than limit entries, and returns it if it is complete.
func (s *search) readList(q *Query, limit int) (keys []string, complete bool) {
	l := s.lists[q]
	if l == nil {
		if s.budget <= 0 {
			return nil, false
		}
		first, last := q.prefix, q.prefix
		if q.bounds != nil {
			first, last = q.bounds.first, q.bounds.last
		}
		l = &postingList{rest: s.open(q.index, first, last)}
		s.lists[q], s.budget = l, s.budget-entriesPerRow
	}
	wanted := func() bool { return len(l.keys) <= limit && s.budget > 0 && s.err == nil }
	for l.rest != nil && wanted() {
		more, err := l.rest(func(entry string) bool {
			var key string
			key, s.err = primaryKeyOf(entry)
			l.keys, s.budget = append(l.keys, strings.Clone(key)), s.budget-1
			return wanted()
		})
		if err != nil {
			s.err = err
		} else if !more {
			slices.Sort(l.keys) // a prefix can match several tokens of a row
			l.keys, l.rest = slices.Compact(l.keys), nil
		}
	}
	return l.keys, l.rest == nil
}

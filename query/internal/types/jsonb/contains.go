package jsonb

import "github.com/phantomdb/phantomdb/query/internal/base/interrupt"

// Contains reports whether d has all that is in part, as the operator @>: members with their keys, and elements in any order.
func (d Doc) Contains(p *interrupt.Poller, part Doc) bool {
	switch {
	case !d.IsContainer():
		return !part.IsContainer() && d.compare(part) == 0
	case d.Type() == Array && !part.IsContainer():
		return d.hasElement(p, part)
	}
	return d.contains(p, part)
}

// contains is Contains below the top level, where an array does not contain a bare scalar.
func (d Doc) contains(p *interrupt.Poller, part Doc) bool {
	p.Spend(1)
	if d.Type() != part.Type() {
		return false
	}
	switch d.Type() {
	case Object:
		if d.Len() < part.Len() {
			return false
		}
		for i := range part.Len() {
			p.Spend(len(part.Key(i)))
			if v, ok := d.Member(part.Key(i)); !ok || !v.contains(p, part.Value(i)) {
				return false
			}
		}
		return true
	case Array:
		for i := range part.Len() {
			if !d.hasElement(p, part.Value(i)) {
				return false
			}
		}
		return true
	}
	p.Spend(len(d) + len(part))
	return d.compare(part) == 0
}

// hasElement reports whether an element of the array contains e.
func (d Doc) hasElement(p *interrupt.Poller, e Doc) bool {
	for i := range d.Len() {
		if d.Value(i).contains(p, e) {
			return true
		}
	}
	return false
}

// Has implements the operator ?. It reports whether key is a key of an object, a string in an array, or the whole
// document.
func (d Doc) Has(key string) bool {
	switch d.Type() {
	case Object:
		_, ok := d.Find(key)
		return ok
	case Array:
		for i := range d.Len() {
			if v := d.Value(i); v.Type() == String && v.Text() == key {
				return true
			}
		}
		return false
	}
	return d.Type() == String && d.Text() == key
}

package jsonb

// Contains reports whether d has all that is in part, as the operator @>: members with their keys, and elements in any order.
func (d Doc) Contains(part Doc) bool {
	switch {
	case !d.IsContainer():
		return !part.IsContainer() && d.compare(part) == 0
	case d.Type() == Array && !part.IsContainer():
		return d.hasElement(part)
	}
	return d.contains(part)
}

// contains is Contains below the top level, where an array does not contain a bare scalar.
func (d Doc) contains(part Doc) bool {
	if d.Type() != part.Type() {
		return false
	}
	switch d.Type() {
	case Object:
		if d.Len() < part.Len() {
			return false
		}
		for i := range part.Len() {
			if v, ok := d.Member(part.Key(i)); !ok || !v.contains(part.Value(i)) {
				return false
			}
		}
		return true
	case Array:
		for i := range part.Len() {
			if !d.hasElement(part.Value(i)) {
				return false
			}
		}
		return true
	}
	return d.compare(part) == 0
}

// hasElement reports whether an element of the array contains e.
func (d Doc) hasElement(e Doc) bool {
	for i := range d.Len() {
		if d.Value(i).contains(e) {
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

package jsonb

import (
	"math"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

func invalidParameterError(format string, args ...any) *sqlstate.Error {
	return sqlstate.New(sqlstate.InvalidParameterValue, format, args...)
}

// Members returns the elements or members of a document, or the document itself if it is a scalar.
func (d Doc) Members() []Member {
	if !d.IsContainer() {
		return []Member{{Value: d.Node()}}
	}
	list := make([]Member, d.Len())
	for i := range list {
		if list[i].Value = d.Value(i).Node(); d.Type() == Object {
			list[i].Key = d.Key(i)
		}
	}
	return list
}

// Concat joins two objects, or two arrays. A scalar, or an object that is joined with an array, counts as an array with one
// element.
func Concat(a, b Doc) (Doc, error) {
	if a.Type() == Object && b.Type() == Object {
		n := ObjectOf(append(a.Members(), b.Members()...))
		return n.Encode()
	}
	var list []Member
	for _, d := range []Doc{a, b} {
		if d.Type() == Object {
			list = append(list, Member{Value: d.Node()})
		} else {
			list = append(list, d.Members()...)
		}
	}
	n := ArrayOf(list)
	return n.Encode()
}

// filterMembers returns the container with only the members for whose index keep returns true.
func (d Doc) filterMembers(keep func(i int) bool) (Doc, error) {
	all := d.Members()
	list := all[:0]
	for i := range all {
		if keep(i) {
			list = append(list, all[i])
		}
	}
	if len(list) == d.Len() {
		return d, nil
	}
	n := ArrayOf(list)
	if d.Type() == Object {
		n = ObjectOf(list)
	}
	return n.Encode()
}

// Without removes keys from an object, or strings from an array.
func (d Doc) Without(keys ...string) (Doc, error) {
	if !d.IsContainer() {
		return "", invalidParameterError("cannot delete from scalar")
	}
	names := make(map[string]bool, len(keys))
	for _, k := range keys {
		names[k] = true
	}
	return d.filterMembers(func(i int) bool {
		if d.Type() == Object {
			return !names[d.Key(i)]
		}
		return d.Value(i).Type() != String || !names[d.Value(i).Text()]
	})
}

// WithoutElement removes an element of an array. A negative index counts from the end.
func (d Doc) WithoutElement(at int) (Doc, error) {
	switch {
	case !d.IsContainer():
		return "", invalidParameterError("cannot delete from scalar")
	case d.Type() == Object:
		return "", invalidParameterError("cannot delete from object using integer index")
	case at < 0:
		at += d.Len()
	}
	return d.filterMembers(func(i int) bool { return i != at })
}

// WithoutNulls removes all object members whose value is null, at each level. Nulls in arrays stay.
func (d Doc) WithoutNulls() Node {
	if !d.IsContainer() {
		return d.Node()
	}
	var list []Member
	for i := range d.Len() {
		v := d.Value(i)
		if d.Type() == Array {
			list = append(list, Member{Value: v.WithoutNulls()})
		} else if v.Type() != Null {
			list = append(list, Member{d.Key(i), v.WithoutNulls()})
		}
	}
	if d.Type() == Array {
		return ArrayOf(list)
	}
	return ObjectOf(list)
}

// Path returns the value at a path of keys and indexes.
func (d Doc) Path(path []string) (Doc, bool) {
	var ok bool
	for _, step := range path {
		if d.Type() == Array {
			i, err := strconv.ParseInt(strings.TrimLeft(step, " "), 10, 32)
			if err != nil {
				return "", false
			}
			d, ok = d.Element(int(i))
		} else {
			d, ok = d.Member(step)
		}
		if !ok {
			return "", false
		}
	}
	return d, true
}

// An Edit is what [Doc.Edit] does at the end of a path.
type Edit byte

// The edits. Set replaces a value or adds it, Replace only replaces it. InsertBefore and InsertAfter add an element next to
// another one, or a member that the object does not have.
const (
	Set Edit = iota
	Replace
	InsertBefore
	InsertAfter
	Delete
)

// Edit returns the document after an edit at a path. v is the new value, unless the edit is Delete. It returns d unchanged
// if the path is empty or a step before its last one is missing. A scalar d is an error.
func (d Doc) Edit(path []string, edit Edit, v Node) (Doc, error) {
	switch {
	case !d.IsContainer() && edit == Delete:
		return "", invalidParameterError("cannot delete path in scalar")
	case !d.IsContainer():
		return "", invalidParameterError("cannot set path in scalar")
	case len(path) == 0, d.Len() == 0 && (edit == Replace || edit == Delete):
		return d, nil
	}
	e := editor{path, edit, v}
	n, err := e.apply(d, 0)
	if err != nil {
		return "", err
	}
	return n.Encode()
}

// An editor applies one Edit at the end of a path.
type editor struct {
	path []string
	edit Edit
	v    Node
}

// apply applies the edit to d, following the path from index level on. It leaves a scalar unchanged.
func (e *editor) apply(d Doc, level int) (Node, error) {
	switch d.Type() {
	case Object:
		return e.applyToObject(d, level)
	case Array:
		return e.applyToArray(d, level)
	}
	return d.Node(), nil
}

// applyToObject returns the object d with the edit applied at or below the key e.path[level]. A missing key is only added at
// the end of the path. To insert an existing key is an error.
func (e *editor) applyToObject(d Doc, level int) (n Node, err error) {
	list, last := d.Members(), level == len(e.path)-1
	at, ok := d.Find(e.path[level])
	switch {
	case !ok && last && e.edit != Replace && e.edit != Delete:
		list = append(list, Member{e.path[level], e.v})
	case !ok:
	case !last:
		list[at].Value, err = e.apply(d.Value(at), level+1)
	case e.edit == Delete:
		list = append(list[:at], list[at+1:]...)
	case e.edit == Set || e.edit == Replace:
		list[at].Value = e.v
	default:
		err = invalidParameterError("cannot replace existing key").With("", "Try using the function jsonb_set to replace key value.")
	}
	if err != nil {
		return n, err
	}
	return ObjectOf(list), nil
}

// applyToArray returns the array d with the edit applied at or below the index e.path[level], from the end if negative. At
// the end of the path, a new value whose index is out of range becomes the first or the last element.
func (e *editor) applyToArray(d Doc, level int) (n Node, err error) {
	at, err := strconv.ParseInt(strings.TrimLeft(e.path[level], " "), 10, 32)
	if err != nil {
		return n, sqlstate.New(sqlstate.InvalidText, "path element at position %d is not an integer: %q", level+1, e.path[level])
	}
	all, last := d.Members(), level == len(e.path)-1
	adds := last && e.edit != Replace && e.edit != Delete
	switch {
	case at < 0 && -at > int64(len(all)):
		at = math.MinInt32
	case at < 0:
		at += int64(len(all))
	}
	list := make([]Member, 0, len(all)+1)
	if adds && (at == math.MinInt32 || len(all) == 0) {
		list, adds = append(list, Member{Value: e.v}), false
	}
	for i, m := range all {
		switch {
		case int64(i) != at:
			list = append(list, m)
		case !last:
			if m.Value, err = e.apply(d.Value(i), level+1); err != nil {
				return n, err
			}
			list = append(list, m)
		default:
			list, adds = append(list, e.replacement(m)...), false
		}
	}
	if adds {
		list = append(list, Member{Value: e.v})
	}
	return ArrayOf(list), nil
}

// replacement returns the elements that replace m, the array element at the end of the path.
func (e *editor) replacement(m Member) []Member {
	v := Member{Value: e.v}
	switch e.edit {
	case Delete:
		return nil
	case InsertBefore:
		return []Member{v, m}
	case InsertAfter:
		return []Member{m, v}
	}
	return []Member{v}
}

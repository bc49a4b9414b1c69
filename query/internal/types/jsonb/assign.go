package jsonb

import (
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/base/nesting"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// maxGap bounds the nulls that an assignment to a subscript adds to an array. A wrong subscript could otherwise take all memory.
const maxGap = 1 << 20

// CheckGap returns an error if an assignment to a subscript may not add that many nulls to an array.
func CheckGap(nulls int) error {
	if nulls > maxGap {
		return sqlstate.New(sqlstate.ProgramLimit, "assignment to a subscript would add %d nulls to the array; the limit is %d", nulls, maxGap)
	}
	return nil
}

// Assign returns the document with v at a path, as an assignment to subscripts does. Unlike Edit it creates the missing containers of
// the path, and pads arrays with nulls.
func (d Doc) Assign(path []string, v Node) (Doc, error) {
	if err := nesting.JSON.Check(len(path)); err != nil {
		return "", err
	}
	a := assignment{path: path, v: v}
	n, err := a.apply(d, 0)
	if err != nil {
		return "", err
	}
	return n.Encode()
}

// An assignment sets the value at the end of a path.
type assignment struct {
	path []string
	v    Node
	gaps int // nulls added so far
}

// apply returns d after the assignment to the path from index level on. An empty d is a container that is missing: an array if the
// step is an integer, otherwise an object.
func (a *assignment) apply(d Doc, level int) (n Node, err error) {
	if level == len(a.path) {
		return a.v, nil
	}
	step := a.path[level]
	index, notInteger := strconv.ParseInt(strings.TrimLeft(step, " "), 10, 32)
	switch {
	case d == "" && notInteger != nil:
		n, err = a.apply("", level+1)
		return ObjectOf([]Member{{step, n}}), err
	case d == "":
		return a.appendElement(nil, max(int(index), 0), level)
	case d.Type() == Object:
		old, _ := d.Member(step)
		n, err = a.apply(old, level+1)
		return ObjectOf(append(d.Members(), Member{step, n})), err
	case d.Type() != Array:
		return n, invalidParameterError("cannot replace existing key").With("The path assumes key is a composite object, but it is a scalar value.", "")
	case notInteger != nil:
		return n, sqlstate.New(sqlstate.InvalidText, "path element at position %d is not an integer: %q", level+1, step)
	case int(-index) > d.Len():
		return n, invalidParameterError("path element at position %d is out of range: %d", level+1, index)
	case int(index) >= d.Len():
		return a.appendElement(d.Members(), int(index), level)
	}
	list, at := d.Members(), (int(index)+d.Len())%d.Len()
	list[at].Value, err = a.apply(d.Value(at), level+1)
	return ArrayOf(list), err
}

// appendElement returns the array of list, nulls up to index at, and a new element there, which is the step of the path at level.
func (a *assignment) appendElement(list []Member, at, level int) (Node, error) {
	a.gaps += at - len(list)
	if err := CheckGap(a.gaps); err != nil {
		return Node{}, err
	}
	for len(list) < at {
		list = append(list, Member{Value: Scalar(Null)})
	}
	n, err := a.apply("", level+1)
	return ArrayOf(append(list, Member{Value: n})), err
}

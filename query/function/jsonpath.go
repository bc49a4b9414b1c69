package function

import (
	"strings"
	"sync/atomic"

	"github.com/phantomdb/phantomdb/query/internal/jsonb"
	"github.com/phantomdb/phantomdb/query/internal/jsonpath"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// JSONPathValues names the internal function behind the set-returning jsonb_path_query. It returns all values that a
// path finds as one array.
const JSONPathValues = "path values"

// NormalPath checks a jsonpath, and returns it as PostgreSQL writes it.
const NormalPath = "jsonpath in"

var jsonPathFunctions = func() (list []Scalar) {
	for name, f := range map[string]struct {
		result value.Kind
		call   func(pathCall) (value.Value, error)
	}{
		"jsonb_path_exists": {value.Bool, pathCall.exists}, "jsonb_path_match": {value.Bool, pathCall.match},
		"jsonb_path_query_first": {value.JSONB, pathCall.first}, "jsonb_path_query_array": {value.JSONB, pathCall.array},
		JSONPathValues: {value.JSONB, pathCall.array},
	} {
		for _, takes := range []kind{{value.JSONB, text}, {value.JSONB, text, value.JSONB}, {value.JSONB, text, value.JSONB, value.Bool}} {
			list = append(list, Scalar{Name: name, Args: takes, Result: f.result, call: func(a args) (value.Value, error) { return callPath(a, f.call) }})
		}
	}
	silent := func(f func(pathCall) (value.Value, error)) func(args) (value.Value, error) {
		return func(a args) (value.Value, error) {
			p, err := parsePath(a[1].Text())
			if err != nil {
				return value.Value{}, err
			}
			return f(pathCall{path: p, document: a[0].Document(), silent: true})
		}
	}
	return append(list,
		Scalar{Name: NormalPath, Args: kind{text}, Result: text, call: func(a args) (value.Value, error) {
			p, err := jsonpath.Parse(a[0].Text())
			if err != nil {
				return value.Value{}, err
			}
			return value.NewText(p.String()), nil
		}},
		Scalar{Name: "@?", Args: kind{value.JSONB, text}, Result: value.Bool, call: silent(pathCall.exists)},
		Scalar{Name: "@@", Args: kind{value.JSONB, text}, Result: value.Bool, call: silent(pathCall.match)},
	)
}()

// A pathCall is a call of a function with a path.
type pathCall struct {
	path           *jsonpath.Path
	document, vars jsonb.Doc
	silent         bool // errors of the evaluation count as no result
}

type parsedPath struct {
	text string
	path *jsonpath.Path
}

// lastPath is the last path that was parsed: all rows of a statement have the same one.
var lastPath atomic.Pointer[parsedPath]

// parsePath parses a jsonpath, or returns the cached last one.
func parsePath(text string) (*jsonpath.Path, error) {
	if p := lastPath.Load(); p != nil && p.text == text {
		return p.path, nil
	}
	p, err := jsonpath.Parse(text)
	if err == nil {
		lastPath.Store(&parsedPath{text, p})
	}
	return p, err
}

// callPath calls f with the arguments of a jsonb_path function: target, path, and optionally vars and silent.
func callPath(a args, f func(pathCall) (value.Value, error)) (value.Value, error) {
	p, err := parsePath(a[1].Text())
	if err != nil {
		return value.Value{}, err
	}
	c := pathCall{path: p, document: a[0].Document()}
	if len(a) > 2 {
		if c.vars = a[2].Document(); c.vars.Type() != jsonb.Object {
			return value.Value{}, sqlstate.New(sqlstate.InvalidParameterValue, `"vars" argument is not an object`).With("Jsonpath parameters should be encoded as key-value pairs of \"vars\" object.", "")
		}
	}
	c.silent = len(a) > 3 && a[3].Bool()
	return f(c)
}

// values returns the first n values that the path finds, all if n is negative.
func (c pathCall) values(n int) (list []jsonb.Member, err error) {
	err = c.path.Values(c.document, c.vars, func(d jsonb.Doc) bool {
		list = append(list, jsonb.Member{Value: d.Node()})
		return len(list) != n
	})
	return list, err
}

// ignores reports whether an error counts as no result: a data exception (SQLSTATE class 22) in a silent call.
func (c pathCall) ignores(err error) bool {
	return c.silent && strings.HasPrefix(string(sqlstate.Of(err)), "22")
}

// exists implements jsonb_path_exists and @?: whether the path finds a value. It is null after an ignored error.
func (c pathCall) exists() (value.Value, error) {
	n := 1
	if c.path.Strict() { // all values are looked at for errors
		n = -1
	}
	list, err := c.values(n)
	switch {
	case c.ignores(err):
		return value.Value{}, nil
	case err != nil:
		return value.Value{}, err
	}
	return value.NewBool(len(list) > 0), nil
}

// match implements jsonb_path_match and @@: it returns the path's result, which must be one boolean or null. Another result
// is an error, or null in a silent call.
func (c pathCall) match() (value.Value, error) {
	list, err := c.values(-1)
	if err != nil && !c.ignores(err) {
		return value.Value{}, err
	}
	if err == nil && len(list) == 1 {
		d, err := list[0].Value.Encode()
		switch d.Type() {
		case jsonb.True, jsonb.False:
			return value.NewBool(d.Type() == jsonb.True), err
		case jsonb.Null:
			return value.Value{}, err
		}
	}
	if c.silent {
		return value.Value{}, nil
	}
	return value.Value{}, sqlstate.New("22038", "single boolean result is expected")
}

// first implements jsonb_path_query_first: the first value that the path finds, null if there is none.
func (c pathCall) first() (value.Value, error) {
	list, err := c.values(-1)
	if err != nil && !c.ignores(err) {
		return value.Value{}, err
	}
	if len(list) == 0 {
		return value.Value{}, nil
	}
	return jsonbOrError(list[0].Value.Encode())
}

// array implements jsonb_path_query_array: all values that the path finds, or those before an ignored error.
func (c pathCall) array() (value.Value, error) {
	list, err := c.values(-1)
	if err != nil && !c.ignores(err) {
		return value.Value{}, err
	}
	n := jsonb.ArrayOf(list)
	return jsonbOrError(n.Encode())
}

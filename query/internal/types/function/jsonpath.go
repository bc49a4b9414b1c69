package function

import (
	"context"
	"strings"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/internal/types/jsonb"
	"github.com/phantomdb/phantomdb/query/internal/types/jsonpath"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// JSONPathValues names the internal function behind the set-returning jsonb_path_query. It returns all values that a
// path finds as one array.
const JSONPathValues = "path values"

// NormalPath checks a jsonpath, and returns it as PostgreSQL writes it.
const NormalPath = "jsonpath in"

// WithZone is the suffix of the path functions that use the session's time zone.
const WithZone = "_tz"

// pathFunctions take a target, a path, and optionally vars and silent.
var pathFunctions = map[string]struct {
	result value.Kind
	call   func(pathCall) (value.Value, error)
}{
	"jsonb_path_exists": {value.Bool, pathCall.exists}, "jsonb_path_match": {value.Bool, pathCall.match},
	"jsonb_path_query_first": {value.JSONB, pathCall.first}, "jsonb_path_query_array": {value.JSONB, pathCall.array},
	JSONPathValues: {value.JSONB, pathCall.list},
}

// IsZonedPath reports whether f is a path function that uses the session's time zone, such as jsonb_path_match_tz.
func (f *Scalar) IsZonedPath() bool {
	name, zoned := strings.CutSuffix(f.Name, WithZone)
	return zoned && pathFunctions[name].call != nil
}

// PathInZone returns the Local form of f for a time zone other than UTC. f.IsZonedPath must be true.
func (f *Scalar) PathInZone(zone *time.Location) *Scalar {
	call := pathFunctions[strings.TrimSuffix(f.Name, WithZone)].call
	return LocalContext(*f, func(ctx context.Context, a args) (value.Value, error) { return callPath(ctx, a, zone, call) })
}

var jsonPathFunctions = func() (list []Scalar) {
	for name, f := range pathFunctions {
		for _, takes := range []kind{{value.JSONB, text}, {value.JSONB, text, value.JSONB}, {value.JSONB, text, value.JSONB, value.Bool}} {
			list = append(list,
				Scalar{Name: name, Args: takes, Result: f.result, slowCall: func(ctx context.Context, a args) (value.Value, error) { return callPath(ctx, a, nil, f.call) }},
				Scalar{Name: name + WithZone, Args: takes, Result: f.result, slowCall: func(ctx context.Context, a args) (value.Value, error) { return callPath(ctx, a, time.UTC, f.call) }},
			)
		}
	}
	silent := func(f func(pathCall) (value.Value, error)) func(context.Context, args) (value.Value, error) {
		return func(ctx context.Context, a args) (value.Value, error) {
			p, err := parsePath(ctx, a[1].Text())
			if err != nil {
				return value.Value{}, err
			}
			return f(pathCall{p, a[0].Document(), jsonpath.Environment{Silent: true, Template: datetimeTemplate, Poller: interrupt.NewPoller(ctx)}})
		}
	}
	return append(list,
		Scalar{Name: NormalPath, Args: kind{text}, Result: text, slowCall: func(ctx context.Context, a args) (value.Value, error) {
			poller := interrupt.NewPoller(ctx)
			p, err := jsonpath.Parse(&poller, a[0].Text())
			if err != nil {
				return value.Value{}, err
			}
			return value.NewText(p.Text(&poller)), nil
		}},
		Scalar{Name: "@?", Args: kind{value.JSONB, text}, Result: value.Bool, slowCall: silent(pathCall.exists)},
		Scalar{Name: "@@", Args: kind{value.JSONB, text}, Result: value.Bool, slowCall: silent(pathCall.match)},
	)
}()

// A pathCall is a call of a function with a path.
type pathCall struct {
	path     *jsonpath.Path
	document jsonb.Doc
	env      jsonpath.Environment
}

type parsedPath struct {
	text string
	path *jsonpath.Path
}

// lastPath is the last path that was parsed: all rows of a statement have the same one.
var lastPath atomic.Pointer[parsedPath]

// parsePath parses a jsonpath, or returns the cached last one.
func parsePath(ctx context.Context, text string) (*jsonpath.Path, error) {
	if p := lastPath.Load(); p != nil && p.text == text {
		return p.path, nil
	}
	poller := interrupt.NewPoller(ctx)
	p, err := jsonpath.Parse(&poller, text)
	if err == nil {
		lastPath.Store(&parsedPath{text, p})
	}
	return p, err
}

// noVariables is the default of the argument vars.
var noVariables = jsonb.Doc([]byte{byte(jsonb.Object), 0})

// callPath calls f with the arguments of one of pathFunctions. zone is nil unless its name ends in WithZone.
func callPath(ctx context.Context, a args, zone *time.Location, f func(pathCall) (value.Value, error)) (value.Value, error) {
	p, err := parsePath(ctx, a[1].Text())
	if err != nil {
		return value.Value{}, err
	}
	env := jsonpath.Environment{Vars: noVariables, Silent: len(a) > 3 && a[3].Bool(), Zone: zone, Template: datetimeTemplate, Poller: interrupt.NewPoller(ctx)}
	if len(a) > 2 {
		if env.Vars = a[2].Document(); env.Vars.Type() != jsonb.Object {
			return value.Value{}, sqlstate.New(sqlstate.InvalidParameterValue, `"vars" argument is not an object`).With("Jsonpath parameters should be encoded as key-value pairs of \"vars\" object.", "")
		}
	}
	return f(pathCall{p, a[0].Document(), env})
}

// exists implements jsonb_path_exists and @?: whether the path finds a value. It is null after a silent error.
func (c pathCall) exists() (value.Value, error) {
	found, known, err := c.path.Exists(c.document, c.env)
	if !known {
		return value.Value{}, err
	}
	return value.NewBool(found), err
}

// match implements jsonb_path_match and @@: it returns the path's result, which must be one boolean or null. Another result
// is an error, or null in a silent call.
func (c pathCall) match() (value.Value, error) {
	list, err := c.path.Values(c.document, c.env)
	switch single := len(list) == 1; {
	case single && (list[0].Type() == jsonb.True || list[0].Type() == jsonb.False):
		return value.NewBool(list[0].Type() == jsonb.True), nil
	case err != nil || c.env.Silent || single && list[0].Type() == jsonb.Null:
		return value.Value{}, err
	}
	return value.Value{}, sqlstate.New("22038", "single boolean result is expected")
}

// first implements jsonb_path_query_first: the first value that the path finds, null if there is none.
func (c pathCall) first() (value.Value, error) {
	list, err := c.path.Values(c.document, c.env)
	if len(list) == 0 {
		return value.Value{}, err
	}
	return jsonbOrError(list[0], nil)
}

// array implements jsonb_path_query_array: all values that the path finds, or those before a silent error.
func (c pathCall) array() (value.Value, error) {
	list, err := c.path.Values(c.document, c.env)
	if err != nil {
		return value.Value{}, err
	}
	n := jsonb.ArrayOf(jsonb.Elements(list))
	return jsonbOrError(n.Encode())
}

// list implements JSONPathValues. Unlike array it works for values of any depth.
func (c pathCall) list() (value.Value, error) {
	list, err := c.path.Values(c.document, c.env)
	if err != nil {
		return value.Value{}, err
	}
	return jsonbOrError(jsonb.List(list))
}

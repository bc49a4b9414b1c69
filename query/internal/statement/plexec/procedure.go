package plexec

import (
	"context"
	"slices"
	"strings"
	"sync"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/state/syntax"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/internal/types/plpgsql"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A functionBody is the parsed body of a user-defined function. It is safe for concurrent use.
type functionBody struct {
	*plpgsql.Function // for an SQL function, only the parameters
	// parameters are those that are variables: all in PL/pgSQL, and those for input in SQL.
	parameters []catalog.Parameter
	statements []*plpgsql.Expr // the body of an SQL function
	scope      string          // distinguishes the plans of its statements if binder.HasScope holds, and is otherwise empty
	parsed     sync.Map        // the []*Statement of each *plpgsql.Expr: see frame.statement
}

// parsedBody returns the body of a function, which the schema caches.
func parsedBody(schema *catalog.Schema, definition *catalog.Function) (*functionBody, error) {
	type result struct {
		body *functionBody
		err  error
	}
	r, _ := schema.Derive("procedure\x00"+definition.Key(), func() any {
		own := *definition
		own.Body = binder.BodyOf(schema, definition)
		body, err := parseBody(context.Background(), &own) // the result is cached for other statements
		if err == nil && binder.HasScope(definition) {
			body.scope = "\x00" + definition.Key()
		}
		return result{body, err}
	}).(result)
	return r.body, r.err
}

// parseBody parses the body of a function.
func parseBody(ctx context.Context, definition *catalog.Function) (body *functionBody, err error) {
	body = &functionBody{Function: nil, parameters: definition.Parameters()}
	if definition.Language == "sql" {
		body.parameters = slices.DeleteFunc(body.parameters, func(p catalog.Parameter) bool { return !p.Mode.IsInput() })
	}
	h := plpgsql.Header{Name: definition.Name, Set: definition.Set, Outputs: len(definition.Outputs) > 0, Void: definition.Returns == catalog.ReturnsVoid}
	for _, p := range body.parameters {
		if p.Name != "" && slices.Contains(h.Parameters, p.Name) {
			return nil, sqlstate.New(sqlstate.InvalidFunction, "parameter name %q used more than once", p.Name)
		}
		h.Parameters = append(h.Parameters, p.Name)
	}
	if definition.Returns == catalog.ReturnsTrigger {
		h.Predeclared = triggerVariables
	}
	if definition.Language != "sql" {
		body.Function, err = plpgsql.Parse(ctx, h, definition.Body)
		return body, err
	}
	body.Function = plpgsql.Declare(h)
	body.Conflict = parse.UseColumn
	for _, part := range parse.Split(definition.Body) {
		sql := strings.TrimRight(definition.Body[part.Start:part.End], "; \t\r\n")
		bare, _, err := parse.CutShardClause(sql)
		var n *pgquery.Node
		if err == nil {
			n, err = syntax.ParseOne(bare)
		}
		if err != nil {
			return body, WithContext(err, definition.Body)
		}
		if n != nil {
			body.statements = append(body.statements, &plpgsql.Expr{SQL: sql, Scope: body.Scope})
		}
	}
	return body, nil
}

// newCallFrame returns the frame for a call of a function. args are the values of its input parameters, or nil for nulls.
func newCallFrame(host Host, cache *Cache, definition *catalog.Function, body *functionBody, call *function.UserCall, args []value.Value) *frame {
	f := newFrame(host, cache, body)
	f.readOnly, f.result.UserCall, f.formerTypes = definition.Volatility != "volatile", call, call.FormerTypes
	for i, p := range definition.Parameters() {
		if definition.Language == "sql" && !p.Mode.IsInput() {
			continue
		}
		v := TypedValue{Type: call.Parameters[i]}
		if p.Mode.IsInput() && args != nil {
			v.Value, args = args[0], args[1:]
		}
		f.variables[f.numbered], f.collation = variableOf(v), max(f.collation, v.Type.Collation)
		if p.Mode.IsOutput() {
			f.result.outputs = append(f.result.outputs, body.Variables[f.numbered])
		}
		f.numbered++
	}
	return f
}

// A Procedure is a user-defined function with the host that runs its SQL.
type Procedure struct {
	host     Host
	schema   *catalog.Schema
	function *catalog.Function
	body     *functionBody
	cache    *Cache
}

// Load returns a function of a schema, ready to be called. It parses the body unless the schema has cached that.
func Load(host Host, schema *catalog.Schema, f *catalog.Function, cache *Cache) (Procedure, error) {
	body, err := cache.bodies[f], error(nil)
	if body == nil {
		if body, err = parsedBody(schema, f); err == nil {
			cache.bodies[f] = body
		}
	}
	return Procedure{host, schema, f, body, cache}, err
}

// Call runs the function with the values of its input parameters, and passes the rows of its result to emit: nil for a row that is null.
func (p Procedure) Call(ctx context.Context, call *function.UserCall, args []value.Value, emit func(row []value.Value) error) error {
	f := newCallFrame(p.host, p.cache, p.function, p.body, call, args)
	f.result.emit = emit
	if p.function.Language == "sql" {
		return f.runSQLFunction(ctx, p.function, p.body.statements)
	}
	return f.runPLpgSQL(ctx, p.function)
}

// RunInline runs the body of a DO statement.
func RunInline(ctx context.Context, host Host, cache *Cache, body *plpgsql.Function) error {
	_, err := newFrame(host, cache, &functionBody{Function: body, parameters: nil}).runBody(ctx)
	return err
}

// CallForRows passes the rows of a call to emit. run runs the body of the function, unless that is strict and an argument is null. A
// function that returns no set has exactly one row, and a procedure without output parameters has none.
func CallForRows(
	schema *catalog.Schema, call *function.UserCall, args []value.Value, emit func(row []value.Value) error,
	run func(f *catalog.Function, emit func(row []value.Value) error) error,
) error {
	definition := schema.Functions[call.Key]
	if definition == nil {
		return sqlstate.New(sqlstate.UndefinedFunction, "the function has been dropped")
	}
	rows := 0
	emitOrNulls := func(row []value.Value) error {
		if rows++; row == nil {
			row = make([]value.Value, len(call.Returned()))
		} else if call.Packed {
			v, err := value.Assign(value.NewRecord(row), call.Record) // the assignment pads a char(n)
			if row = []value.Value{v}; err != nil {
				return err
			}
		}
		return emit(row)
	}
	isCalled := !definition.Strict || !slices.ContainsFunc(args, value.Value.IsNull)
	if isCalled {
		if err := run(definition, emitOrNulls); err != nil {
			return err
		}
	}
	switch {
	case rows > 0 || definition.Set || definition.Procedure && definition.Returns == catalog.ReturnsVoid:
		return nil
	case isCalled && definition.Returns == catalog.ReturnsVoid && definition.Language != "sql":
		return emit([]value.Value{value.NewText("")})
	}
	return emitOrNulls(nil)
}

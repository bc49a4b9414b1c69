package plexec

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/nesting"
	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/query/internal/state/syntax"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// The constraints, indexes and generated columns of a table are computed without a session, as in a load or a backfill. The statements of
// the functions that they call run here, and can use no table and no setting. Those of a constraint see the WritingSession.

// immutableMemoryBytes bounds the variables and queries of all calls that a node is running.
const immutableMemoryBytes = 256 << 20

var immutableRunner = sync.OnceValue(func() *runner.Runner { return &runner.Runner{Memory: exec.NewMemory(immutableMemoryBytes)} })

// CallsOf returns exec.Input.Calls for the expressions of a table's definition. It is safe for concurrent use, and nil if the table depends
// on no function. Immutable functions, the only ones in indexes and generated columns, do not see the WritingSession.
func CallsOf(t *catalog.Table) exec.Caller { return callsOf(t, false) }

// CheckCallsOf is CallsOf for CHECK constraints, all of whose functions see the WritingSession.
func CheckCallsOf(t *catalog.Table) exec.Caller { return callsOf(t, true) }

func callsOf(t *catalog.Table, onlyChecks bool) exec.Caller {
	if t.Dependencies == nil || len(t.Dependencies.Functions) == 0 {
		return nil
	}
	schema := t.Scope()
	hosts := sync.Pool{New: func() any {
		return &immutableHost{schema: schema, cache: new(NewCache(immutableRunner())), programs: map[string]*immutableQuery{}}
	}}
	return func(ctx context.Context, f *function.Scalar, args [][]value.Value) ([]value.Value, error) {
		h := hosts.Get().(*immutableHost) //nolint:forcetypeassert // see New
		h.session = WritingSession{}
		if onlyChecks || f.User != nil && !f.User.Immutable {
			h.session = WritingSessionOf(ctx)
		}
		list, err := h.Call(ctx, nil, f, args)
		hosts.Put(h) // not after a panic
		return list, err
	}
}

// An immutableHost is the Host of such functions. It is for one goroutine.
type immutableHost struct {
	schema   *catalog.Schema
	cache    *Cache
	session  WritingSession             // of the present call
	running  []*catalog.Function        // the innermost last
	programs map[string]*immutableQuery // by the search path, the text, the types of parameters and the text style
}

type immutableQuery struct {
	*plan.Query
	program *exec.Program
}

// maxImmutablePrograms bounds the plans that EXECUTE leaves in a host.
const maxImmutablePrograms = 256

func (h *immutableHost) Environment() Environment { return Environment{Settings: h.session.Settings} }

func (h *immutableHost) Now() value.Value {
	if h.session.Began.IsZero() {
		return value.NewTimestamp(time.Now().UnixMicro())
	}
	return value.NewTimestamp(h.session.Began.UnixMicro())
}

func (h *immutableHost) Notice(*sqlstate.Error) {}

func (h *immutableHost) Guard(_ context.Context, fn func() error) (caught, err error) {
	return fn(), nil
}

func (h *immutableHost) VisibleSchema(context.Context) (*catalog.Schema, error) {
	return h.schema.WithSearchPath(h.running[len(h.running)-1].InlinePath(), ""), nil
}

func (h *immutableHost) errNeedsSession() *sqlstate.Error {
	return sqlstate.New(sqlstate.FeatureNotSupported, "function %s uses a table or the session, and so is not supported in a constraint, an index or a generated column", h.running[0].Name)
}

// compile returns the plan of a query.
func (h *immutableHost) compile(ctx context.Context, p *Plan) (*immutableQuery, error) {
	style := h.session.TextStyle()
	key := fmt.Sprint(h.running[len(h.running)-1].Number, p.Text, p.Variant, p.Types, p.FormerTypes, style)
	if q := h.programs[key]; q != nil {
		return q, nil
	}
	n := p.Node
	if n == nil { // the text of a cast
		var err error
		if n, err = syntax.ParseOne(p.Text); err != nil {
			return nil, err
		}
	}
	if n.GetSelectStmt() == nil {
		return nil, h.errNeedsSession()
	}
	schema, _ := h.VisibleSchema(ctx)
	if p.HasScope {
		schema = binder.ScopeOfBody(schema, h.running[len(h.running)-1])
	}
	bind := binder.BindContext
	if p.FormerTypes {
		bind = binder.BindFormer
	}
	q, err := bind(ctx, schema, p.Text, n.GetSelectStmt(), slices.Clone(p.Types))
	if sqlstate.Of(err) == sqlstate.UndefinedTable || err == nil && (len(q.Facts) > 0 || len(q.SystemTables) > 0) {
		return nil, h.errNeedsSession()
	} else if err != nil {
		return nil, WithContext(err, p.Text)
	}
	q.KeepStoredForm()
	q.Rel = style.Apply(q.Rel)
	compiled := &immutableQuery{Query: plan.Optimize(q, nil)}
	if compiled.program, err = exec.CompileContext(ctx, compiled.Rel, compiled.Outputs()); err != nil {
		return nil, err
	}
	if len(h.programs) == maxImmutablePrograms {
		clear(h.programs)
	}
	h.programs[key] = compiled
	return compiled, nil
}

func (h *immutableHost) Prepare(ctx context.Context, p *Plan) error {
	if !p.IsExpression {
		return nil
	}
	q, err := h.compile(ctx, p)
	if err != nil {
		return err
	}
	p.SetExpression(q.Query, h.schema)
	return nil
}

func (h *immutableHost) Run(ctx context.Context, p *Plan, args []value.Value, _ exec.Variables) (Result, error) {
	q, err := h.compile(ctx, p)
	if err != nil {
		return Result{}, err
	}
	for i := 0; i < len(args) && err == nil; i++ {
		if !args[i].IsNull() && args[i].Kind() != q.Params[i].Kind {
			args[i], err = value.Cast(args[i], q.Params[i])
		}
	}
	if err != nil {
		return Result{}, err
	}
	r, held := Result{Command: "SELECT", Columns: q.Columns}, int64(0)
	in := exec.Input{Params: args, Now: h.Now(), Bucket: -1, Memory: h.cache.runner.Memory, CallRows: h.callForRows}
	in.Calls = func(ctx context.Context, f *function.Scalar, args [][]value.Value) ([]value.Value, error) {
		return h.Call(ctx, p, f, args)
	}
	err = q.program.Run(ctx, &in, func(b *batch.Batch) error {
		if held += int64(b.Len()); held > maxImmutableRows {
			return sqlstate.New(sqlstate.ProgramLimit, "a query of function %s has more than %d rows", h.running[0].Name, maxImmutableRows)
		}
		r.Rows = b.AppendValues(r.Rows)
		return nil
	})
	return r, err
}

// maxImmutableRows bounds the result of a query, which is in memory.
const maxImmutableRows = 1 << 18

func (h *immutableHost) Call(ctx context.Context, _ *Plan, f *function.Scalar, args [][]value.Value) ([]value.Value, error) {
	if f.User == nil {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "%s is not supported in a constraint, an index or a generated column", f.Name)
	}
	list := make([]value.Value, len(args))
	for i := range args {
		err := h.callForRows(ctx, f.User, args[i], func(row []value.Value) error {
			list[i] = row[0]
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return list, nil
}

func (h *immutableHost) callForRows(ctx context.Context, call *function.UserCall, args []value.Value, emit func(row []value.Value) error) error {
	if err := nesting.Calls.Check(len(h.running) + 1); err != nil {
		return err
	}
	return CallForRows(h.schema, call, args, emit, func(f *catalog.Function, emit func(row []value.Value) error) error {
		h.running = append(h.running, f)
		defer func() { h.running = h.running[:len(h.running)-1] }()
		p, err := Load(h, h.schema, f, h.cache)
		if err != nil {
			return err
		}
		return p.Call(ctx, call, args, emit)
	})
}

package plexec_test

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/query/internal/statement/plexec"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/internal/types/plpgsql"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A fakeHost runs no SQL. It knows integer literals, single variables, and these expressions:
//
//	three()   the rows 1, 2 and 3, one at a time
//	broken()  the row 1, and then division_by_zero
//	long()    a string of 1 MiB
//	cancel()  cancels the statement
type fakeHost struct {
	runner    runner.Runner
	cancel    context.CancelFunc
	undoError error // of each rollback to a savepoint

	notices []string
	ran     []*plexec.Statement
	open    map[*resource]bool // the results that were not closed
}

// The node of a fakeHost has memoryBytes, of which other statements leave freeBytes to the body of a DO statement.
const (
	memoryBytes = function.MaxTextBytes
	freeBytes   = 3 << 20
)

func newHost() *fakeHost {
	return &fakeHost{
		runner: runner.Runner{Memory: exec.NewMemory(memoryBytes), MemoryBytes: memoryBytes, StatementBytes: memoryBytes},
		open:   map[*resource]bool{},
	}
}

// A resource belongs to one result.
type resource struct{ host *fakeHost }

func (r *resource) Close() { delete(r.host.open, r) }

var int4 = value.Type{Kind: value.Int4}

func int4Of(n int64) value.Value { return value.NewInt(value.Int4, n) }

func (h *fakeHost) Run(_ context.Context, q *plexec.Plan, args []value.Value, _ exec.Variables) (plexec.Result, error) {
	h.ran = append(h.ran, q.Statement)
	fields := strings.Fields(q.Text)
	expression := fields[len(fields)-1]
	first, resultType := int4Of(1), int4
	var more func() ([][]value.Value, error)
	switch n, err := strconv.ParseInt(expression, 10, 32); {
	case err == nil:
		first = int4Of(n)
	case len(args) == 1:
		first, resultType = args[0], q.Types[0]
	case expression == "three()":
		rest := [][]value.Value{{int4Of(2)}, {int4Of(3)}}
		more = func() (rows [][]value.Value, _ error) {
			n := min(1, len(rest))
			rows, rest = rest[:n], rest[n:]
			return rows, nil
		}
	case expression == "broken()":
		more = func() ([][]value.Value, error) { return nil, sqlstate.New(sqlstate.DivisionByZero, "broken") }
	case expression == "long()":
		first, resultType = value.NewText(strings.Repeat("x", 1<<20)), value.Type{Kind: value.Text}
	case expression == "cancel()":
		h.cancel()
	default:
		return plexec.Result{}, fmt.Errorf("the fake host cannot run %q", q.Text)
	}
	r := &resource{h}
	h.open[r] = true
	return plexec.Result{
		Command: "SELECT", Columns: []plan.Output{{Name: "n", Type: resultType}}, Rows: [][]value.Value{{first}}, More: more, Resources: r,
	}, nil
}

func (h *fakeHost) Guard(_ context.Context, fn func() error) (caught, err error) {
	if caught = fn(); caught != nil {
		err = h.undoError
	}
	return caught, err
}

func (h *fakeHost) Notice(n *sqlstate.Error) { h.notices = append(h.notices, sqlstate.MessageOf(n)) }

func (h *fakeHost) Environment() plexec.Environment { return plexec.Environment{} }

func (h *fakeHost) Prepare(context.Context, *plexec.Plan) error { return nil }

func (h *fakeHost) Now() value.Value { return value.NewTimestamp(0) }

func (h *fakeHost) Call(_ context.Context, _ *plexec.Plan, f *function.Scalar, _ [][]value.Value) ([]value.Value, error) {
	return nil, fmt.Errorf("the fake host cannot call %s", f.Name)
}

func (h *fakeHost) VisibleSchema(context.Context) (*catalog.Schema, error) {
	return &catalog.Schema{}, nil
}

// do runs the body of a DO statement. Whatever its outcome, it must release all results and all memory.
func (h *fakeHost) do(t *testing.T, code string) error {
	t.Helper()
	body, err := plpgsql.Parse(t.Context(), plpgsql.Header{Void: true}, code)
	require.NoError(t, err, code)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	h.cancel = cancel
	var others exec.Hold
	defer others.Release()
	require.NoError(t, others.Resize(h.runner.Memory, memoryBytes-freeBytes))
	err = plexec.RunInline(ctx, h, new(plexec.NewCache(&h.runner)), body)
	require.Empty(t, h.open, code)
	require.NoError(t, others.Resize(h.runner.Memory, memoryBytes), "memory is still held after %s", code)
	return err
}

package pgbench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/pace"
	"github.com/phantomdb/phantomdb/harness/internal/read/statementtimes"
	"github.com/phantomdb/phantomdb/harness/load"
)

// A Protocol is how statements are sent: pgbench's -M.
type Protocol string

// The protocols.
const (
	Simple   Protocol = "simple"   // as one text, with the variables' texts in it
	Extended Protocol = "extended" // parsed each time, with parameters
	Prepared Protocol = "prepared" // parsed once
)

// Options of clients. A zero field has its default.
type Options struct {
	// Protocol is Simple by default.
	Protocol Protocol
	// Seed is pgbench's --random-seed.
	Seed uint64
	// Scale is the variable scale. Default: 1.
	Scale int64
	// Variables are those that -D sets.
	Variables map[string]string
	// Debug gets what debug() prints. Default: nothing.
	Debug io.Writer `json:"-"`
	// Times gets the duration of each statement, \sleep and \endpipeline. Default: they are not timed.
	Times *statementtimes.Table
	// FirstClient and OwnClients are the clients of this process, if several share a load. Each gets values of next_id in proportion.
	FirstClient, OwnClients int
}

// A Client runs scripts over a connection.
type Client struct {
	conn      *pgconn.PgConn
	protocol  Protocol
	prepared  map[*statement]string // the names of statements
	pipeline  *pgconn.Pipeline
	variables map[string]*variable
	given     []string // the values of Options.Variables
	rand      Rand
	out       io.Writer
	times     *statementtimes.Table
	text      []byte  // of the last statement, for the next one
	rounds    []int64 // iteration counts of the active \repeat loops
	rows      []byte  // what Generate returns
	keys      map[keyRange]load.Keys
	ids       *idSequence // of next_id, for all clients

	checkpoint checkpoint // of the last script
	totals     Totals
}

// An idSequence has the values of next_id in one process: of each round of numbers, one for each of its clients.
type idSequence struct {
	given             atomic.Int64
	first, own, round int64
}

// id returns the nth value, and 0 before the first.
func (s *idSequence) id(n int64) int64 {
	if n < 1 {
		return 0
	}
	return (n-1)/s.own*s.round + s.first + (n-1)%s.own + 1
}

// NewClients returns clients with the variables and random numbers that pgbench gives its clients.
func NewClients(n int, o Options) []*Client {
	all := make([]*Client, n)
	seeds, ids := NewRand(o.Seed), &idSequence{first: int64(o.FirstClient), own: int64(cmp.Or(o.OwnClients, n)), round: int64(n)}
	for i := range all {
		all[i] = &Client{protocol: o.Protocol, variables: map[string]*variable{}, rand: NewRand(seeds.Uint64()), out: o.Debug, times: o.Times, ids: ids}
	}
	hashes := int64(seeds.Uint64())
	for i, c := range all {
		c.set("scale", newInteger(max(o.Scale, 1)))
		c.set("client_id", newInteger(int64(i)))
		c.set("random_seed", newInteger(int64(o.Seed)))
		c.set("default_seed", newInteger(hashes))
		for name, text := range o.Variables {
			c.variables[name] = &variable{text: text, hasText: true}
			c.given = append(c.given, text)
		}
	}
	return all
}

// Evaluate computes an expression that is an integer.
func (c *Client) Evaluate(text string) (int64, error) {
	e, err := parseExpression(&lexer{src: text})
	if err != nil {
		return 0, err
	}
	return c.evaluateInteger(e)
}

// Define runs a script without statements, which sets variables. It does not advance the client's random numbers.
func (c *Client) Define(s *Script) error {
	random := c.rand
	defer func() { c.rand = random }()
	_, err := c.Generate(nil, s, 0, 0)
	return err
}

// Connect gives the client a connection, its first or a replacement. The client does not close it.
func (c *Client) Connect(conn *pgconn.PgConn) { c.conn, c.prepared = conn, map[*statement]string{} }

// SetInteger assigns a number to a variable.
func (c *Client) SetInteger(name string, n int64) { c.set(name, newInteger(n)) }

// set assigns a value to a variable, and creates the variable if necessary.
func (c *Client) set(name string, v value) {
	if old := c.variables[name]; old != nil {
		*old = variable{value: v, hasValue: true}
		return
	}
	c.variables[name] = &variable{value: v, hasValue: true}
}

// value returns the value of a variable, parsed from its text if necessary.
func (c *Client) value(name string) (value, error) {
	v := c.variables[name]
	if v == nil {
		return value{}, fmt.Errorf("there is no variable %s", name)
	}
	parsed, err := v.asValue()
	if err != nil {
		return value{}, fmt.Errorf("variable %s: %w", name, err)
	}
	return parsed, nil
}

// debug prints a value to Options.Debug, for the function debug().
func (c *Client) debug(v value) {
	if c.out != nil {
		kind := v.kind.String() + " "
		if v.kind == null {
			kind = ""
		}
		fmt.Fprintf(c.out, "debug: %s%s\n", kind, strings.ToLower(v.String()))
	}
}

// Run runs a script from start to end. After an error the open transaction is rolled back, and the connection can
// be used again unless it is closed.
func (c *Client) Run(ctx context.Context, s *Script) error { return c.RunFiltered(ctx, s, nil) }

// RunFiltered is like Run, but calls filter after each statement that leaves no transaction open. Its result replaces the statement's
// error, which may be nil.
func (c *Client) RunFiltered(ctx context.Context, s *Script, filter func(error) error) error {
	c.rounds = c.rounds[:0]
	c.setCheckpoint(0, false)
	return c.run(ctx, s, filter)
}

// run executes a script from the checkpoint on. It fails if the script leaves a transaction or a pipeline open.
func (c *Client) run(ctx context.Context, s *Script, filter func(error) error) error {
	for i := c.checkpoint.step; i < len(s.steps); {
		step, status := &s.steps[i], c.conn.TxStatus()
		next, err := c.runTimedStep(ctx, s, i)
		isIdle := c.pipeline == nil && c.conn.TxStatus() == 'I'
		if filter != nil && isIdle && step.statement != nil {
			err = filter(err)
		}
		if err != nil {
			unknown := isOutcomeUnknown(c.conn, step.mayCommit(status), err)
			if !unknown && isIdle && errors.As(err, new(resultError)) && step.mayCommit(status) {
				c.noteCommit()
			}
			return c.fail(ctx, s, step, unknown, err)
		}
		if isIdle && (c.checkpoint.stale || step.mayCommit(status)) {
			c.setCheckpoint(next, true)
		}
		i = next
	}
	last := &s.steps[len(s.steps)-1]
	if c.pipeline != nil {
		return c.fail(ctx, s, last, false, errors.New(`the script ends within a pipeline: expected \endpipeline`))
	}
	if c.conn.TxStatus() != 'I' {
		return c.fail(ctx, s, last, false, errors.New("the script ends within a transaction: expected END or ROLLBACK"))
	}
	return nil
}

// fail ends an open pipeline, rolls back an open transaction, and returns err as an *Error with the line of the step at.
// unknown says that the step may have committed.
func (c *Client) fail(ctx context.Context, s *Script, at *step, unknown bool, err error) error {
	c.abandon(ctx)
	partial := c.checkpoint.committed
	return &Error{Script: s.Name, Line: at.line, Unknown: unknown || (partial && c.conn.IsClosed()), Partial: partial, Err: err, given: c.given}
}

// abandon closes an open pipeline and rolls back an open transaction, so that the connection is idle or closed.
func (c *Client) abandon(ctx context.Context) {
	if p := c.pipeline; p != nil {
		c.pipeline = nil
		_ = p.Close()
	}
	Rollback(ctx, c.conn)
}

// Rollback rolls back the open transaction of conn, if there is one, and closes conn if that fails. After ctx has ended, pgconn sends
// nothing but keeps the connection: the next BEGIN would only warn, and the next COMMIT would commit the abandoned writes too.
func Rollback(ctx context.Context, conn *pgconn.PgConn) {
	if !conn.IsClosed() && conn.TxStatus() != 'I' && conn.Exec(ctx, "ROLLBACK").Close() != nil {
		_ = conn.Close(ctx)
	}
}

// runStep executes a step and returns the index of the next one.
func (c *Client) runStep(ctx context.Context, s *Script, i int) (next int, err error) {
	next = i + 1
	switch x := &s.steps[i]; x.action {
	case send:
		err = c.send(ctx, x.statement)
	case set:
		var v value
		if v, err = x.expression(c); err == nil {
			c.set(x.variable, v)
		}
	case pause:
		err = c.sleep(ctx, x.sleep)
	case jump:
		next = x.target
	case jumpUnless:
		var v value
		if v, err = x.expression(c); !v.isTrue() {
			next = x.target
		}
	case startPipeline:
		err = c.startPipeline(ctx, s.steps[next:])
	case syncPipeline:
		if c.pipeline == nil {
			return next, errNoPipeline
		}
		c.noteCommit() // its results are not read before the end of the pipeline
		c.pipeline.SendPipelineSync()
		err = c.pipeline.Flush()
	case endPipeline:
		err = c.endPipeline()
	default:
		return c.runExtension(&s.steps[i], next)
	}
	return next, err
}

// sleep runs \sleep.
func (c *Client) sleep(ctx context.Context, s sleep) error {
	length, err := c.lengthOf(s)
	if length > 0 && !pace.Sleep(ctx, length) {
		return ctx.Err()
	}
	return err
}

func (c *Client) lengthOf(s sleep) (time.Duration, error) {
	count := s.count
	if s.variable != "" {
		v, err := c.value(s.variable)
		if err == nil {
			count, err = v.asInteger()
		}
		if err != nil {
			return 0, err
		}
	}
	return max(time.Duration(count)*s.unit, 0), nil
}

// send sends a statement, and waits for its results unless it is one of a pipeline.
func (c *Client) send(ctx context.Context, s *statement) error {
	if c.pipeline != nil {
		if c.protocol == Prepared {
			c.pipeline.SendQueryPrepared(c.prepared[s], s.parameters(c), nil, nil)
		} else {
			c.pipeline.SendQueryParams(s.extended, s.parameters(c), nil, nil, nil)
		}
		return nil
	}
	switch c.protocol {
	case Extended:
		kept, err := c.readResult(s, c.conn.ExecParams(ctx, s.extended, s.parameters(c), nil, nil, nil))
		return c.storeResult(s, kept, true, err)
	case Prepared:
		if err := c.prepare(ctx, s); err != nil {
			return err
		}
		kept, err := c.readResult(s, c.conn.ExecPrepared(ctx, c.prepared[s], s.parameters(c), nil, nil))
		return c.storeResult(s, kept, true, err)
	}
	results := c.conn.Exec(ctx, s.simpleText(c))
	var err error
	for more := results.NextResult(); more && err == nil; {
		var kept result
		kept, err = c.readResult(s, results.ResultReader())
		more = results.NextResult()
		err = c.storeResult(s, kept, !more, err)
	}
	closeErr := results.Close()
	if errors.As(err, new(*pgconn.PgError)) { // Close repeats it
		return err
	}
	return errors.Join(err, closeErr)
}

// prepare prepares a statement on the server when the client first uses it.
func (c *Client) prepare(ctx context.Context, s *statement) error {
	if c.prepared[s] != "" {
		return nil
	}
	name := fmt.Sprintf("P_%d", len(c.prepared))
	if _, err := c.conn.Prepare(ctx, name, s.extended, nil); err != nil {
		return err
	}
	c.prepared[s] = name
	return nil
}

// A result has the parts of a query result that \gset and \aset need.
type result struct {
	rows  int
	names []string
	last  []string // the last row
}

// readResult reads a result to its end. It keeps the column names and the last row if the statement has \gset or \aset.
func (c *Client) readResult(s *statement, r *pgconn.ResultReader) (kept result, err error) {
	for r.NextRow() {
		kept.rows++
		if s.keeps == nothing {
			continue
		}
		kept.last = kept.last[:0]
		for _, v := range r.Values() {
			kept.last = append(kept.last, string(v))
		}
	}
	if s.keeps != nothing {
		for _, f := range r.FieldDescriptions() {
			kept.names = append(kept.names, s.prefix+f.Name)
		}
	}
	tag, err := r.Close()
	c.noteTag(tag)
	c.totals.Rows += tag.RowsAffected()
	return kept, err
}

// A resultError is about the result of a statement that has succeeded on the server.
type resultError string

func (e resultError) Error() string { return string(e) }

// storeResult assigns the last row of a result to variables, for \gset and \aset. last reports that no result follows.
// err is the error of reading the result; if it is set, storeResult only returns it.
func (c *Client) storeResult(s *statement, r result, last bool, err error) error {
	if err != nil || s.keeps == nothing || s.keeps == lastRow && !last {
		return err
	}
	switch {
	case s.keeps == lastRow && r.rows == 0:
		return resultError(`\gset: 0 rows: expected one`)
	case s.keeps == lastRow && r.rows > 1:
		return resultError(`\gset: several rows: expected one`)
	}
	for i, text := range r.last {
		if !isName(r.names[i]) {
			return resultError(fmt.Sprintf("column %q cannot be the name of a variable", r.names[i]))
		}
		c.variables[r.names[i]] = &variable{text: text, hasText: true}
	}
	return nil
}

// errNoPipeline is found only at run time: the parser pairs the commands in the order of the text, and \if can skip one.
var errNoPipeline = errors.New(`no pipeline is open: \startpipeline was skipped`)

// startPipeline prepares the statements of a pipeline, and enters pipeline mode. It fails if a pipeline is open, or with the
// simple protocol.
func (c *Client) startPipeline(ctx context.Context, steps []step) error {
	if c.pipeline != nil {
		return errors.New(`a pipeline is still open: \endpipeline was skipped`)
	}
	if c.protocol != Extended && c.protocol != Prepared {
		return errors.New("a pipeline needs the protocol extended or prepared (-M)")
	}
	for i := range steps {
		if steps[i].action == endPipeline {
			break
		}
		if steps[i].action == send && c.protocol == Prepared {
			if err := c.prepare(ctx, steps[i].statement); err != nil {
				return err
			}
		}
	}
	c.pipeline = c.conn.StartPipeline(ctx)
	return nil
}

// endPipeline sends a sync, reads all results of the pipeline, and leaves pipeline mode. Its error includes that of the
// first statement that failed. Without an open pipeline it returns errNoPipeline.
func (c *Client) endPipeline() error {
	p := c.pipeline
	if p == nil {
		return errNoPipeline
	}
	c.pipeline = nil
	var first error
	err := p.Sync()
	for err == nil {
		var next any
		if next, err = p.GetResults(); next == nil && err == nil {
			break
		}
		if r, ok := next.(*pgconn.ResultReader); ok {
			var tag pgconn.CommandTag
			tag, err = r.Close()
			c.noteTag(tag)
		}
		var answer *pgconn.PgError
		if errors.As(err, &answer) { // the rest of the pipeline is skipped up to its next sync
			if first == nil {
				first = err
			}
			err = nil
		}
	}
	return errors.Join(first, err, p.Close())
}

package query

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/state/syntax"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// maxPrepared bounds the prepared statements of a session.
const maxPrepared = 10_000

// StorePrepared stores a prepared statement under a name until DropPrepared. A name can only be used once, except the
// empty one.
func (s *Session) StorePrepared(name string, p *Prepared) error {
	if err := s.CheckPreparedName(name); err != nil {
		return err
	}
	if more := p.retainedBytes(); s.prepared.bytes+more >= minRetainedBytes && name != "" { // the next statement replaces an unnamed one
		// A forwarded pipeline has committed already. Its statements are short.
		if err := s.countRetained(more); err != nil && (s.forwarding == nil || s.forwarding.batch == nil) {
			return err
		}
	}
	p.since = time.Now().UnixMicro()
	s.prepared.add(name, p)
	return nil
}

// CheckPreparedName returns an error if the name is in use, or the session has too many statements.
func (s *Session) CheckPreparedName(name string) error {
	switch {
	case name != "" && s.prepared.byName[name] != nil:
		return sqlstate.New(sqlstate.DuplicateStatement, "prepared statement %q already exists", name)
	case len(s.prepared.byName) >= maxPrepared:
		return sqlstate.New(sqlstate.ConfigurationLimit, "too many prepared statements (%d): deallocate some first", maxPrepared)
	}
	return nil
}

// PreparedNamed returns the statement with a name.
func (s *Session) PreparedNamed(name string) (*Prepared, error) {
	if p := s.prepared.byName[name]; p != nil {
		return p, nil
	}
	if name == "" {
		return nil, sqlstate.New(sqlstate.InvalidStatementName, "unnamed prepared statement does not exist")
	}
	return nil, sqlstate.New(sqlstate.InvalidStatementName, "prepared statement %q does not exist", name)
}

// FindPrepared returns the statement with a name, nil if there is none. Unlike PreparedNamed it takes bytes.
func (s *Session) FindPrepared(name []byte) *Prepared { return s.prepared.byName[string(name)] }

// DropPrepared removes the statement with a name, if there is one.
func (s *Session) DropPrepared(name string) { s.prepared.drop(name) }

// preparedStatements are the prepared statements of one session. The zero value is empty.
type preparedStatements struct {
	byName map[string]*Prepared
	bytes  int64 // the sum of retainedBytes, without the unnamed statement, which the next one replaces
}

func (s *preparedStatements) add(name string, p *Prepared) {
	if s.byName == nil {
		s.byName = map[string]*Prepared{}
	}
	if name != "" {
		s.bytes += p.retainedBytes()
	}
	s.byName[name] = p
}

func (s *preparedStatements) drop(name string) {
	if name != "" {
		s.bytes -= s.byName[name].retainedBytes()
	}
	delete(s.byName, name)
}

func (s *preparedStatements) dropAll() { *s = preparedStatements{} }

// save lets the running attempt undo a PREPARE or DEALLOCATE of one of its functions.
func (s *preparedStatements) save(log *undoLog, name string) {
	old := s.byName[name]
	log.add(undoObject{prepared: name}, undoEntry{undo: func(context.Context) {
		s.drop(name)
		if old != nil {
			s.add(name, old)
		}
	}})
}

// executePrepared runs EXECUTE. The prepared statement takes its place, under the same parent.
func (st *statement) executePrepared(ctx context.Context) (*Result, error) {
	p, args, err := st.resolveExecute(ctx, st.node.GetExecuteStmt())
	if err == nil {
		err = st.preparedStmt.checkResultColumns(p.Columns)
	}
	if err != nil {
		return nil, err
	}
	if st.explained != nil && !p.Empty { // the protocol can prepare any statement, also one that EXPLAIN must not run
		body, err := p.parsed(args)
		if err != nil {
			return nil, err
		}
		return &Result{}, st.explained.explain(ctx, st.session, body)
	}
	return p.run(ctx, st.session, args, st.parent)
}

// createTableAsExecute runs CREATE TABLE AS with the query of a prepared statement in the place of EXECUTE.
func (st *statement) createTableAsExecute(ctx context.Context) (*Result, error) {
	create := proto.CloneOf(st.node)
	p, args, err := st.resolveExecute(ctx, create.GetCreateTableAsStmt().Query.GetExecuteStmt())
	if err != nil {
		return nil, err
	}
	if !p.isQuery {
		return nil, sqlstate.New(sqlstate.WrongObjectType, "prepared statement is not a SELECT")
	}
	whole, err := p.parsed(args)
	if err != nil {
		return nil, err
	}
	as, query := create.GetCreateTableAsStmt(), whole.node.GetSelectStmt()
	as.Query = whole.node
	as.Into.Rel.Location = -1 // positions are now in the text of the prepared statement
	if as.Into.SkipData {     // PostgreSQL then runs the query for no rows, and so its WITH queries that change rows
		as.Into.SkipData = false
		query.LimitCount, query.LimitOption = pgquery.MakeAConstIntNode(0, -1), pgquery.LimitOption_LIMIT_OPTION_COUNT
	}
	whole.node, whole.shardBy = create, st.shardBy
	return st.session.execute(ctx, whole, parent{kind: byUtility, explained: st.explained}, st.to)
}

// parsed returns the request for a prepared statement that becomes a part of another.
func (p *Prepared) parsed(args []value.Value) (r request, err error) {
	r = request{sql: p.sql, args: args, types: slices.Clone(p.Params), scan: &p.scan}
	if err = r.cutShardClause(); err == nil {
		r.node, err = syntax.ParseOne(r.sql)
	}
	return r, err
}

// resolveExecute returns the statement that an EXECUTE names, and the values of its arguments.
func (st *statement) resolveExecute(ctx context.Context, x *pgquery.ExecuteStmt) (*Prepared, []value.Value, error) {
	p, err := st.session.PreparedNamed(x.Name)
	switch {
	case err != nil:
		return nil, nil, err
	case p.executes: // it could execute itself forever
		return nil, nil, sqlstate.New(sqlstate.FeatureNotSupported, "EXECUTE of a statement that is an EXECUTE is not supported")
	case st.scan.Params > 0:
		return nil, nil, errNoParameter(st.scan.Params)
	case len(x.Params) != len(p.declared):
		return nil, nil, sqlstate.New(sqlstate.SyntaxError, "wrong number of parameters for prepared statement %q", x.Name).
			With(fmt.Sprintf("Expected %d parameters but got %d.", len(p.declared), len(x.Params)), "")
	}
	args, err := st.evalArguments(ctx, x.Params, p.Params, st.knownTypes())
	return p, args, err
}

// deallocate runs DEALLOCATE.
func (st *statement) deallocate(context.Context) (*Result, error) {
	s, name := st.session, st.node.GetDeallocateStmt().Name
	if name == "" {
		for name := range s.prepared.byName {
			s.prepared.save(&s.undo, name)
		}
		s.prepared.dropAll()
		return &Result{Command: "DEALLOCATE ALL"}, nil
	}
	_, err := s.PreparedNamed(name)
	s.prepared.save(&s.undo, name)
	s.DropPrepared(name)
	return &Result{Command: "DEALLOCATE"}, err
}

// bindTypes binds the types of parameters or variables. It reads the schema only for those that are not built in.
func (st *statement) bindTypes(ctx context.Context, sql string, names []*pgquery.Node) ([]value.Type, error) {
	s := st.session
	types, err := binder.BindParameterTypes(sql, names)
	if sqlstate.Of(err) != sqlstate.UndefinedObject {
		return types, err
	}
	err = s.inBlockOrReadOnly(ctx, func(tx *txn.Tx) error {
		schema, err := s.schemaFor(ctx, tx)
		if err == nil {
			types, err = binder.BindTypesIn(s.underSearchPath(schema), sql, names)
		}
		return err
	})
	return types, err
}

// prepare runs PREPARE.
func (st *statement) prepare(ctx context.Context) (*Result, error) {
	s, sql, x := st.session, st.sql, st.node.GetPrepareStmt()
	if err := s.CheckPreparedName(x.Name); err != nil {
		return nil, err
	}
	types, err := st.bindTypes(ctx, sql, x.Argtypes)
	if err != nil {
		return nil, err
	}
	start := parse.AfterKeyword(sql, "as")
	p, err := s.PrepareTypes(ctx, sql[start:], types)
	if err != nil {
		return nil, atOffset(err, sql, start)
	}
	p.shown = sql
	s.prepared.save(&s.undo, x.Name)
	return &Result{Command: "PREPARE"}, s.StorePrepared(x.Name, p)
}

// evalArguments evaluates expressions for parameters of the given types. params are the types of the parameters of st itself.
func (st *statement) evalArguments(ctx context.Context, args []*pgquery.Node, types, params []value.Type) ([]value.Value, error) {
	if len(args) == 0 {
		return nil, nil
	}
	s := st.session
	q, err := binder.BindArguments(s.latestSchema(), st.sql, args, types, params)
	if err != nil {
		return nil, err
	}
	now := s.transactionTime()
	var rows [][]value.Value
	began := value.NewTimestamp(now.UnixMicro())
	if !q.Procedures {
		rows, err = st.runUncached(ctx, nil, q, began, &outlet{})
	} else if err = s.requirePrivileges(ctx, s.latestSchema(), q.Needs); err == nil {
		err = st.inBlockForCalls(ctx, func() (err error) {
			rows, err = st.runUncached(ctx, s.block.tx, q, began, &outlet{})
			return err
		})
	}
	if err != nil {
		return nil, err
	}
	return rows[0], nil
}

// inBlockForCalls calls run, which calls user-defined functions, in the open transaction block or in one of its own.
func (st *statement) inBlockForCalls(ctx context.Context, run func() error) error {
	s := st.session
	if err := s.beginShared(ctx); err != nil {
		return err
	}
	if s.block.isFailed() {
		return errBlockFailed()
	}
	_, err := st.runAttempts(ctx, retryLoop{scope: s.blockScope()}, func(*txn.Tx) (*Result, error) { return nil, run() })
	return s.asSQL(err)
}

// checkDomains returns an error if the argument for a parameter that is declared as a domain violates its constraints.
func (st *statement) checkDomains(ctx context.Context) error {
	p := st.preparedStmt
	var refs []*pgquery.Node
	var domains []value.Type
	bases := make([]value.Type, len(p.Params))
	for i, t := range p.Params {
		if bases[i] = t.Base(); t.Domain != 0 {
			refs, domains = append(refs, pgquery.MakeParamRefNode(int32(i+1), -1)), append(domains, t)
		}
	}
	_, err := st.evalArguments(ctx, refs, domains, bases)
	return err
}

// catalogRows returns the rows of pg_prepared_statements.
func (s *preparedStatements) catalogRows() (rows [][]value.Value) {
	for _, name := range slices.Sorted(maps.Keys(s.byName)) {
		if name == "" {
			continue
		}
		p := s.byName[name]
		text := p.shown
		if text == "" {
			text = p.sql
		}
		types := make([]value.Value, len(p.Params))
		for i, t := range p.Params {
			types[i] = value.NewInt(value.Int8, int64(cmp.Or(t.Domain, system.TypeOID(t))))
		}
		rows = append(rows, []value.Value{
			value.NewText(name), value.NewText(text), value.NewTimestamp(p.since), value.NewArray(types),
			value.NewBool(p.shown != ""), value.NewInt(value.Int8, p.runs), value.NewInt(value.Int8, 0),
		})
	}
	return rows
}

package query

import (
	"context"
	"math"
	"time"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/function"
	"github.com/phantomdb/phantomdb/query/internal/acl"
	"github.com/phantomdb/phantomdb/query/internal/plan"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/system"
	"github.com/phantomdb/phantomdb/query/value"
)

// callSession computes a function of the session for several rows, each with its arguments.
func (s *Session) callSession(ctx context.Context, f *function.Scalar, args [][]value.Value) ([]value.Value, error) {
	if function.IsSize(f.Name) {
		return s.relationSizes(ctx, f.Name, args)
	}
	if f.Name == function.BlockingBackends {
		return s.blockingBackends(ctx, args)
	}
	if f.User != nil {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "a function that is not built in cannot be called here")
	}
	list := make([]value.Value, 0, len(args))
	for len(list) < len(args) {
		next := args[len(list):]
		if f.ByName {
			if err := s.useSchemaOfSequence(ctx, next[0][0].Int()); err != nil {
				return nil, err
			}
		}
		if f.Name == function.Nextval {
			n := 1
			for n < len(next) && next[n][0] == next[0][0] {
				n++
			}
			numbers, err := s.nextval(ctx, next[0][0].Int(), n, f == function.NextIdentity)
			if err != nil {
				return nil, err
			}
			for _, v := range numbers {
				list = append(list, value.NewInt(value.Int8, v))
			}
			continue
		}
		var v value.Value
		var err error
		if c, locks := function.AdvisoryCallOf(f.Name); locks {
			v, err = s.advisoryFunction(ctx, f.Name, c, next[0])
		} else {
			v, err = s.callForRow(ctx, f.Name, next[0])
		}
		if err != nil {
			return nil, err
		}
		list = append(list, v)
	}
	return list, s.injectedConflict()
}

// callForRow evaluates a session function for one row, other than nextval and those of sizes and advisory locks.
func (s *Session) callForRow(ctx context.Context, name string, args []value.Value) (value.Value, error) {
	if err := s.keepCallInPlace(name); err != nil {
		return value.Value{}, err
	}
	switch name {
	case function.Notify:
		return s.notifyFunction(args)
	case plan.CurrentSetting.Name:
		return s.currentSetting(args[0].Text(), args[1].Bool())
	case plan.TriggerDepth.Name:
		return value.NewInt(value.Int4, int64(s.calls.triggerDepth)), nil
	case function.Sleep:
		s.completeUnlocks(ctx)
		s.pauseGrant()
		return sleep(ctx, args[0].Float())
	case function.SetConfig:
		return s.setConfig(ctx, args)
	case function.CancelBackend, function.TerminateBackend:
		s.undo.endRetries()
		return s.engine.sessions.Signal(ctx, s.viewer(), name, uint32(int32(args[0].Int())), s.notice)
	case function.ResetStatements, function.ResetStatistics:
		return s.resetStatistics(ctx, name)
	}
	return s.sequenceFunction(ctx, name, args)
}

// sleep implements pg_sleep.
func sleep(ctx context.Context, seconds float64) (value.Value, error) {
	timer := time.NewTimer(time.Duration(min(max(seconds, 0), float64(math.MaxInt64/2/time.Second)) * float64(time.Second)))
	defer timer.Stop()
	select {
	case <-timer.C:
		return value.NewText(""), nil
	case <-ctx.Done():
		return value.Value{}, ctx.Err()
	}
}

// nextval returns the next n numbers of a sequence, and remembers the last for currval. The numbers for an identity column
// need no privilege.
func (s *Session) nextval(ctx context.Context, oid int64, n int, identity bool) ([]int64, error) {
	q, err := s.sequenceByOID(ctx, oid)
	if err == nil && s.isReadOnly() {
		err = sqlstate.New(sqlstate.ReadOnlyTransaction, "cannot execute nextval() in a read-only transaction")
	}
	if err == nil && !identity {
		err = s.permitSequence(ctx, q, catalog.MayUse|catalog.MayUpdate)
	}
	if err == nil {
		q, err = s.useSequence(ctx, q)
	}
	if err != nil {
		return nil, err
	}
	return s.drawNumbers(ctx, oid, q, n)
}

// lastval returns the last result of nextval in the session. It fails if the sequence has been dropped, or if the session may not call currval for it.
func (s *Session) lastval(ctx context.Context) (value.Value, error) {
	n, ok := s.sequences.Current(s.sequences.LastSequence())
	q := system.SequenceByOID(s.latestSchema(), s.sequences.LastSequence())
	if ok && q == nil { // see sequenceByOID
		if err := s.db.Refresh(ctx); err != nil {
			return value.Value{}, err
		}
		q = system.SequenceByOID(s.latestSchema(), s.sequences.LastSequence())
	}
	if !ok || q == nil {
		return value.Value{}, sqlstate.New(sqlstate.NotInPrerequisiteState, "lastval is not yet defined in this session")
	}
	return value.NewInt(value.Int8, n), s.permitSequence(ctx, q, sequencePrivileges[function.Currval])
}

// sequenceByOID returns a sequence by its OID, which no other relation of the database ever has. If the node's schema lacks it, it
// reads the catalog: the session may have used a new sequence at another node.
func (s *Session) sequenceByOID(ctx context.Context, oid int64) (*catalog.Sequence, error) {
	if q, err := s.cachedSequence(oid); err == nil || sqlstate.Of(err) != sqlstate.UndefinedTable {
		return q, err
	}
	if err := s.db.Refresh(ctx); err != nil {
		return nil, err
	}
	return s.cachedSequence(oid)
}

// cachedSequence is sequenceByOID for the schemas that the node has.
func (s *Session) cachedSequence(oid int64) (*catalog.Sequence, error) {
	list := []*catalog.Schema{s.db.LastSchema(), s.db.PastSchema()}
	if !s.overlay.IsEmpty() {
		list = append([]*catalog.Schema{s.overlay.Latest(s.db.Database)}, list...)
	}
	for _, schema := range list {
		if schema == nil {
			continue
		}
		if q := system.SequenceByOID(schema, oid); q != nil {
			return q, nil
		}
		if name := system.RelationName(schema, oid); name != "" {
			return nil, sqlstate.New(sqlstate.WrongObjectType, "%q is not a sequence", name)
		}
	}
	return nil, sqlstate.New(sqlstate.UndefinedTable, "could not open relation with OID %d", oid)
}

// sequencePrivileges are the privileges of which a function needs one. The plan of a statement that reads the state of a
// sequence needs the privilege itself.
var sequencePrivileges = map[string]catalog.Privileges{function.Currval: catalog.MayUse | catalog.MaySelect, function.Setval: catalog.MayUpdate}

// permitSequence returns an error unless the session has one of some privileges on a sequence.
func (s *Session) permitSequence(ctx context.Context, q *catalog.Sequence, anyOf catalog.Privileges) error {
	a, err := s.authority(ctx)
	if err != nil || a.Super {
		return err
	}
	return a.RequireAny(acl.SequenceObject(q), anyOf)
}

// useSchemaOfSequence returns an error unless the session has USAGE on the schema of a sequence.
func (s *Session) useSchemaOfSequence(ctx context.Context, oid int64) error {
	a, err := s.authority(ctx)
	if err != nil || a.Super {
		return err
	}
	q, err := s.sequenceByOID(ctx, oid)
	if err != nil {
		return err
	}
	return a.RequireUse(s.latestSchema(), q.SchemaName())
}

// sequenceFunction evaluates lastval, currval, setval, or an internal function that reads a sequence's state
// (SequenceState, SequenceLast).
func (s *Session) sequenceFunction(ctx context.Context, name string, args []value.Value) (value.Value, error) {
	long := func(n int64) value.Value { return value.NewInt(value.Int8, n) }
	if name == function.Lastval {
		return s.lastval(ctx)
	}
	oid := args[0].Int()
	q, err := s.sequenceByOID(ctx, oid)
	if err != nil {
		return value.Value{}, err
	}
	if privileges, checks := sequencePrivileges[name]; checks {
		if err := s.permitSequence(ctx, q, privileges); err != nil {
			return value.Value{}, err
		}
	}
	switch name {
	case function.Currval:
		n, ok := s.sequences.Current(oid)
		if !ok {
			return value.Value{}, sqlstate.New(sqlstate.NotInPrerequisiteState, "currval of sequence %q is not yet defined in this session", q.Name)
		}
		return long(n), nil
	case function.Setval:
		if s.isReadOnly() {
			return value.Value{}, sqlstate.New(sqlstate.ReadOnlyTransaction, "cannot execute setval() in a read-only transaction")
		}
		if q, err = s.useSequence(ctx, q); err != nil {
			return value.Value{}, err
		}
		n, called := args[1].Int(), len(args) < 3 || args[2].Bool()
		if err := s.engine.sequences.Set(ctx, s.block.tx, s.db.Root(), q, n, called); err != nil {
			return value.Value{}, err
		}
		if current, ok := s.sequences.Current(oid); ok && n != current && (n < current) == (q.Increment > 0) {
			s.undo.add(undoObject{rewound: rewind{oid, current}}, undoEntry{})
		}
		if called {
			s.sequences.NoteSet(oid, n)
		}
		return long(n), nil
	}
	if name == function.SequenceLast {
		if a, err := s.authority(ctx); err != nil || a.RequireAny(acl.SequenceObject(q), catalog.MayUse|catalog.MaySelect) != nil {
			return value.Value{}, err // null, as in pg_sequences
		}
	}
	last, called, err := s.engine.sequences.Last(ctx, s.block.tx, s.db.Root(), q)
	switch {
	case err != nil:
		return value.Value{}, err
	case name == function.SequenceState && args[1].Bool():
		if last = 0; called {
			last = 1
		}
	case name == function.SequenceLast && !called:
		return value.Value{}, nil
	}
	return long(last), nil
}

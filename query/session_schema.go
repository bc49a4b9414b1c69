package query

import (
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/schemaindex"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/query/internal/state/settings"
	"github.com/phantomdb/phantomdb/txn"
)

// underSearchPath returns a schema with the session's effective search path: $user resolved, missing or forbidden
// namespaces left out, and the temporary namespace and pg_catalog first unless listed. nil stays nil.
func (s *Session) underSearchPath(schema *catalog.Schema) *catalog.Schema {
	if schema == nil {
		return nil
	}
	text, set := s.settings.Now()[settings.SearchPath]
	temporary := s.temporary.namespace(schema)
	if !set {
		if len(schema.Namespaces) == 0 {
			return schema.WithoutSearchPath()
		}
		text = s.settings.Now().Get(settings.SearchPath)
	}
	a := s.knownAuthority()
	listed, _ := catalog.SplitNames(text) // the setting was validated when it was set
	path, creates := []string(nil), ""
	for _, name := range listed {
		switch {
		case name == settings.SessionUser:
			name = s.factValue(system.User).Text()
		case name == catalog.OwnTemporary && temporary != "":
			name = temporary
		case name == catalog.OwnTemporary && creates == "": // the first temporary table creates it
			creates = name
		}
		if !system.Exists(schema, name) || slices.Contains(path, name) {
			continue
		}
		// The temporary namespace keeps its place for every role. Left out, it would come first.
		if a != nil && name != temporary && a.RequireUse(schema, name) != nil {
			continue
		}
		if path = append(path, name); creates == "" {
			creates = name
		}
	}
	if !slices.Contains(path, system.Catalog) {
		path = append([]string{system.Catalog}, path...)
	}
	if temporary != "" && !slices.Contains(path, temporary) {
		path = append([]string{temporary}, path...)
	}
	return schema.WithSearchPath(path, creates)
}

// latestSchema returns the latest schema that this node or the open transaction block has read, with the session's search path.
func (s *Session) latestSchema() *catalog.Schema {
	return s.underSearchPath(s.overlay.Latest(s.db.Database))
}

// schemaFor returns the schema that a transaction of the session sees, with its temporary objects and its uncommitted DDL.
func (s *Session) schemaFor(ctx context.Context, tx *txn.Tx) (*catalog.Schema, error) {
	committed, err := s.db.SchemaFor(ctx, tx)
	if err != nil {
		return nil, err
	}
	return s.overlay.Over(committed)
}

// schemaWithLease is schemaFor that also begins a lease of the schema, and reads the gates of table locks.
func (s *Session) schemaWithLease(ctx context.Context, tx *txn.Tx) (*catalog.Schema, error) {
	defer s.db.EndRenewal(s.db.BeginRenewal(tx))
	for {
		committed, err := s.db.SchemaFor(ctx, tx)
		at := tx.At()
		if err == nil {
			err = tx.ReadUnvalidated(func() error { return s.db.RenewLease(ctx, tx, committed) })
		}
		if err != nil {
			return nil, err
		}
		if tx.At() == at {
			return s.overlay.Over(committed)
		}
	}
}

// plans returns the plan cache for the schema that the session sees.
func (s *Session) plans() *planCache {
	if s.overlay.IsEmpty() {
		return &s.db.plans
	}
	if s.ownPlans == nil {
		s.ownPlans = &planCache{private: true}
	}
	return s.ownPlans
}

// dropOwnPlans forgets what was planned for definitions that only this session has seen, also in its functions.
func (s *Session) dropOwnPlans() {
	s.ownPlans = nil
	s.calls.definitions++
}

// endEdits undoes the DDL of the transaction unless that has committed.
func (s *Session) endEdits() {
	if s.overlay.IsEditing() {
		s.overlay.End()
		s.dropOwnPlans()
	}
}

// Temporary tables are tables in a schema of their session, which comes first in its search path. Usually only its catalogcache.Overlay has
// that schema. The session drops it when it ends. It also holds an advisory lock of the schema: if its node dies, other nodes find the
// lock free, and drop the schema. A node that cannot keep the lock ends the session, which would otherwise see a permanent table in the
// place of a temporary one.

// A temporarySchema identifies a session's schema for temporary tables.
type temporarySchema struct {
	token int64  // equals catalog.Namespace.Temporary; 0 if the session has had no temporary tables
	name  string // the last known one
}

// namespace returns the name of the session's schema for temporary tables, empty if it has none.
func (t *temporarySchema) namespace(schema *catalog.Schema) string {
	if t.token == 0 {
		return ""
	}
	if n := schema.Namespaces[t.name]; n != nil && n.Temporary == t.token {
		return n.Name
	}
	for _, n := range schema.Namespaces {
		if n.Temporary == t.token {
			t.name = n.Name
			return n.Name
		}
	}
	return ""
}

// dropTemporary drops the temporary tables of the session. If that fails, Maintain does it when the session has ended.
func (s *Session) dropTemporary(ctx context.Context) error {
	if s.temporary.token == 0 || s.locks.Check() != nil {
		return nil
	}
	ctx, cancel := runner.WithUndoTimeout(ctx)
	defer cancel()
	if err := s.engine.dropTemporarySchema(ctx, s.db, s.temporary.token); err != nil {
		return err
	}
	s.overlay.Clear()
	s.dropOwnPlans()
	return s.db.Refresh(ctx)
}

// dropTemporarySchema drops the temporary tables of the session with a token. It acts as no session's role.
func (e *Engine) dropTemporarySchema(ctx context.Context, db *database, token int64) error {
	s := e.Session()
	s.db = db
	return s.newStatement(request{scan: &noConstants}).newSchemaChange().DropTemporarySchema(ctx, token)
}

// hasOnCommitTables reports whether the session has a temporary table with ON COMMIT DROP or DELETE ROWS.
func hasOnCommitTables(schema *catalog.Schema) bool {
	own := schema.TemporaryNamespace()
	if own == "" {
		return false
	}
	for t := range schema.TablesWith(schemaindex.Namespace.Text(own)) {
		if t.OnCommit != "" {
			return true
		}
	}
	return false
}

// applyOnCommit drops or empties the temporary tables that have ON COMMIT, before a transaction commits. It does nothing in a
// read-only transaction.
func (s *Session) applyOnCommit(ctx context.Context) error {
	if s.temporary.token == 0 || s.block.mode.readOnly || s.overlay.HasTemporary() && !hasOnCommitTables(s.latestSchema()) {
		return nil
	}
	if err := s.block.tx.NextSnapshot(ctx); err != nil {
		return err
	}
	schema, err := s.schemaFor(ctx, s.block.tx)
	if err != nil {
		return err
	}
	schema = s.underSearchPath(schema)
	if !hasOnCommitTables(schema) {
		return nil
	}
	return s.newStatement(request{scan: &noConstants}).newSchemaChange().ApplyOnCommit(s.watched(ctx), schema)
}

package query

import (
	"cmp"
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/runner"
	"github.com/phantomdb/phantomdb/query/internal/settings"
	"github.com/phantomdb/phantomdb/query/system"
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
		if !system.Exists(schema, name) || slices.Contains(path, name) || a != nil && a.RequireUse(schema, name) != nil {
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
	schema := s.db.LastSchemaOrEmpty()
	if s.block.ownSchema != nil && s.block.ownSchema.schema != nil {
		schema = s.block.ownSchema.schema
	}
	return s.underSearchPath(schema)
}

// schemaFor returns the tables that a transaction sees. The session's open transaction also sees its own uncommitted DDL.
func (s *Session) schemaFor(ctx context.Context, tx *txn.Tx) (*catalog.Schema, error) {
	if s.block.ownSchema == nil || tx != s.block.tx {
		return s.db.SchemaFor(ctx, tx)
	}
	if own := s.block.ownSchema; own.schema == nil {
		earlier := cmp.Or(own.loaded, s.db.LastSchema()) // the block has locked the schema, so no later one is committed
		schema, err := s.db.Root().LoadSince(ctx, tx, func(version uint64) *catalog.Schema {
			if earlier == nil || earlier.Version != version {
				return nil
			}
			return earlier
		}, earlier)
		if err != nil {
			return nil, err
		}
		own.schema, own.loaded = schema, schema
	}
	return s.block.ownSchema.schema, nil
}

// schemaWithLease is schemaFor that also begins a lease of the schema, unless that has the session's uncommitted changes.
func (s *Session) schemaWithLease(ctx context.Context, tx *txn.Tx) (*catalog.Schema, error) {
	for {
		schema, err := s.schemaFor(ctx, tx)
		if err != nil || s.block.ownSchema != nil {
			return schema, err
		}
		at := tx.At()
		if err := tx.ReadUnvalidated(func() error { return s.db.RenewLease(ctx, tx, schema) }); err != nil || tx.At() == at {
			return schema, err
		}
	}
}

// plans returns the plan cache for the schema that the session sees.
func (s *Session) plans() *planCache {
	if s.block.ownSchema != nil {
		return &s.block.ownSchema.plans
	}
	return &s.db.plans
}

// Temporary tables are tables in a schema of their session, which comes first in its search path. The session drops the schema when it
// ends. It also holds an advisory lock of the schema: if its node dies, other nodes find the lock free, and drop the schema. A node
// that cannot keep the lock ends the session, which would otherwise see a permanent table in the place of a temporary one.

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
	return s.db.Refresh(ctx)
}

// dropTemporarySchema drops the temporary tables of the session with a token. It acts as no session's role.
func (e *Engine) dropTemporarySchema(ctx context.Context, db *database, token int64) error {
	s := e.Session()
	s.db = db
	return (&statement{session: s}).newSchemaChange().DropTemporarySchema(ctx, token)
}

// hasOnCommitTables reports whether the session has a temporary table with ON COMMIT DROP or DELETE ROWS.
func hasOnCommitTables(schema *catalog.Schema) bool {
	own := schema.TemporaryNamespace()
	if own == "" {
		return false
	}
	for t := range schema.AllTables() {
		if t.Namespace == own && t.OnCommit != "" {
			return true
		}
	}
	return false
}

// applyOnCommit drops or empties the temporary tables that have ON COMMIT, before a transaction commits. It does nothing in a
// read-only transaction.
func (s *Session) applyOnCommit(ctx context.Context) error {
	if s.temporary.token == 0 || s.block.mode.readOnly {
		return nil
	}
	schema, err := s.schemaFor(ctx, s.block.tx)
	if err != nil {
		return err
	}
	schema = s.underSearchPath(schema)
	if !hasOnCommitTables(schema) {
		return nil
	}
	return (&statement{session: s, scan: &s.running.scan}).newSchemaChange().ApplyOnCommit(ctx, schema)
}

package catalog

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// ErrDropped reports a database that was dropped.
var ErrDropped = errors.New("catalog: the database has been dropped")

// Load returns the tables of the first database: see Root.Load.
func Load(ctx context.Context, tx *txn.Tx, known func(version uint64) *Schema) (s *Schema, err error) {
	return First.Load(ctx, tx, known)
}

// Load returns the tables that a transaction sees. known returns a schema by its version, nil if it does not
// have it, and may be nil itself.
//
// At every isolation level, the transaction fails at its commit if the database has been dropped since. It must call HoldTableVersion for the
// tables that it depends on.
func (r *Root) Load(ctx context.Context, tx *txn.Tx, known func(version uint64) *Schema) (s *Schema, err error) {
	return r.loadAndHold(ctx, tx, known, nil)
}

// LoadSince is Load that reads only what has changed since earlier, if it can. That is a result of LoadSince that the transaction would
// have seen at some time, or nil. The result shares the rest with earlier, so its Tables and Sequences are nil.
func (r *Root) LoadSince(ctx context.Context, tx *txn.Tx, known func(version uint64) *Schema, earlier *Schema) (s *Schema, err error) {
	return r.loadAndHold(ctx, tx, known, cmp.Or(earlier, noSchema))
}

// noSchema is an earlier version from which no changes are logged.
var noSchema = new(Schema)

func (r *Root) loadAndHold(ctx context.Context, tx *txn.Tx, known func(version uint64) *Schema, earlier *Schema) (s *Schema, err error) {
	err = tx.ReadUnvalidated(func() error {
		s, err = r.load(ctx, tx, known, earlier)
		return err
	})
	return s, errors.Join(err, tx.Hold(r.definitionsKey))
}

// HoldSchema makes tx fail if tables of the first database have changed since it loaded them: see Root.HoldSchema.
func HoldSchema(tx *txn.Tx) error { return First.HoldSchema(tx) }

// HoldSchema makes a transaction that is about to change tables fail if another one has changed tables since it
// loaded the schema. That must be the last schema that it has loaded.
func (r *Root) HoldSchema(tx *txn.Tx) error { return tx.Hold(r.versionKey) }

// Lock makes other transactions that change tables wait until tx has ended. It moves the read timestamp of tx
// above the latest change, and aborts tx if rows that it has read have changed since.
func (r *Root) Lock(ctx context.Context, tx *txn.Tx) error {
	_, err := tx.Lock(ctx, []string{r.versionKey}, txn.LockOptions{Values: !tx.LeadsKeys(r.versionKey, r.versionKey)})
	return err
}

// load reads the schema, unless known has its version. Unlike Load it holds no key. The schema has persistent maps unless earlier is nil.
func (r *Root) load(ctx context.Context, tx *txn.Tx, known func(version uint64) *Schema, earlier *Schema) (*Schema, error) {
	s, err := r.readCounters(ctx, tx)
	if err != nil {
		return nil, err
	}
	if known != nil {
		if k := known(s.Version); k != nil {
			return k, nil
		}
	}
	s.beginLoad(earlier != nil)
	if done, err := s.loadChanges(ctx, tx, earlier); done || err != nil {
		return s, err
	}
	for _, prefix := range []string{r.tablesPrefix(), r.prefix + objectKeys} {
		rows, err := tx.Scan(ctx, prefix, prefix+"\xff", 0)
		for i := 0; err == nil && i < len(rows); i++ {
			err = s.addObject(&rows[i])
		}
		if err != nil {
			return nil, err
		}
	}
	return s, nil
}

// beginLoad prepares a result of readCounters for its objects.
func (s *Schema) beginLoad(persistent bool) {
	if persistent {
		s.Tables, s.tables, s.sequences = nil, newPersistentMap[Table](), newPersistentMap[Sequence]()
	}
	s.log = s.root.changesOf(s.Version)
}

// decodeVersion decodes the version row, and returns a schema without tables. The row has the version and the
// next ID. For all databases except the first one it also has the end of the current block of IDs, and the last
// object number.
func (r *Root) decodeVersion(b []byte, there bool) (*Schema, error) {
	s, want := &Schema{Tables: map[string]*Table{}, Next: 1, root: r}, 12
	if r.id != 0 {
		want = 20
	}
	switch {
	case !there && r.id != 0:
		return nil, ErrDropped
	case !there:
		return s, nil
	case len(b) != want:
		return nil, fmt.Errorf("catalog: version of database %d: %x, expected %d bytes", r.id, b, want)
	}
	s.Version, s.Next = binary.BigEndian.Uint64(b), binary.BigEndian.Uint32(b[8:])
	if r.id != 0 {
		s.End, s.Numbers = binary.BigEndian.Uint32(b[12:]), binary.BigEndian.Uint32(b[16:])
	}
	return s, nil
}

// GobEncode encodes the table as JSON. It implements gob.GobEncoder.
func (t *Table) GobEncode() ([]byte, error) { return json.Marshal(t) }

// GobDecode decodes a table from JSON and sets its derived fields. It implements gob.GobDecoder.
func (t *Table) GobDecode(b []byte) error {
	if err := json.Unmarshal(b, t); err != nil {
		return err
	}
	return t.initDerivedFields()
}

// initDerivedFields sets the fields that are not stored: the missing values of added columns, the layout hash, the key
// spans, the version key and the cache of Derive.
func (t *Table) initDerivedFields() error {
	t.missingValues, t.layout, t.spans, t.versionKey = nil, t.computeLayout(), nil, ""
	t.versionKey = versionKeyOf(t, true)
	t.resetDerived()
	t.spans = slices.Grow(t.spans, min(t.Group.Buckets, 1<<10))
	for i := range min(t.Group.Buckets, 1<<10) {
		start, end := t.IndexSpan(i, 0)
		t.spans = append(t.spans, [2]string{start, end})
	}
	for i, c := range t.Columns {
		if c.Former == nil {
			continue
		}
		if t.missingValues == nil {
			t.missingValues = make([]value.Value, len(t.Columns))
		}
		var err error
		if t.missingValues[i], err = value.Parse(*c.Former, c.Type.Bare()); err != nil {
			return fmt.Errorf("catalog: column %q of table %q: %w", c.Name, t.Name, err)
		}
	}
	return nil
}

// addTable initializes a table's derived fields, and adds it and its group to the schema in memory.
func (s *Schema) addTable(t *Table) error {
	if err := t.initDerivedFields(); err != nil {
		return err
	}
	t.lockKey = s.rootOrFirst().lockKeyOf(t.Namespace, t.number())
	if t.derived == nil { // the system catalog derives something from each table of a schema
		t.derived = new(derivedValues)
	}
	setObject(&s.tables, &s.Tables, t.QualifiedName(), t)
	if t.Group.Method == Hash && s.findHashGroup(t.Group.Kinds, t.Group.Buckets) == nil {
		s.Groups = append(s.Groups, t.Group)
	}
	return nil
}

// findHashGroup returns the group whose tables are sharded by columns of these kinds, nil if there is none.
func (s *Schema) findHashGroup(kinds []value.Kind, buckets int) *Group {
	for i := range s.Groups {
		g := &s.Groups[i]
		if g.Buckets == buckets && string(kindBytes(g.Kinds)) == string(kindBytes(kinds)) {
			return g
		}
	}
	return nil
}

// kindBytes encodes each kind as one byte.
func kindBytes(kinds []value.Kind) []byte {
	b := make([]byte, len(kinds))
	for i, k := range kinds {
		b[i] = byte(k)
	}
	return b
}

// parseTable decodes a table's definition from the JSON in its catalog row.
func parseTable(r *txn.Row) (*Table, error) {
	t := new(Table)
	if err := json.Unmarshal(r.Value, t); err != nil {
		return nil, fmt.Errorf("catalog: table at %q: %w", r.Key, err)
	}
	return t, nil
}

// Create creates a table. It returns the table with its IDs, and the new schema, which others see after the commit. If the
// table is the first one of a group, the caller must create its shards. Concurrent transactions that use the tables of its foreign
// keys fail.
func (s *Schema) Create(tx *txn.Tx, t *Table, by Method, buckets int, shard []int) (created *Table, next *Schema, err error) {
	if s, err = s.keepNewKeysOn(tx, nil, t); err != nil {
		return nil, nil, err
	}
	c := *t
	next = s.nextVersion()
	if c.Number, err = next.newRelationNumber(); err != nil {
		return nil, nil, err
	}
	if err := next.assignID(&c, by, buckets, shard); err != nil {
		return nil, nil, err
	}
	if s.edits != nil {
		s.edits.New = append(s.edits.New, next.root.lockKeyOf(c.Namespace, c.number()))
	}
	if s.HidesOthers(&c) { // a name may now resolve to the new table
		err = next.outdateLeases(tx)
	}
	return &c, next, errors.Join(err, s.outdateReferenced(tx, nil, &c), next.putTable(tx, &c))
}

// outdateReferenced aborts the transactions that use a table to which t has a foreign key that old lacks. They would change it without
// checking that key. old may be nil.
func (s *Schema) outdateReferenced(tx *txn.Tx, old, t *Table) (err error) {
	for _, k := range t.ForeignKeys {
		if to := s.Table(k.References); !old.hasForeignKey(&k) && to != nil {
			s.needLock(to, lock.Exclusive)
			err = errors.Join(err, s.outdateTable(tx, to))
			for _, below := range s.Descendants(to) {
				err = errors.Join(err, s.outdateTable(tx, below))
			}
		}
	}
	return err
}

// hasForeignKey reports whether a table, which may be nil, has a foreign key that the writers of its parent treat like k.
func (t *Table) hasForeignKey(k *ForeignKey) bool {
	return t != nil && slices.ContainsFunc(t.ForeignKeys, func(o ForeignKey) bool {
		return o.ID == k.ID && o.References == k.References && o.Index == k.Index && slices.Equal(o.Columns, k.Columns) &&
			o.OnDelete == k.OnDelete && o.OnUpdate == k.OnUpdate
	})
}

// outdateTable ends the leases of the schema, and aborts the transactions that hold the version of a table. No other session can use a
// temporary one.
func (s *Schema) outdateTable(tx *txn.Tx, t *Table) error {
	if IsTemporary(t.Namespace) {
		return nil
	}
	s.needLock(t, lock.Shared)
	return errors.Join(s.outdateLeases(tx), ChangeTableVersion(tx, t))
}

// outdateLeases notes that a transaction changes what a lease of the schema vouches for: see ChangesDefinitions.
func (s *Schema) outdateLeases(tx *txn.Tx) error {
	if s.defersEdits() { // its commit ends the leases anyway
		return nil
	}
	return tx.Delete(s.rootOrFirst().prefix + outdatedKey)
}

// nextVersion returns a copy of the schema with the next version number.
func (s *Schema) nextVersion() *Schema {
	next := &Schema{Version: s.Version + 1, Next: s.Next, End: s.End, Numbers: s.Numbers, root: s.rootOrFirst(), log: s.log, edits: s.edits, path: s.path}
	next.shareObjects(s)
	return next
}

// rootOrFirst returns the root of the schema's database.
func (s *Schema) rootOrFirst() *Root {
	if s.root == nil {
		return First
	}
	return s.root
}

// newID returns an ID that no table has had. See Reserve.
func (s *Schema) newID() (uint32, error) {
	if s.defersEdits() {
		return s.edits.NextID()
	}
	if s.Next >= s.idLimit() {
		return 0, errNoIDs
	}
	s.Next++
	return s.Next - 1, nil
}

// newRelationNumber returns the Number of a new table, view or sequence. That is 0 in the first database, where the ID serves.
func (s *Schema) newRelationNumber() (uint32, error) {
	if s.root.id == 0 {
		return 0, nil
	}
	return s.newNumber()
}

// assignID gives a table the next ID, and adds it to the group of tables that are sharded alike.
func (s *Schema) assignID(t *Table, by Method, buckets int, shard []int) (err error) {
	if t.ID, err = s.newID(); err != nil {
		return err
	}
	t.Shard = shard
	t.Group = Group{ID: t.ID, Method: by, Buckets: 1}
	if by == Hash {
		t.Group.Buckets = buckets
		for _, i := range shard {
			t.Group.Kinds = append(t.Group.Kinds, t.Columns[i].Type.Kind)
		}
		if g := s.findHashGroup(t.Group.Kinds, buckets); g != nil {
			t.Group = *g
		}
	}
	return nil
}

// Alter replaces the definition old of a table by t, and returns the next schema. It drops the sequences of dropped columns,
// and makes concurrent transactions that use the table fail.
func (s *Schema) Alter(tx *txn.Tx, old, t *Table) (next *Schema, err error) {
	if s, err = s.keepNewKeysOn(tx, old, t); err != nil {
		return nil, err
	}
	if next, err = s.withoutTable(tx, old); err == nil {
		err = errors.Join(next.dropOwnedSequences(tx, old, t), s.outdateReferenced(tx, old, t))
	}
	if was := old.QualifiedName(); err == nil && was != t.QualifiedName() {
		err = s.deleteDefinition(tx, s.rootOrFirst().tableKey(was))
	}
	if err == nil {
		err = next.putTable(tx, t)
	}
	return next, err
}

// Truncate replaces a table by an empty one with the same definition and a new ID. It abandons a move in progress.
// The old rows and their statistics are removed later: see Remnants.
func (s *Schema) Truncate(tx *txn.Tx, t *Table) (next *Schema, err error) {
	s.needLock(t, lock.TableExclusive) // all that a concurrent REFRESH takes
	if err := errors.Join(recordRemnant(tx, t, 0), abandonMove(tx, t)); err != nil {
		return nil, err
	}
	if next, err = s.withoutTable(tx, t); err != nil {
		return nil, err
	}
	c := t.successor()
	c.Moving = nil
	if c.ID, err = next.newID(); err != nil {
		return nil, err
	}
	return next, next.putTable(tx, c)
}

// Drop drops a table or a view, with the sequences that it owns. Its rows and statistics are removed later: see Remnants.
func (s *Schema) Drop(tx *txn.Tx, t *Table) (next *Schema, err error) {
	s.needLock(t, lock.KeyExclusive)
	next, err = s.withoutTable(tx, t)
	if !t.IsView() {
		err = errors.Join(err, recordRemnant(tx, t, 0), abandonMove(tx, t))
	}
	if err == nil {
		err = errors.Join(next.dropOwnedSequences(tx, t, nil), s.deleteDefinition(tx, s.rootOrFirst().tableKey(t.QualifiedName())))
	}
	if err == nil {
		err = next.saveVersion(tx)
	}
	return next, err
}

// DropIndex drops an index. Its entries are removed later.
func (s *Schema) DropIndex(tx *txn.Tx, t *Table, x Index) (next *Schema, err error) {
	s.needLock(t, lock.KeyExclusive)
	if err := recordRemnant(tx, t, x.ID); err != nil {
		return nil, err
	}
	c := t.Copy()
	c.Indexes = slices.DeleteFunc(c.Indexes, func(o Index) bool { return o.ID == x.ID })
	return s.Alter(tx, t, c)
}

// withoutTable returns the next version of the schema without a table, for the caller to replace or drop it. It makes
// concurrent transactions that use the table fail.
func (s *Schema) withoutTable(tx *txn.Tx, t *Table) (*Schema, error) {
	next := s.nextVersion()
	setObject(&next.tables, &next.Tables, t.QualifiedName(), nil)
	return next, next.outdateTable(tx, t)
}

// putTable sets a table's Dependencies, stores the table and the schema's version, and adds the table to s, which must
// be a new version.
func (s *Schema) putTable(tx *txn.Tx, t *Table) error {
	if d := s.DependenciesOf(t); d != nil || t.Dependencies != nil {
		t.Dependencies = d
	}
	b, err := json.Marshal(t)
	if err == nil {
		err = s.addTable(t)
	}
	if err == nil {
		err = s.putDefinition(tx, s.rootOrFirst().tableKey(t.QualifiedName()), b)
	}
	if err == nil {
		err = s.saveVersion(tx)
	}
	return err
}

// saveVersion writes the database's version row: the schema's version and its ID counters. See decodeVersion.
func (s *Schema) saveVersion(tx *txn.Tx) error {
	if s.defersEdits() {
		return nil
	}
	b := binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(nil, s.Version), s.Next)
	if s.rootOrFirst().id != 0 {
		b = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(b, s.End), s.Numbers)
	}
	if s.log != "" {
		if err := tx.Put(s.log, b[:8]); err != nil {
			return err
		}
	}
	return tx.Put(s.rootOrFirst().versionKey, b)
}

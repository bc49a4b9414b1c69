package catalog

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/schema/catalogedit"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// A Backup is the catalog in a backup: all rows whose keys begin with Home, in order.
type Backup []txn.Row

// databases returns the databases in the backup, including the first one.
func (b Backup) databases() (map[string]*Database, error) {
	list, first := map[string]*Database{}, true
	for _, r := range b.rowsWithPrefix(namesKeys) {
		db := new(Database)
		if err := json.Unmarshal(r.Value, db); err != nil {
			return nil, fmt.Errorf("catalog: database at %q: %w", r.Key, err)
		}
		list[db.Name], first = db, first && db.ID != 0
	}
	if first {
		list[FirstName] = &Database{Name: FirstName}
	}
	return list, nil
}

// rowsWithPrefix returns the rows whose keys have a prefix.
func (b Backup) rowsWithPrefix(prefix string) []txn.Row {
	from, _ := slices.BinarySearchFunc(b, prefix, func(r txn.Row, key string) int { return strings.Compare(r.Key, key) })
	to := from
	for to < len(b) && strings.HasPrefix(b[to].Key, prefix) {
		to++
	}
	return b[from:to]
}

// get returns the value at a key, nil if there is none.
func (b Backup) get(key string) []byte {
	if rows := b.rowsWithPrefix(key); len(rows) > 0 && rows[0].Key == key {
		return rows[0].Value
	}
	return nil
}

// checkClusterEmpty returns the cluster's directory. It fails if the cluster has tables, sequences, functions or types, or databases or
// roles that the backup does not have. It aborts the open transactions that have created tables.
func (b Backup) checkClusterEmpty(ctx context.Context, tx *txn.Tx) (*Directory, error) {
	d, err := LoadDirectory(ctx, tx, nil)
	if err != nil {
		return nil, err
	}
	names, err := b.databases()
	if err != nil {
		return nil, err
	}
	const hint = "To restore a single database or table into this cluster, name it."
	from, to, err := b.rolesAndThoseOf(ctx, tx)
	if err != nil {
		return nil, err
	}
	for _, role := range to.Created() {
		if from.Find(role.Name) == nil {
			return nil, sqlstate.New(sqlstate.ObjectInUse, "the cluster has role %q, which the backup lacks: a backup of all databases can only be restored into an empty cluster",
				role.Name).With("", "Drop the role, restore as the user "+FirstRoleName+", and create the role again.")
		}
	}
	for _, db := range d.Databases {
		if db.ID != 0 && db.Name != postgresName && names[db.Name] == nil {
			return nil, sqlstate.New(sqlstate.ObjectInUse, "the cluster has database %q: a backup of all databases can only be restored into an empty cluster", db.Name).With("", hint)
		}
		s, err := db.Root().load(ctx, tx, nil, nil)
		if err != nil {
			return nil, err
		}
		if tables := s.TablesByName(nil); len(tables) > 0 {
			return nil, sqlstate.New(sqlstate.ObjectInUse, "the cluster has table %q in database %q: a backup of all databases can only be restored into an empty cluster",
				tables[0].Name, db.Name).With("", hint)
		}
		for _, kind := range []string{sequenceObjects, functionObjects, typeObjects} {
			prefix := db.Root().prefix + kind
			if rows, err := tx.Scan(ctx, prefix, prefix+"\xff", 1); err != nil {
				return nil, err
			} else if len(rows) > 0 {
				return nil, sqlstate.New(sqlstate.ObjectInUse, "database %q has sequences, functions or types: a backup of all databases can only be restored into an empty cluster",
					db.Name).With("", hint)
			}
		}
		tokens, err := db.Root().PrivateTokens(ctx, tx)
		if err == nil && len(tokens) > 0 {
			err = sqlstate.New(sqlstate.ObjectInUse, "a session has temporary tables in database %q: a backup of all databases can only be restored into an empty cluster",
				db.Name).With("", hint)
		}
		if err := errors.Join(err, tx.Delete(db.Root().Key(catalogedit.RestoreKey))); err != nil {
			return nil, err
		}
	}
	return d, nil
}

// ReserveAll prepares an empty cluster to restore all tables of a backup with their IDs. Tables that are
// created before PublishAll get other IDs. It returns relocations that keep all keys outside the catalog unchanged.
func (b Backup) ReserveAll(ctx context.Context, tx *txn.Tx) ([]Relocation, error) {
	d, err := b.checkClusterEmpty(ctx, tx)
	if err != nil {
		return nil, err
	}
	left, err := Remnants(ctx, tx)
	if err != nil {
		return nil, err
	}
	if len(left) > 0 {
		return nil, sqlstate.New(sqlstate.ObjectInUse, "rows of dropped tables are still being removed: try again in a few seconds")
	}
	for _, db := range d.Databases {
		s, err := db.Root().load(ctx, tx, nil, nil)
		if err != nil {
			return nil, err
		}
		next := s.nextVersion()
		if next.Next = s.End; db.ID == 0 {
			of, err := First.decodeVersion(b.get(First.versionKey), b.get(First.versionKey) != nil)
			if err != nil {
				return nil, err
			}
			next.Next = max(s.Next, of.Next)
		}
		if err := next.saveVersion(tx); err != nil {
			return nil, err
		}
	}
	at, err := nextIDBlock(ctx, tx)
	if id := b.get(nextBlockKey); err == nil && len(id) == 4 && binary.BigEndian.Uint32(id) > at {
		err = tx.Put(nextBlockKey, id)
	}
	return []Relocation{{End: Home}, {Start: Prefix}}, err
}

// PublishAll replaces the catalog by that of the backup. Advisory locks and the keys with the prefix keep stay as they are.
// It fails unless the cluster is empty. It leaves out lease barriers, abandons unfinished moves, and raises all versions, so
// that nodes reload what they have cached.
func (b Backup) PublishAll(ctx context.Context, tx *txn.Tx, keep string) error {
	if _, err := b.checkClusterEmpty(ctx, tx); err != nil {
		return err
	}
	rows, err := tx.Scan(ctx, Home, Prefix, 0)
	if err != nil {
		return err
	}
	counts := map[string]uint64{}
	for _, r := range rows {
		if isVersionRow(r.Key) && len(r.Value) >= 8 {
			counts[r.Key] = binary.BigEndian.Uint64(r.Value)
		}
		if !strings.HasPrefix(r.Key, keep) && !strings.HasPrefix(r.Key, Home+advisoryKeys) {
			err = errors.Join(err, tx.Delete(r.Key))
		}
	}
	if key := First.statisticsVersionKey(); counts[key] > 0 { // the epoch must also grow if the backup has no statistics
		err = errors.Join(err, tx.Put(key, binary.BigEndian.AppendUint64(nil, counts[key]+1)))
	}
	for _, r := range b {
		_, name := splitRootKey(r.Key)
		switch {
		case strings.HasPrefix(name, advisoryKeys), strings.HasPrefix(name, changeKeys):
			continue
		case strings.HasPrefix(name, "closing/") || strings.HasPrefix(name, GateKeys) || strings.HasPrefix(r.Key, Cluster.barriersPrefix()):
			continue // the node that wrote the lease barrier is not in this cluster
		case strings.HasPrefix(r.Key, buildKeys):
			r.Value = clearBuildNode(r.Value)
		case isVersionRow(r.Key) && len(r.Value) >= 8: // above all versions that nodes may have cached
			r.Value = slices.Clone(r.Value)
			binary.BigEndian.PutUint64(r.Value, max(binary.BigEndian.Uint64(r.Value), counts[r.Key])+1)
		case strings.HasPrefix(name, sequenceObjects):
			q, e := parseSequence(&r)
			if e == nil { // nodes may have numbers of another sequence with this ID
				q.Incarnation = rand.Uint64()
				r.Value, e = json.Marshal(q)
			}
			err = errors.Join(err, e)
		case isTableKey(name):
			t, e := parseTable(&r)
			if e == nil && t.Moving != nil { // the node that copied the rows does not exist here
				e = abandonMove(tx, t)
				t.Moving = nil
				r.Value, _ = json.Marshal(t) // cannot fail: it was decoded from JSON
			}
			err = errors.Join(err, e)
		}
		err = errors.Join(err, tx.Put(r.Key, r.Value))
	}
	return err
}

// splitRootKey splits a catalog key into its root and the rest. The keys of the directory have no root.
func splitRootKey(key string) (*Root, string) {
	if rest, ok := strings.CutPrefix(key, databaseKeys); ok {
		var id uint32
		if _, err := fmt.Sscanf(rest, "%08x/", &id); err == nil {
			return RootOf(id), key[len(RootOf(id).prefix):]
		}
	}
	if key < firstKeys {
		return nil, ""
	}
	return First, strings.TrimPrefix(key, Home)
}

// isVersionRow reports whether the row at a key has a version number that counts changes.
func isVersionRow(key string) bool {
	_, name := splitRootKey(key)
	return name == "version" || name == "census" || key == directoryKey || key == rolesVersionKey
}

// AbandonAll schedules the removal of the restored rows of all tables.
func (b Backup) AbandonAll(tx *txn.Tx) error {
	for i := range b {
		if _, name := splitRootKey(b[i].Key); !isTableKey(name) {
			continue
		}
		t, err := parseTable(&b[i])
		if err == nil {
			err = errors.Join(recordRemnant(tx, t, 0), abandonMove(tx, t))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// database finds a database of the backup by its name. An empty name means the first database.
func (b Backup) database(name string) (*Database, error) {
	all, err := b.databases()
	if err != nil {
		return nil, err
	}
	if name == "" {
		for _, db := range all {
			if db.ID == 0 {
				return db, nil
			}
		}
	}
	db := all[name]
	if db == nil {
		return nil, sqlstate.New(sqlstate.UndefinedDatabase, "the backup has no database %q; available: %s", name, strings.Join(slices.Sorted(maps.Keys(all)), ", "))
	}
	return db, nil
}

// EachTable calls visit for the tables of all databases in the backup, in the order of their names. It omits views.
func (b Backup) EachTable(visit func(database string, t *Table)) error {
	all, err := b.databases()
	for _, name := range slices.Sorted(maps.Keys(all)) {
		tables, err := b.tables(all[name].Root())
		if err != nil {
			return err
		}
		slices.SortFunc(tables, func(a, b *Table) int { return strings.Compare(a.QualifiedName(), b.QualifiedName()) })
		for _, t := range tables {
			if !t.IsView() {
				visit(name, t)
			}
		}
	}
	return err
}

// tables returns the tables and views of a database in the backup, with Moving cleared.
func (b Backup) tables(r *Root) (list []*Table, err error) {
	rows := slices.Concat(b.rowsWithPrefix(r.tablesPrefix()), b.rowsWithPrefix(r.prefix+tableObjects))
	for i := range rows {
		t, err := parseTable(&rows[i])
		if err != nil {
			return nil, err
		}
		t.Moving = nil // the node that moved the rows is not in this cluster
		list = append(list, t)
	}
	return list, nil
}

// sequences returns the sequences of a database in the backup.
func (b Backup) sequences(r *Root) (list []*Sequence, err error) {
	rows := b.rowsWithPrefix(r.prefix + sequenceObjects)
	for i := range rows {
		q, err := parseSequence(&rows[i])
		if err != nil {
			return nil, err
		}
		list = append(list, q)
	}
	return list, nil
}

// A Relocation maps keys of a backup to this cluster: in [Start, End) the first Strip bytes are replaced by
// Prefix.
type Relocation struct {
	Start, End, Prefix string
	Strip              int
}

// appendRelocations appends the relocations for the keys of a table that has other IDs here.
func appendRelocations(list []Relocation, old, t *Table) []Relocation {
	from, to := remnantOf(old, 0), remnantOf(t, 0) // which have all keys of a table
	for bucket := range from.Buckets {
		start, end := from.Span(bucket)
		prefix, _ := to.Span(bucket)
		list = append(list, Relocation{Start: start, End: end, Strip: tableIDEnd, Prefix: prefix[:tableIDEnd]})
	}
	return list
}

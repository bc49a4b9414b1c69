package catalog

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"maps"

	"github.com/phantomdb/phantomdb/txn"
)

// FirstName is the name of the first database until it is renamed.
const FirstName = "phantom"

// postgresName is the database that clients of PostgreSQL connect to when they make or drop another one.
const postgresName = "postgres"

// The keys of the Directory.
const (
	directoryKey = clusterKeys + "version"
	namesKeys    = clusterKeys + "database/" // by name
)

// A Database is the entry of a database in the directory. It is immutable.
type Database struct {
	ID     uint32
	Name   string
	Access *Access `json:",omitempty"`
	// Settings are the initial settings of sessions, by name: ALTER DATABASE SET.
	Settings map[string]string `json:",omitempty"`
	Comment  string            `json:",omitempty"`
}

// Root returns the location of the database's catalog.
func (d *Database) Root() *Root { return RootOf(d.ID) }

// Ordinal returns a small number that identifies the database: 0 for the first one, and otherwise the position of its
// first block of IDs, from 1.
func (d *Database) Ordinal() uint32 {
	if d.ID == 0 {
		return 0
	}
	return (d.ID-firstBlockID)/idsPerBlock + 1
}

// An UnknownPolicy says how nodes up to 0.6.0 treat clients that connect to a database which does not exist. Later nodes refuse them.
type UnknownPolicy byte

// The policies.
const (
	// UnknownShared is the first database. It is that of clusters that were created with a single database.
	UnknownShared UnknownPolicy = iota
	// UnknownCreated connects them to an empty database, which is created with its first table.
	UnknownCreated
	// UnknownRefused refuses the connection.
	UnknownRefused
)

var unknownTexts = [...]string{"shared", "created", "refused"}

func (u UnknownPolicy) String() string {
	if int(u) < len(unknownTexts) {
		return unknownTexts[u]
	}
	return fmt.Sprintf("unknown %d", byte(u))
}

// ParseUnknown parses the text of String.
func ParseUnknown(text string) (UnknownPolicy, bool) {
	for i, t := range unknownTexts {
		if t == text {
			return UnknownPolicy(i), true
		}
	}
	return 0, false
}

// A Directory has all databases of a cluster. It is immutable.
type Directory struct {
	// Version grows with each change. 0 means that the cluster has only the first database, and no Directory.
	Version   uint64
	Unknown   UnknownPolicy
	Databases map[string]*Database
}

// LoadDirectory returns the databases that a transaction sees. known is an earlier result or nil. It is
// returned if nothing has changed since.
func LoadDirectory(ctx context.Context, tx *txn.Tx, known *Directory) (*Directory, error) {
	b, there, err := tx.Get(ctx, directoryKey)
	if err != nil {
		return nil, err
	}
	d := &Directory{Databases: map[string]*Database{}}
	if there && len(b) != 9 {
		return nil, fmt.Errorf("catalog: version of the directory of databases %x, expected 9 bytes", b)
	} else if there {
		d.Version, d.Unknown = binary.BigEndian.Uint64(b), UnknownPolicy(b[8])
	}
	if known != nil && known.Version == d.Version {
		return known, nil
	}
	rows, err := tx.Scan(ctx, namesKeys, namesKeys+"\xff", 0)
	if err != nil {
		return nil, err
	}
	first := &Database{Name: FirstName}
	for _, r := range rows {
		db := new(Database)
		if err := json.Unmarshal(r.Value, db); err != nil {
			return nil, fmt.Errorf("catalog: database at %q: %w", r.Key, err)
		}
		if d.Databases[db.Name] = db; db.ID == 0 {
			first = nil
		}
	}
	if first != nil {
		d.Databases[first.Name] = first
	}
	return d, nil
}

// First returns the first database, which always exists.
func (d *Directory) First() *Database {
	for _, db := range d.Databases {
		if db.ID == 0 {
			return db
		}
	}
	return &Database{Name: FirstName}
}

// CreateDirectory creates the Directory of a cluster that has none. In a new cluster it also creates the database
// "postgres". If the cluster has tables, it records that any name has meant the first database. The caller
// must call it before it creates the first table.
func CreateDirectory(ctx context.Context, tx *txn.Tx) (*Directory, error) {
	d, err := LoadDirectory(ctx, tx, nil)
	if err != nil || d.Version > 0 {
		return d, err
	}
	_, used, err := tx.Get(ctx, First.versionKey)
	if err != nil {
		return nil, err
	}
	if used {
		next := d.nextVersion()
		return next, next.saveVersion(tx)
	}
	d.Unknown = UnknownRefused
	_, next, err := d.Create(ctx, tx, Database{Name: postgresName})
	return next, err
}

// nextVersion returns a copy with the next version number.
func (d *Directory) nextVersion() *Directory {
	return &Directory{Version: d.Version + 1, Unknown: d.Unknown, Databases: maps.Clone(d.Databases)}
}

// saveVersion writes the directory's version and its policy for unknown databases.
func (d *Directory) saveVersion(tx *txn.Tx) error {
	return tx.Put(directoryKey, append(binary.BigEndian.AppendUint64(nil, d.Version), byte(d.Unknown)))
}

// put removes the entry old, writes the entry db, and returns the next directory. Either may be nil.
func (d *Directory) put(tx *txn.Tx, old, db *Database) (*Directory, error) {
	next := d.nextVersion()
	var errs []error
	if old != nil {
		delete(next.Databases, old.Name)
		errs = append(errs, tx.Delete(namesKeys+old.Name))
	}
	if db != nil {
		next.Databases[db.Name] = db
		b, err := json.Marshal(db)
		errs = append(errs, err, tx.Put(namesKeys+db.Name, b))
	}
	return next, errors.Join(append(errs, next.saveVersion(tx))...)
}

// Create creates an empty database with a new ID. It returns the database and the new directory.
func (d *Directory) Create(ctx context.Context, tx *txn.Tx, db Database) (*Database, *Directory, error) {
	id, err := allocateIDBlocks(ctx, tx, 0, 1)
	if err != nil {
		return nil, nil, err
	}
	db.ID = id
	s := &Schema{Version: 1, Next: id, End: id + idsPerBlock, root: db.Root()}
	if err := s.saveVersion(tx); err != nil {
		return nil, nil, err
	}
	next, err := d.put(tx, nil, &db)
	return &db, next, err
}

// Alter changes the name or the settings of a database.
func (d *Directory) Alter(tx *txn.Tx, old, db *Database) (*Directory, error) {
	return d.put(tx, old, db)
}

// SetUnknownPolicy changes the policy for databases that do not exist.
func (d *Directory) SetUnknownPolicy(tx *txn.Tx, u UnknownPolicy) (*Directory, error) {
	next := d.nextVersion()
	next.Unknown = u
	return next, next.saveVersion(tx)
}

// Drop removes a database from the catalog. Its rows are removed later: see Remnants. Transactions that have loaded its
// schema fail at their commit. It refuses the first database.
func (d *Directory) Drop(ctx context.Context, tx *txn.Tx, db *Database) (*Directory, error) {
	r := db.Root()
	if r.id == 0 {
		return nil, errors.New("catalog: the first database cannot be dropped")
	}
	spans, err := r.Rows(ctx, tx)
	if err != nil {
		return nil, err
	}
	blocks, err := r.idBlocks(ctx, tx)
	if err != nil {
		return nil, err
	}
	for _, start := range blocks {
		if err := tx.Delete(idBlockOwnerKey(start)); err != nil {
			return nil, err
		}
	}
	for i, s := range append(spans, r.Span()) {
		if err := (&Remnant{Table: r.id, Index: uint16(i), Buckets: 1, Keys: &s}).put(tx); err != nil {
			return nil, err
		}
	}
	if err := errors.Join(tx.Delete(r.versionKey), tx.Put(r.definitionsKey, nil)); err != nil {
		return nil, err
	}
	return d.put(tx, db, nil)
}

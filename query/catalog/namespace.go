package catalog

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/txn"
)

// PublicNamespace is the namespace that each database begins with.
const PublicNamespace = "public"

// A Namespace is a schema in the sense of CREATE SCHEMA. Tables, sequences and indexes in different namespaces can have the same
// name.
type Namespace struct {
	Name string
	// Number identifies it within its database, 0 for the PublicNamespace that a database begins with.
	Number uint32 `json:",omitempty"`
	// Access has its owner and its privileges.
	Access  *Access `json:",omitempty"`
	Comment string  `json:",omitempty"`
	// Temporary identifies the session whose temporary tables it has, 0 for others.
	Temporary int64 `json:",omitempty"`
	// Dropped says that PublicNamespace was dropped. Others have no record then.
	Dropped bool `json:",omitempty"`
}

// QualifiedName returns the key of a table in Schema.Tables, and of a sequence in Schema.Sequences: the name itself in
// PublicNamespace, as in 0.1.0, and otherwise both names with a zero byte between them.
func QualifiedName(namespace, name string) string {
	if namespace == "" || namespace == PublicNamespace {
		return name
	}
	return namespace + "\x00" + name
}

// SplitName is the reverse of QualifiedName.
func SplitName(qualified string) (namespace, name string) {
	if namespace, name, ok := strings.Cut(qualified, "\x00"); ok {
		return namespace, name
	}
	return PublicNamespace, qualified
}

// storedNamespace is how a table or a sequence stores its namespace: PublicNamespace is empty.
func storedNamespace(name string) string {
	if name == PublicNamespace {
		return ""
	}
	return name
}

// QualifiedName returns the key of the table in Schema.Tables.
func (t *Table) QualifiedName() string { return QualifiedName(t.Namespace, t.Name) }

// SchemaName returns the namespace of the table.
func (t *Table) SchemaName() string { return cmp.Or(t.Namespace, PublicNamespace) }

// Rename changes the name or the namespace of a table. The table must be a copy.
func (t *Table) Rename(qualified string) {
	namespace, name := SplitName(qualified)
	if t.Namespace = storedNamespace(namespace); t.Name != name {
		t.Primary, t.Name = t.KeyName(), name // the key keeps its name
	}
}

// QualifiedName returns the key of the sequence in Schema.Sequences.
func (q *Sequence) QualifiedName() string { return QualifiedName(q.Namespace, q.Name) }

// SchemaName returns the namespace of the sequence.
func (q *Sequence) SchemaName() string { return cmp.Or(q.Namespace, PublicNamespace) }

// Rename is like Table.Rename.
func (q *Sequence) Rename(qualified string) {
	namespace, name := SplitName(qualified)
	q.Namespace, q.Name = storedNamespace(namespace), name
}

// HidesOthers reports whether the new table t can shadow a table of the same name in another namespace of a search
// path. It ignores temporary tables.
func (s *Schema) HidesOthers(t *Table) bool {
	for _, n := range s.AllNamespaces() {
		if n.Name != t.SchemaName() && n.Temporary == 0 && !IsTemporary(t.Namespace) && s.Table(QualifiedName(n.Name, t.Name)) != nil {
			return true
		}
	}
	return false
}

// Namespace returns a namespace by its name, nil if there is none.
func (s *Schema) Namespace(name string) *Namespace {
	n := s.Namespaces[name]
	switch {
	case n == nil && name == PublicNamespace:
		return &Namespace{Name: PublicNamespace, Comment: "standard public schema"}
	case n == nil || n.Dropped:
		return nil
	}
	return n
}

// AllNamespaces returns all namespaces, in no order.
func (s *Schema) AllNamespaces() (list []*Namespace) {
	if s.Namespaces[PublicNamespace] == nil {
		list = append(list, s.Namespace(PublicNamespace))
	}
	for _, n := range s.Namespaces {
		if !n.Dropped {
			list = append(list, n)
		}
	}
	return list
}

// CreateNamespace creates a namespace, and returns the schema with it. One for temporary tables gets its name here.
func (s *Schema) CreateNamespace(tx *txn.Tx, n Namespace) (next *Schema, err error) {
	next = s.nextVersion()
	if n.Number, err = next.newNumber(); err != nil {
		return nil, err
	}
	if n.Temporary != 0 {
		n.Name = temporaryPrefix + strconv.Itoa(int(n.Number))
	}
	return next, next.putNamespace(tx, &n)
}

// temporaryPrefix begins the names of namespaces for temporary tables.
const temporaryPrefix = "pg_temp_"

// IsTemporary reports whether a namespace is one for temporary tables, by its name.
func IsTemporary(namespace string) bool { return strings.HasPrefix(namespace, temporaryPrefix) }

// invalidateLoadedSchemas is outdateLeases for a change in a namespace. One for temporary tables does not affect other sessions.
func (s *Schema) invalidateLoadedSchemas(tx *txn.Tx, namespace string) error {
	if IsTemporary(namespace) {
		return nil
	}
	return s.outdateLeases(tx)
}

// AlterNamespace replaces the definition of a namespace. It must have no tables and sequences if it gets another name. Its
// default privileges follow it to that name.
func (s *Schema) AlterNamespace(tx *txn.Tx, old *Namespace, n Namespace) (next *Schema, err error) {
	next = s
	if old.Name != n.Name {
		if next, err = s.DropNamespace(tx, old); err != nil {
			return nil, err
		}
		for _, d := range s.defaultsIn(old.Name) {
			d.Namespace = n.Name
			if next, err = next.SetDefaultAccess(tx, d); err != nil {
				return nil, err
			}
		}
	}
	next = next.nextVersion()
	return next, errors.Join(next.outdateLeases(tx), next.putNamespace(tx, &n))
}

// defaultsIn returns the default privileges that are limited to a namespace.
func (s *Schema) defaultsIn(namespace string) []DefaultAccess {
	return slices.DeleteFunc(slices.Clone(s.Defaults), func(d DefaultAccess) bool { return d.Namespace != namespace })
}

// DropNamespace drops a namespace without tables and sequences, and its default privileges.
func (s *Schema) DropNamespace(tx *txn.Tx, n *Namespace) (next *Schema, err error) {
	next = s.nextVersion()
	for _, d := range s.defaultsIn(n.Name) {
		d.Grants = nil
		if next, err = next.SetDefaultAccess(tx, d); err != nil {
			return nil, err
		}
	}
	if err := next.invalidateLoadedSchemas(tx, n.Name); err != nil {
		return nil, err
	}
	if n.Name == PublicNamespace {
		return next, next.putNamespace(tx, &Namespace{Name: PublicNamespace, Dropped: true})
	}
	setInCopy(&next.namespaces, &next.Namespaces, n.Name, nil)
	return next, errors.Join(next.deleteDefinition(tx, next.root.namespaceKey(n.Name)), next.saveVersion(tx))
}

// putNamespace stores a namespace and the schema's version, and adds the namespace to s, which must be a new version.
func (s *Schema) putNamespace(tx *txn.Tx, n *Namespace) error {
	b, err := json.Marshal(n)
	if err != nil {
		return err
	}
	s.addNamespace(n)
	return errors.Join(s.putDefinition(tx, s.root.namespaceKey(n.Name), b), s.saveVersion(tx))
}

// addNamespace puts n into s in place. It writes nothing to the catalog.
func (s *Schema) addNamespace(n *Namespace) {
	setInCopy(&s.namespaces, &s.Namespaces, n.Name, n)
}

// The kinds of objects, as the keys of the catalog have them: see the package's comment.
const (
	objectKeys      = "object/"
	tableObjects    = objectKeys + "table/"
	sequenceObjects = objectKeys + "sequence/"
	schemaObjects   = objectKeys + "schema/"
	defaultObjects  = objectKeys + "privileges/"
)

func (r *Root) namespaceKey(name string) string { return r.prefix + schemaObjects + name }

// tableKey returns the key of a table by its qualified name.
func (r *Root) tableKey(qualified string) string {
	if strings.Contains(qualified, "\x00") {
		return r.prefix + tableObjects + qualified
	}
	return r.tablesPrefix() + qualified
}

// sequenceDefinitionKey returns the key of a sequence's definition by its qualified name. SequenceKey is that of its state.
func (r *Root) sequenceDefinitionKey(qualified string) string {
	namespace, name := SplitName(qualified)
	return r.prefix + sequenceObjects + namespace + "\x00" + name
}

// isTableKey reports whether a catalog key is that of a table. rest is the key without the prefix of its root.
func isTableKey(rest string) bool {
	return strings.HasPrefix(rest, "table/") || strings.HasPrefix(rest, tableObjects)
}

// TemporaryNamespaces returns the namespaces for temporary tables.
func (r *Root) TemporaryNamespaces(ctx context.Context, tx *txn.Tx) ([]*Namespace, error) {
	start := r.namespaceKey(temporaryPrefix)
	rows, err := tx.Scan(ctx, start, start+"\xff", 0)
	if err != nil {
		return nil, err
	}
	list := make([]*Namespace, len(rows))
	for i := range rows {
		if list[i], err = parseNamespace(&rows[i]); err != nil {
			return nil, err
		}
	}
	return list, nil
}

// parseNamespace decodes an SQL schema from the JSON in its catalog row.
func parseNamespace(r *txn.Row) (*Namespace, error) {
	n := new(Namespace)
	if err := json.Unmarshal(r.Value, n); err != nil {
		return nil, fmt.Errorf("catalog: schema at %q: %w", r.Key, err)
	}
	return n, nil
}

// addObject adds the object of a catalog row to s in place.
func (s *Schema) addObject(r *txn.Row) error {
	switch rest := r.Key[len(s.root.prefix):]; {
	case isTableKey(rest):
		t, err := parseTable(r)
		if err != nil {
			return err
		}
		return s.addTable(t)
	case strings.HasPrefix(rest, sequenceObjects):
		return addParsed(r, parseSequence, s.addSequence)
	case strings.HasPrefix(rest, functionObjects):
		return addParsed(r, parseFunction, s.addFunction)
	case strings.HasPrefix(rest, extensionObjects):
		return addParsed(r, parseExtension, s.addExtension)
	case strings.HasPrefix(rest, typeObjects):
		return addParsed(r, parseType, s.addType)
	case strings.HasPrefix(rest, schemaObjects):
		return addParsed(r, parseNamespace, s.addNamespace)
	case strings.HasPrefix(rest, defaultObjects):
		var d DefaultAccess
		if err := json.Unmarshal(r.Value, &d); err != nil {
			return fmt.Errorf("catalog: default privileges at %q: %w", r.Key, err)
		}
		s.Defaults = append(s.Defaults, d)
	}
	return nil
}

func addParsed[T any](r *txn.Row, parse func(*txn.Row) (T, error), add func(T)) error {
	object, err := parse(r)
	if err == nil {
		add(object)
	}
	return err
}

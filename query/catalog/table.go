package catalog

import (
	"cmp"
	"slices"

	"github.com/phantomdb/phantomdb/query/value"
)

// A Table is the definition of a table. It is immutable.
type Table struct {
	ID   uint32
	Name string
	// Namespace is the namespace of the table, empty for PublicNamespace.
	Namespace string `json:",omitempty"`
	Columns   []Column
	// Key are the columns of the primary key, in order, by their position in Columns.
	Key []int
	// Primary is the name of the primary key, if it was given one.
	Primary string
	// Indexes are the secondary indexes. LastIndex is the highest ID that any of them has ever had.
	Indexes   []Index
	LastIndex uint16
	// Checks and ForeignKeys are the constraints without an index of their own. They share their IDs with the indexes.
	Checks      []Check      `json:",omitempty"`
	ForeignKeys []ForeignKey `json:",omitempty"`
	// Group has the table's rows, sharded by the columns Shard.
	Group Group
	Shard []int
	// AutoSharded says that SetAutoSharding has chosen both, and does so again for another primary key. If the table is hashed, its
	// indexes that do not begin with the shard key are ordered.
	AutoSharded bool `json:",omitempty"`
	// Moving is the target to which the rows are being copied, or nil. The table is read-only while it is set.
	Moving *Move `json:",omitempty"`
	// Index is set for a table of index entries: see EntriesOf. It is the ID of the index, and Owned are the columns of the
	// indexed table's primary key.
	Index uint16 `json:",omitempty"`
	Owned []int  `json:",omitempty"`
	// Sequences are owned by columns, and are dropped with them.
	Sequences []OwnedSequence `json:",omitempty"`
	// OnCommit is the ON COMMIT clause of a temporary table. Empty means PRESERVE ROWS.
	OnCommit OnCommit `json:",omitempty"`
	// Comment is the comment on the table (COMMENT ON). Comments are those on its indexes and constraints, by name.
	Comment  string            `json:",omitempty"`
	Comments map[string]string `json:",omitempty"`
	// Number identifies the table within its database, and does not change with the ID. 0 in the first database means that it is
	// the ID.
	Number uint32  `json:",omitempty"`
	Access *Access `json:",omitempty"`
	// ManualStatistics is true if only ANALYZE collects its statistics: the option autovacuum_enabled is off.
	ManualStatistics bool `json:",omitempty" wire:"optional"`
	// ForeignKeysOff says that changes of its rows enforce no foreign keys, after DISABLE TRIGGER ALL in format 5 or 6.
	ForeignKeysOff bool `json:",omitempty" wire:"optional"`
	// WholeTypes says that its checks, indexes and generated columns follow all rules for bpchar and collations. Without it they
	// keep those of format 3, by which their stored results were computed.
	WholeTypes bool `json:",omitempty" wire:"optional"`
	// SecondVersionKey says which key HoldTableVersion holds: see Schema.AlterInSteps.
	SecondVersionKey bool `json:",omitempty" wire:"optional"`
	// Triggers are in no order. See TriggersFor.
	Triggers []Trigger `json:",omitempty"`
	// View is the query whose rows the table has, nil if it is no view.
	View *View `json:",omitempty"`
	rareParts
	// Dependencies is nil if the table uses only built-in types and functions. It is set when the table is stored.
	Dependencies *Dependencies `json:",omitempty"`

	// missingValues are the parsed Column.Former of all columns, nil if all are null.
	missingValues []value.Value
	layout        uint64
	// spans are those of the buckets, if they are known.
	spans [][2]string
	// versionKey is the second key of versionKeyOf, if it is known.
	versionKey string
	// lockKey is the result of LockKey.
	lockKey string
	// derived has the results of Derive. nil: it keeps none.
	derived *derivedValues
	// storedColumns is the number of columns in stored rows, if the others come from Computed. 0: all.
	storedColumns int
}

// rareParts are fields of Table, also in JSON. They are embedded because gob describes the types of all exported fields in each fragment,
// although a table encodes itself.
type rareParts struct {
	// Inheritance is nil if the table has never had a parent or a child, and is not partitioned.
	Inheritance *Inheritance `json:",omitempty"`
	// Security is nil if the table has never had row-level security or a policy.
	Security *RowSecurity `json:",omitempty"`
	// Clauses may be nil.
	Clauses *Clauses `json:",omitempty"`
	// DisabledKeys are those that DISABLE TRIGGER ALL has turned off. The list is immutable, and needs meta.FormatKeySides.
	DisabledKeys []KeySide `json:",omitempty" wire:"optional"`
}

// IndexCommentPrefix begins the key in Table.Comments of an index that has the name of a constraint. Without that key the two share a comment.
const IndexCommentPrefix = "index\x00"

// An OnCommit is the ON COMMIT clause of a temporary table.
type OnCommit string

// The clauses, except for PRESERVE ROWS.
const (
	OnCommitDelete OnCommit = "delete"
	OnCommitDrop   OnCommit = "drop"
)

// A Column is the definition of a column.
type Column struct {
	Name    string
	Type    value.Type
	NotNull bool
	// Default is the DEFAULT expression as SQL. Empty: null.
	Default string
	// Hidden columns are not part of *. These are the generated key of a table without a primary key, and dropped columns, which
	// have no name and are null.
	Hidden bool
	// Inherited says that only parents declare the column, so it is dropped with theirs.
	Inherited bool `json:",omitempty" wire:"optional"`
	// WasKey says that a dropped column is the generated key that a primary key has replaced. It only affects ColumnNumber,
	// so nodes that do not know it can run plans with it.
	WasKey  bool   `json:",omitempty" wire:"optional"`
	Comment string `json:",omitempty"`
	// Identity says that the column is GENERATED AS IDENTITY, which Default implements.
	Identity Identity `json:",omitempty"`
	// Generated is the expression of a column that is GENERATED ALWAYS AS (...) STORED, as SQL.
	Generated string `json:",omitempty"`
	// Domain is the QualifiedName of the column's domain, whose base type Type is. It is empty if there is none.
	Domain string `json:",omitempty"`
	// ASCIICase says that only ASCII letters have a case, as with COLLATE "C".
	ASCIICase bool `json:",omitempty" wire:"optional"`
	// Former is the column's missing value, like PostgreSQL's attmissingval: the text of its value in rows that were
	// stored before the column was added. nil means null.
	Former *string
}

// An Identity says whether an INSERT can set an identity column.
type Identity string

// The kinds of identity columns, as pg_attribute has them.
const (
	Always    Identity = "a" // only with OVERRIDING SYSTEM VALUE
	ByDefault Identity = "d"
)

// An OwnedSequence is a sequence that belongs to a column.
type OwnedSequence struct {
	Column   int
	Sequence uint32
}

// OwnedBy returns the IDs of the sequences that belong to a column.
func (t *Table) OwnedBy(column int) (list []uint32) {
	for _, o := range t.Sequences {
		if o.Column == column {
			list = append(list, o.Sequence)
		}
	}
	return list
}

// Own makes a column own a sequence. The table must be a copy.
func (t *Table) Own(column int, sequence uint32) {
	t.Sequences = append(slices.Clone(t.Sequences), OwnedSequence{column, sequence})
}

// Disown ends the ownership of a sequence. The table must be a copy.
func (t *Table) Disown(sequence uint32) {
	t.Sequences = slices.DeleteFunc(slices.Clone(t.Sequences), func(o OwnedSequence) bool { return o.Sequence == sequence })
}

// Dropped reports whether the column was dropped. Older rows still have its values.
func (c *Column) Dropped() bool { return c.Name == "" }

// An Index is the definition of a secondary index.
type Index struct {
	ID uint16
	link
	Name string
	// Columns are the columns of the key. Negative numbers refer to Expressions: -1 is the first.
	Columns []int
	Unique  bool
	// NullsNotDistinct says that a unique index takes nulls for equal.
	NullsNotDistinct bool `json:",omitempty" wire:"optional"`
	// Constraint says that the index implements a constraint, and can only be dropped with it.
	Constraint bool
	// Filling says that the index is still being built: writes maintain it, but queries do not use it.
	Filling bool
	// Build is the ID of the Build that fills it, 0 if format 1 has begun it.
	Build uint64 `json:",omitempty"`
	// Expressions are computed parts of the key. Condition is the predicate of a partial index, as SQL. Reads are the columns that
	// both refer to. See Table.Computed.
	Expressions []Expression `json:",omitempty"`
	Condition   string       `json:",omitempty"`
	Reads       []int        `json:",omitempty"`
	Form        *IndexForm   `json:",omitempty"`
	// HasTokens says that an inverted index has entries. Earlier versions created such indexes without: writes do not maintain
	// these, and queries do not use them.
	HasTokens bool `json:",omitempty"`

	entryColumn int // the column of Computed that is true if a row has an entry. 0: all rows have one
}

// A Method is how the rows of a table are sharded.
type Method byte

// The methods.
const (
	// Hash distributes rows over buckets by a hash of columns.
	Hash Method = 1 + iota
	// Range keeps rows in the order of the primary key. Shards can be split at any row.
	Range
	// Reference keeps a table in one shard with a replica on each node, for tables that
	// are joined with all others.
	Reference
)

func (m Method) String() string {
	if m < Hash || m > Reference {
		return "no method"
	}
	return [...]string{"hash", "range", "reference"}[m-Hash]
}

// A Group is a set of tables that are sharded alike, so that rows with the same shard key are co-located.
type Group struct {
	ID      uint32
	Method  Method
	Buckets int
	// Kinds are the kinds of the sharding columns. Only Hash has any.
	Kinds []value.Kind
	// FirstBucket is the number that keys have for bucket 0. It is OrderedBucket for the entries of an ordered index of a hashed table,
	// and otherwise 0.
	FirstBucket int `json:",omitempty"`
}

// Copy returns a table whose columns and indexes can be changed.
func (t *Table) Copy() *Table {
	c := *t
	c.Columns, c.Indexes, c.spans, c.versionKey, c.derived = slices.Clone(t.Columns), slices.Clone(t.Indexes), nil, "", nil
	c.Checks, c.ForeignKeys, c.Triggers = slices.Clone(t.Checks), slices.Clone(t.ForeignKeys), slices.Clone(t.Triggers)
	return &c
}

// AddIndex adds an index and returns it with its ID. The table must be a copy.
func (t *Table) AddIndex(x Index) Index {
	t.LastIndex++
	x.ID = t.LastIndex
	t.Indexes = append(t.Indexes, x)
	return x
}

// MarkFilled marks an index as complete, so that queries use it. The table must be a copy.
func (t *Table) MarkFilled(index uint16) {
	for i := range t.Indexes {
		if t.Indexes[i].ID == index {
			t.Indexes[i].Filling, t.Indexes[i].Build = false, 0
		}
	}
}

// Column returns the position in Columns of the named column, -1 if there is none.
func (t *Table) Column(name string) int {
	return slices.IndexFunc(t.Columns, func(c Column) bool { return c.Name == name })
}

// ColumnNumber returns PostgreSQL's attnum for a position in Columns. The numbers count from 1 and have no gaps, as pg_dump
// requires. Dropped columns keep theirs. The generated key, also a former one, has none: the result is then 0.
func (t *Table) ColumnNumber(column int) (number int) {
	if t.Columns[column].isGeneratedKey() {
		return 0
	}
	for i := range t.Columns[:column+1] {
		if !t.Columns[i].isGeneratedKey() {
			number++
		}
	}
	return number
}

// ColumnByNumber is the inverse of ColumnNumber. It returns -1 if no column has the number.
func (t *Table) ColumnByNumber(number int) int {
	for i := range t.Columns {
		if !t.Columns[i].isGeneratedKey() {
			if number--; number == 0 {
				return i
			}
		}
	}
	return -1
}

func (c *Column) isGeneratedKey() bool { return c.WasKey || c.Hidden && !c.Dropped() }

// CompletesRows reports whether new rows have generated columns to compute, or domains to check.
func (t *Table) CompletesRows() bool {
	return slices.ContainsFunc(t.Columns, func(c Column) bool { return c.Generated != "" || c.Domain != "" })
}

// HasPrimaryKey reports whether a table was declared with a primary key.
func (t *Table) HasPrimaryKey() bool { return len(t.Key) > 0 && !t.Columns[t.Key[0]].Hidden }

// KeyName returns the name of the primary key.
func (t *Table) KeyName() string { return cmp.Or(t.Primary, t.Name+"_pkey") }

package main

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// A record has the values of a row by column name, without those that are NULL.
type record = map[string]string

// A store is a key-value server with the operations of YCSB. Each is atomic, except load and drop. A store is safe for concurrent use.
type store interface {
	describe(ctx context.Context) (serverInfo, error)
	// read returns nil if the key is missing.
	read(ctx context.Context, table, key string) (record, error)
	// scan returns up to limit records from a key on, in the byte order of their keys. limit is positive.
	scan(ctx context.Context, table, from string, limit int) ([]record, error)
	count(ctx context.Context, table string) (int64, error)
	// insert reports false, and changes nothing, if the key exists.
	insert(ctx context.Context, table, key string, r record) (bool, error)
	// update sets some columns of a record, if it exists.
	update(ctx context.Context, table, key string, changes record) error
	remove(ctx context.Context, table, key string) error
	// load writes up to loadBatchRows records by their keys.
	load(ctx context.Context, table string, records map[string]record) error
	// drop removes all records.
	drop(ctx context.Context, table string) error
	close()
}

const (
	// keyPrefix separates the keys of the adapter from others on the server.
	keyPrefix = "phantom/"
	// catalogTable has a record for each table, so that a later run finds the tables. No identifier has this form.
	catalogTable = "-catalog"
	// loadBatchRows is below the 128 operations that a transaction of etcd may have.
	loadBatchRows = 100
)

// A schema describes a table. It does not change.
type schema struct {
	name    string
	columns []string
	comment string
	key     string // the column of the primary key
	textKey bool   // keys have the order of their bytes, so that ranges can be scanned
	loading bool   // a COPY has begun and not ended: SELECT finds no rows, but count(*) counts them
}

// A keyValueDB runs statements on a store. Its sessions have no state.
type keyValueDB struct {
	store
	schemas sync.Map // *schema by name: a cache of catalogTable
}

func (db *keyValueDB) openSession(context.Context, string) (session, error) {
	return keyValueSession{db}, nil
}

type keyValueSession struct{ *keyValueDB }

// isolation is the strongest level, whichever the client has asked for: a transaction is one atomic operation.
func (keyValueSession) isolation() string { return "serializable" }

// status is always 'I', PostgreSQL's transaction status for idle.
func (keyValueSession) status() byte { return 'I' }
func (keyValueSession) close()       {}

// exec parses a statement and runs it on the store: CREATE TABLE, DROP TABLE, COMMENT, SELECT, INSERT, UPDATE or DELETE.
func (db *keyValueDB) exec(ctx context.Context, s statement) (result, error) {
	if table, ok := s.describedTable(); ok {
		t, err := db.lookUp(ctx, strings.ToLower(table))
		if err != nil {
			return result{}, err
		}
		return singleValue("obj_description", t.comment), nil
	}
	op, err := parseOperation(s)
	if err != nil {
		return result{}, err
	}
	switch op.verb {
	case "create":
		return result{}, db.createTable(ctx, op)
	case "drop":
		return result{}, db.dropTable(ctx, op)
	}
	t, err := db.lookUp(ctx, op.table)
	if err == nil {
		err = t.check(op)
	}
	if err != nil {
		return result{}, err
	}
	switch op.verb {
	case "comment":
		defer db.schemas.Delete(t.name)
		return result{}, db.update(ctx, catalogTable, t.name, record{"comment": string(op.values[0])})
	case "select":
		return db.selectRows(ctx, t, op)
	case "insert":
		return result{}, db.insertRow(ctx, t, op)
	case "update":
		changes, _ := newRecord(op.columns, op.values)
		return result{}, db.update(ctx, t.name, op.key, changes)
	}
	return result{}, db.remove(ctx, t.name, op.key)
}

// check returns an error unless an operation uses the columns of the table, and finds its rows by the primary key.
// It also rejects a range of keys that are not text, and an UPDATE that changes the key or sets a NULL.
func (t *schema) check(op *operation) error {
	for _, column := range op.columns {
		if !slices.Contains(t.columns, column) {
			return errorf(undefinedColumn, "table %s has no column %s", t.name, column)
		}
	}
	switch {
	case op.keyColumn != "" && op.keyColumn != t.key:
		return errorf(featureNotSupported, "a key-value store finds rows of %s only by %s, not by %s", t.name, t.key, op.keyColumn)
	case op.isRange && !t.textKey:
		return errorf(featureNotSupported, "a key-value store scans only keys of type text")
	case op.verb == "update" && (slices.Contains(op.columns, t.key) || slices.ContainsFunc(op.values, func(v []byte) bool { return v == nil })):
		return errorf(featureNotSupported, "a key-value store neither changes a key nor sets a column to NULL")
	}
	return nil
}

// lookUp returns the schema of a table, from the cache or the catalog.
func (db *keyValueDB) lookUp(ctx context.Context, table string) (*schema, error) {
	if t, ok := db.schemas.Load(table); ok {
		return t.(*schema), nil
	}
	r, err := db.read(ctx, catalogTable, table)
	if err != nil {
		return nil, err
	}
	if r == nil {
		return nil, errorf(undefinedTable, "table %s does not exist", table)
	}
	t := &schema{name: table, columns: strings.Fields(r["columns"]), comment: r["comment"], key: r["key"], textKey: r["text"] == "true", loading: r["loading"] == "true"}
	db.schemas.Store(table, t)
	return t, nil
}

// createTable stores the table's columns and key in catalogTable. An existing table is an error, except with IF NOT EXISTS.
func (db *keyValueDB) createTable(ctx context.Context, op *operation) error {
	r := record{"columns": strings.Join(op.columns, " "), "key": op.keyColumn, "text": strconv.FormatBool(op.textKey)}
	created, err := db.insert(ctx, catalogTable, op.table, r)
	if err == nil && !created && !op.lenient {
		return errorf(duplicateTable, "table %s already exists", op.table)
	}
	return err
}

// dropTable deletes the table's records, its entry in catalogTable and its cached schema. A missing table is an error,
// except with IF EXISTS.
func (db *keyValueDB) dropTable(ctx context.Context, op *operation) error {
	if _, err := db.lookUp(ctx, op.table); err != nil && !op.lenient {
		return err
	}
	defer db.schemas.Delete(op.table)
	if err := db.drop(ctx, op.table); err != nil {
		return err
	}
	return db.remove(ctx, catalogTable, op.table)
}

// selectRows runs a SELECT: it returns the table's count(*), or the requested columns of the records that match.
func (db *keyValueDB) selectRows(ctx context.Context, t *schema, op *operation) (result, error) {
	if op.countAs != "" {
		n, err := db.count(ctx, t.name)
		return singleValue(op.countAs, strconv.FormatInt(n, 10)), err
	}
	records, err := db.findRecords(ctx, t, op)
	r := result{columns: op.columns}
	if len(r.columns) == 0 {
		r.columns = t.columns
	}
	for _, found := range records {
		values := make(row, len(r.columns))
		for i, column := range r.columns {
			if v, ok := found[column]; ok {
				values[i] = []byte(v)
			}
		}
		r.rows = append(r.rows, values)
	}
	return r, err
}

// findRecords returns the records that a SELECT reads, by a point read or a scan. A table that is being loaded has
// none.
func (db *keyValueDB) findRecords(ctx context.Context, t *schema, op *operation) ([]record, error) {
	switch {
	case t.loading || op.limit == 0:
		return nil, nil
	case op.limit > 0:
		return db.scan(ctx, t.name, op.key, op.limit)
	}
	r, err := db.read(ctx, t.name, op.key)
	if r == nil {
		return nil, err
	}
	return []record{r}, err
}

// insertRow inserts one row. An existing key is a unique violation, except with ON CONFLICT DO NOTHING.
func (db *keyValueDB) insertRow(ctx context.Context, t *schema, op *operation) error {
	columns := op.columns
	if len(columns) == 0 {
		columns = t.columns
	}
	key, r, err := t.keyedRecord(columns, op.values)
	if err != nil {
		return err
	}
	inserted, err := db.insert(ctx, t.name, key, r)
	if err == nil && !inserted && !op.lenient {
		return errorf(uniqueViolation, "table %s already has the key %s", t.name, key)
	}
	return err
}

// newRecord returns the record of a row, without its NULLs. It reports false unless there is a value for each column.
func newRecord(columns []string, values row) (record, bool) {
	if len(values) != len(columns) {
		return nil, false
	}
	r := make(record, len(columns))
	for i, v := range values {
		if v != nil {
			r[columns[i]] = string(v)
		}
	}
	return r, true
}

// keyedRecord returns a new row as a record, and its primary key.
func (t *schema) keyedRecord(columns []string, values row) (key string, r record, err error) {
	r, ok := newRecord(columns, values)
	if !ok {
		return "", nil, errorf(badCopyFormat, "table %s: %d values for %d columns", t.name, len(values), len(columns))
	}
	if key, ok = r[t.key]; !ok {
		return "", nil, errorf(notNullViolation, "table %s: the key %s is NULL", t.name, t.key)
	}
	return key, r, nil
}

// copyRows writes the rows in batches, which cannot be atomic. The catalog marks the table as loading until the last
// row is written, so that a later run finds it empty and loads it again. copyRows removes no records: it overwrites
// those with the same key, and reports no duplicates.
func (db *keyValueDB) copyRows(ctx context.Context, table string, next func() (row, error)) error {
	t, err := db.lookUp(ctx, table)
	if err != nil {
		return err
	}
	if err := db.setLoading(ctx, table, true); err != nil {
		return err
	}
	for {
		rows, err := readBatch(next, loadBatchRows)
		if err != nil {
			return err
		}
		if len(rows) == 0 {
			return db.setLoading(ctx, table, false)
		}
		records := make(map[string]record, len(rows))
		for _, values := range rows {
			key, r, err := t.keyedRecord(t.columns, values)
			if err != nil {
				return err
			}
			records[key] = r
		}
		if err := db.load(ctx, table, records); err != nil {
			return err
		}
	}
}

// setLoading sets or clears the table's loading flag in the catalog, and drops its cached schema.
func (db *keyValueDB) setLoading(ctx context.Context, table string, loading bool) error {
	defer db.schemas.Delete(table)
	return db.update(ctx, catalogTable, table, record{"loading": strconv.FormatBool(loading)})
}

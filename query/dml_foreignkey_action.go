package query

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/state/lockwait"
	"github.com/phantomdb/phantomdb/query/internal/state/syntax"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// Rows that refer to keys are found and changed by SQL statements in the same transaction, as in PostgreSQL: by an index
// of the referencing columns if there is one, and otherwise by a scan of the table.

// keysPerStatement are the allowed sizes of a statement's list of keys, so that few plans are needed. A shorter list is
// padded with nulls, which match nothing.
var keysPerStatement = []int{1, 8, 64, 256, 1024, 4096}

// A keyStatement is a statement about rows that refer to some keys.
type keyStatement struct {
	f        *foreignKeys
	table    *catalog.Table   // that it reads or changes
	c        *foreignKeyCheck // nil for the search of a conflictCheck
	types    []value.Type
	args     []value.Value
	rows     []string // the parameters of each key, as a row of VALUES
	excluded bool     // see excludeReferrers
}

// eachKeyStatement splits the keys into chunks, and calls run for each with a statement that has them as parameters. With next, the
// new keys are parameters too. During the call f.scans is true if the planner should scan the table: see statisticsForChecks.
func (f *foreignKeys) eachKeyStatement(ctx context.Context, c *foreignKeyCheck, keys []foreignKeyValue, next bool, run func(s *keyStatement, chunk []foreignKeyValue) error) error {
	keys = f.referringKeys(c, keys)
	if len(keys) == 0 {
		return nil
	}
	excluded, err := f.excludeReferrers(ctx, c)
	if err != nil {
		return err
	}
	f.scans = f.prefersScan(ctx, c)
	defer func() { f.scans = false }()
	for len(keys) > 0 {
		i := 0
		for i+1 < len(keysPerStatement) && len(keys) > keysPerStatement[i] {
			i++
		}
		chunk := keys[:min(len(keys), keysPerStatement[i])]
		keys = keys[len(chunk):]
		s := &keyStatement{f: f, table: c.From, c: c, excluded: excluded}
		for n := range keysPerStatement[i] {
			if n < len(chunk) {
				s.addKey(&chunk[n], next)
			} else {
				s.addKey(nil, next)
			}
		}
		if err := run(s, chunk); err != nil {
			return err
		}
	}
	return nil
}

// addParameter adds a parameter, and returns the reference to it.
func (s *keyStatement) addParameter(t value.Type, v value.Value) string {
	s.types, s.args = append(s.types, t.Bare()), append(s.args, v)
	return "$" + strconv.Itoa(len(s.args))
}

// addKey adds a row of parameters for a key, or for nil one that matches nothing.
func (s *keyStatement) addKey(v *foreignKeyValue, next bool) {
	var list []string
	add := func(t value.Type, x value.Value) { list = append(list, s.addParameter(t, x)) }
	for i, column := range s.c.Columns {
		t, x := s.c.From.Columns[column].Type, value.Value{}
		if v != nil {
			x, _ = convertExactly(v.values[i], t.Kind) // dropUnrepresentableKeys has removed keys that no row can refer to
		}
		add(t, x)
	}
	// The new key keeps the referenced types. The UPDATE casts it, and so fails only if a row gets a key that does not fit.
	for i := 0; next && i < len(s.c.Referenced); i++ {
		var x value.Value
		if v != nil {
			x = v.next[i]
		}
		add(s.c.referenced.Columns[s.c.Referenced[i]].Type, x)
	}
	s.rows = append(s.rows, "("+strings.Join(list, ", ")+")")
}

// dropUnrepresentableKeys removes the keys that the referencing columns cannot have, such as a bigint beyond their integers.
func (c *foreignKeyCheck) dropUnrepresentableKeys() {
	c.keys = slices.DeleteFunc(c.keys, func(v foreignKeyValue) bool {
		for i, column := range c.Columns {
			kind := c.From.Columns[column].Type.Kind
			if _, ok := convertExactly(v.values[i], kind); !ok && !comparesInZone(v.values[i].Kind(), kind) { // see referringKeys
				return true
			}
		}
		return false
	})
}

// keysAlias names the VALUES list of keys in a statement. Its leading space keeps it apart from table names.
const keysAlias = `" keys"`

// keyColumn returns column i of the VALUES list of keys, as SQL.
func keyColumn(i int) string { return keysAlias + ".k" + strconv.Itoa(i) }

// valuesSQL returns the keys as a VALUES list for a FROM clause.
func (s *keyStatement) valuesSQL() string {
	var names []string
	for i := range len(s.args) / len(s.rows) {
		names = append(names, "k"+strconv.Itoa(i))
	}
	return "(values " + strings.Join(s.rows, ", ") + ") " + keysAlias + "(" + strings.Join(names, ", ") + ")"
}

// matchSQL returns the SQL condition that a referencing row refers to one of the keys.
func (s *keyStatement) matchSQL() string {
	list := make([]string, len(s.c.Columns))
	for i, column := range s.c.Columns {
		referring, key := s.tableSQL()+"."+syntax.QuoteName(s.c.From.Columns[column].Name), keyColumn(i)
		if s.c.ignoresBlanks(i) {
			referring, key = "pg_catalog.rtrim("+referring+")", "pg_catalog.rtrim("+key+")"
		}
		list[i] = referring + " = " + key
		if s.c.From.Columns[column].Type.Kind == value.CIText && s.c.referenced.Columns[s.c.Referenced[i]].Type.Kind != value.CIText {
			list[i] += " and " + referring + "::text = " + key + "::text" // as the referenced key compares
		}
	}
	return strings.Join(list, " and ")
}

// tableSQL returns the quoted name of the referencing table.
func (s *keyStatement) tableSQL() string { return syntax.QuotedTable(s.c.From) }

// targetSQL is tableSQL for FROM. Partitions have the foreign key too, but inheriting tables do not.
func (s *keyStatement) targetSQL() string {
	if t := s.c.From; t.IsParent() && !t.IsPartitioned() {
		return "only " + s.tableSQL()
	}
	return s.tableSQL()
}

// run runs sql with the keys as its parameters, in the transaction of the check, as the owner of the referencing table.
func (s *keyStatement) run(ctx context.Context, sql string) (*Result, error) {
	f, session := s.f, s.f.session
	defer session.resumeStatement(session.suspendStatement())
	defer session.identity.SwitchContext(session.identity.SwitchRole(s.table.Access.OwnerID()))
	defer f.queueAt(f.queueAt(-1))
	defer session.block.takeBack(session.block.lend(f.tx, f.schema))
	session.calls.triggerDepth++ // in PostgreSQL a trigger runs it
	defer func() { session.calls.triggerDepth-- }()
	session.Streams = false
	inner := request{sql: sql, args: s.args, types: s.types, scan: &session.running.scan}
	around := within(byForeignKey, f.tx, f.began)
	around.foreign = f
	around.trusted = strings.HasPrefix(sql, "select") // like the checks that read without SQL
	if err := inner.scanText(); err != nil {
		return nil, err
	}
	inner.key = append(inner.planCacheKey(session), 0) // a client's plan for the same text may have the client's operators
	var r *Result
	err := f.search(s.excluded, func() (err error) {
		r, err = session.execute(ctx, inner, around, toMemory{})
		return err
	})
	return r, err
}

// refuseReferenced returns an error if a row refers to one of the keys.
func (f *foreignKeys) refuseReferenced(ctx context.Context, c *foreignKeyCheck) error {
	c.dropUnrepresentableKeys()
	if f.prefersScan(ctx, c) && !c.dependsOnZone() {
		return f.refuseReferencedByScan(ctx, c)
	}
	return f.eachKeyStatement(ctx, c, c.keys, false, func(s *keyStatement, chunk []foreignKeyValue) error {
		r, err := s.findReferenced(ctx)
		if err != nil || len(r.Rows) == 0 {
			return err
		}
		isReferenced := func(v foreignKeyValue) bool {
			return slices.ContainsFunc(r.Rows, func(row []value.Value) bool { return s.isKey(row, v) })
		}
		return c.errViolation(&chunk[max(slices.IndexFunc(chunk, isReferenced), 0)])
	})
}

// findReferenced returns the keys to which a row refers. As in PostgreSQL, it first waits for a transaction that is deleting that row.
func (s *keyStatement) findReferenced(ctx context.Context) (*Result, error) {
	tx := s.f.tx
	for {
		r, err := s.run(ctx, "select * from "+s.valuesSQL()+" where exists (select from "+s.targetSQL()+" where "+s.matchSQL()+")")
		if err != nil || len(r.Rows) == 0 {
			return r, err
		}
		_, err = s.run(ctx, "select from "+s.targetSQL()+", "+s.valuesSQL()+" where "+s.matchSQL()+" limit 1 for key share of "+syntax.QuoteName(s.c.From.Name))
		if !errors.Is(err, txn.ErrStatementStale) {
			return r, err
		}
		if err := tx.NextSnapshot(ctx); err != nil {
			return nil, err
		}
	}
}

// errViolation returns the error for a key that a row refers to, and that the referenced table does not have.
func (c *foreignKeyCheck) errViolation(v *foreignKeyValue) error {
	if c.event == keyReferenced {
		return c.errMissing(v)
	}
	removed := slices.IndexFunc(c.keys, func(key foreignKeyValue) bool { return key.row == v.row }) // v may be from referringKeys
	return c.errReferenced(&c.keys[removed])
}

// isKey reports whether values of the referencing columns are equal to a key.
func (s *keyStatement) isKey(row []value.Value, v foreignKeyValue) bool {
	for i, x := range row {
		if y, ok := convertExactly(v.values[i], x.Kind()); !ok || value.Compare(x, y) != 0 {
			return false
		}
	}
	return true
}

// runAction applies CASCADE, SET NULL or SET DEFAULT to the rows that refer to deleted or updated keys. After SET
// DEFAULT it returns an error if a row still refers to a removed key.
func (f *foreignKeys) runAction(ctx context.Context, c *foreignKeyCheck, action catalog.Action) error {
	c.dropUnrepresentableKeys()
	if action == catalog.Cascade && c.event == keyUpdated {
		return f.cascadeUpdate(ctx, c)
	}
	err := f.eachKeyStatement(ctx, c, c.keys, false, func(s *keyStatement, _ []foreignKeyValue) error {
		if action == catalog.Cascade {
			_, err := s.run(ctx, "delete from "+s.targetSQL()+" using "+s.valuesSQL()+" where "+s.matchSQL())
			return err
		}
		columns, newValue := c.Columns, map[catalog.Action]string{catalog.SetNull: "null", catalog.SetDefault: "default"}[action]
		if c.event == keyDeleted && len(c.DeleteSets) > 0 {
			columns = c.DeleteSets
		}
		sets := make([]string, len(columns))
		for i, column := range columns {
			sets[i] = syntax.QuoteName(c.From.Columns[column].Name) + " = " + newValue
		}
		_, err := s.run(ctx, "update "+s.targetSQL()+" set "+strings.Join(sets, ", ")+" from "+s.valuesSQL()+" where "+s.matchSQL())
		return err
	})
	if err != nil || action != catalog.SetDefault {
		return err
	}
	if err := f.keepMissingKeys(ctx, c); err != nil { // the default may be the removed key
		return err
	}
	return f.refuseReferenced(ctx, c)
}

// cascadeUpdate gives the new keys to the rows that refer to the old ones. If a new key is the old one of another row, the
// rows that refer to that one must be changed before, or by the same statement.
func (f *foreignKeys) cascadeUpdate(ctx context.Context, c *foreignKeyCheck) error {
	batches, err := c.cascadeBatches()
	if err != nil {
		return err
	}
	sets := make([]string, len(c.Columns))
	for i, column := range c.Columns {
		sets[i] = syntax.QuoteName(c.From.Columns[column].Name) + " = " + keyColumn(len(c.Columns)+i)
	}
	for _, keys := range batches {
		err := f.eachKeyStatement(ctx, c, keys, true, func(s *keyStatement, _ []foreignKeyValue) error {
			_, err := s.run(ctx, "update "+s.targetSQL()+" set "+strings.Join(sets, ", ")+" from "+s.valuesSQL()+" where "+s.matchSQL())
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// cascadeBatches orders the keys so that each follows the one whose old value is its new value. Keys that take each other's
// values in a cycle have no such order, and must change in one statement. So a new batch, and with it a new statement, begins
// before a cycle that would span two statements. A cycle that is too long for one is an error.
func (c *foreignKeyCheck) cascadeBatches() (batches [][]foreignKeyValue, err error) {
	limit := slices.Max(keysPerStatement)
	place := make(map[string]int, len(c.keys))
	for i, v := range c.keys {
		place[v.row] = i
	}
	done := make([]bool, len(c.keys))
	var batch []foreignKeyValue
	for i := range c.keys {
		var chain []int
		next, found := i, true
		for found && !done[next] {
			done[next] = true
			chain = append(chain, next)
			next, found = place[storageKeyOf(c.referenced, c.Index, c.Referenced, c.keys[next].next)]
		}
		if isCycle := found && next == i; isCycle && len(chain) > limit {
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "ON UPDATE CASCADE of %d keys that take each other's values in a cycle: at most %d are supported",
				len(chain), limit).With("", "Change one of the keys to an unused value first.")
		} else if isCycle && len(batch)%limit+len(chain) > limit {
			batches, batch = append(batches, batch), nil
		}
		for _, i := range slices.Backward(chain) {
			batch = append(batch, c.keys[i])
		}
	}
	return append(batches, batch), nil
}

// statisticsForChecks returns made-up statistics for the statements of foreign keys. They describe tables as large and columns as
// selective, so that the planner uses an index if there is one: a scan of the table would conflict with all its writers. If f.scans is
// set, they are empty. What describes the cluster is taken from actual.
func (f *foreignKeys) statisticsForChecks(actual *catalog.AllStatistics) *catalog.AllStatistics {
	singleNode := actual != nil && actual.Alone
	scans := f.scans
	name, divided := fmt.Sprint("foreign key statistics ", singleNode, scans), map[uint32][]uint32(nil)
	if actual != nil && actual.Divided != nil {
		name, divided = fmt.Sprint(name, actual.Divided), actual.Divided
	}
	return f.schema.Derive(name, func() any {
		c := &catalog.AllStatistics{Tables: map[uint32]*catalog.Statistics{}, Alone: singleNode, Divided: divided}
		if scans {
			return c
		}
		byWidth := map[int]*catalog.Statistics{}
		for t := range f.schema.AllTables() {
			n := len(t.Columns)
			if byWidth[n] == nil {
				byWidth[n] = &catalog.Statistics{Rows: 1 << 30, Columns: slices.Repeat([]catalog.Distribution{{Distinct: 1 << 30}}, n)}
			}
			c.Tables[t.ID] = byWidth[n]
		}
		return c
	}).(*catalog.AllStatistics) //nolint:forcetypeassert // see the function
}

const (
	// manyKeys is the number of keys from which one scan of the referencing table can be faster than a lookup of each.
	manyKeys = 4_000
	// rowsPerLookup is how many rows a scan reads in about the time of a lookup, which searches all buckets.
	rowsPerLookup = 100
)

// prefersScan reports whether one scan of the referencing table is likely cheaper than a lookup of each key.
func (f *foreignKeys) prefersScan(ctx context.Context, c *foreignKeyCheck) bool {
	if c.From.IsPartitioned() {
		return false
	}
	if !slices.ContainsFunc(c.From.Indexes, func(x catalog.Index) bool {
		return !x.Filling && !x.Computes() && slices.Contains(c.Columns, x.Columns[0])
	}) &&
		!slices.Contains(c.Columns, c.From.Key[0]) {
		return len(c.keys) > keysPerStatement[len(keysPerStatement)-1] // each statement would scan the table
	}
	if len(c.keys) < manyKeys {
		return false
	}
	return f.session.db.AnalyzedRows(ctx, c.From) < int64(len(c.keys))*rowsPerLookup
}

// refuseReferencedByScan scans the referencing table, and returns a foreign key violation if a row refers to one of
// c's keys.
func (f *foreignKeys) refuseReferencedByScan(ctx context.Context, c *foreignKeyCheck) error {
	keys := make(map[string]*foreignKeyValue, len(c.keys))
	for i := range c.keys {
		keys[c.keys[i].row] = &c.keys[i]
	}
	excluded, err := f.excludeReferrers(ctx, c)
	if err != nil {
		return err
	}
	return f.search(excluded, func() error {
		for rows, err := range rowwriter.ScanTable(ctx, f.tx, c.From) {
			if err != nil {
				return err
			}
			for _, r := range rows {
				values, err := rowwriter.DecodeRow(ctx, f.tx, c.From, r.Key, string(r.Value), c.Columns...)
				if err != nil {
					return err
				}
				key := pickColumns(values, c.Columns)
				if slices.ContainsFunc(key, value.Value.IsNull) {
					continue
				}
				if v := keys[c.referencedKey(key)]; v != nil {
					if stays, err := f.awaitReferrer(ctx, r.Key); stays || err != nil {
						return cmp.Or(err, c.errViolation(v))
					}
				}
			}
		}
		return nil
	})
}

// awaitReferrer waits for a transaction that is deleting the referring row at a key, and reports whether the row is still there.
func (f *foreignKeys) awaitReferrer(ctx context.Context, key string) (stays bool, err error) {
	err = lockwait.Await(ctx, func(ctx context.Context) error {
		exists, err := f.tx.LockExisting(ctx, []string{key})
		stays = err == nil && exists[0]
		return err
	})
	return stays, err
}

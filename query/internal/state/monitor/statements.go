package monitor

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/value"
)

const (
	// maxStatementStatistics is the maximum number of entries in pg_stat_statements, like pg_stat_statements.max of PostgreSQL.
	maxStatementStatistics = 5000
	// maxStatementText bounds the query string of each in bytes, and maxStatementTexts those of all. An ORM names each column of a join.
	maxStatementText, maxStatementTexts = 64 << 10, 20 << 20
)

// Statements counts the statements of a node for pg_stat_statements. Those that differ only in their constants are one.
type Statements struct {
	mu       sync.RWMutex
	byKey    map[string]*StatementCount // by user, database and parse.Scanner.Text
	keyBytes int                        // of byKey
	reset    time.Time
	// omitted has the calls of the statements that have no entry, or no longer, by user and database. Without them, a reader would
	// take the listed statements for all.
	omitted map[statementID]callSums
	// evicted counts how often the least used statements were removed.
	evicted int
	// unlisted has the time of the statements that have no entry, or no longer.
	unlisted StatementCount
	batches  [61]StatementCount // see Batch
}

// A statementID identifies a statement on all nodes.
type statementID struct {
	Login    uint32
	Database string
	ID       int64
}

// A statementReport is what a node knows of a statement.
type statementReport struct {
	statementID
	Shown string // empty for the omitted calls
	callSums
}

// A StatementCount counts the calls of a statement.
type StatementCount struct {
	mu sync.Mutex // guards callSums and the fields after it
	statementReport
	runs      int64 // the calls in account, which include those that have failed
	account   sampledAccount
	isRemoved bool
}

// callSums describe some calls.
type callSums struct {
	Calls, Rows     int64
	Total, Min, Max time.Duration
	Squares         float64 // the sum of the squared differences from the mean, in ms²
	Cost            cluster.Cost
}

// mean returns the mean time of a call, in ms.
func (s *callSums) mean() float64 { return milliseconds(s.Total) / float64(s.Calls) }

// merge adds other calls. The variance follows Chan, Golub and LeVeque (1979).
func (s *callSums) merge(o *callSums) {
	if s.Calls == 0 {
		*s = *o
		return
	}
	apart := o.mean() - s.mean()
	s.Squares += o.Squares + apart*apart*float64(s.Calls)*float64(o.Calls)/float64(s.Calls+o.Calls)
	s.Calls, s.Rows, s.Total, s.Cost = s.Calls+o.Calls, s.Rows+o.Rows, s.Total+o.Total, s.Cost.Plus(o.Cost)
	s.Min, s.Max = min(s.Min, o.Min), max(s.Max, o.Max)
}

// A Call is one run of a statement.
type Call struct {
	Login    uint32 // the OID of the role, 0 for a user without one
	Database string
	SQL      string
	Scan     *parse.Scanner // may have scanned SQL already
	Took     time.Duration
	Rows     int
	Cost     cluster.Cost
	// Timing is for the account. It is nil for a statement inside another.
	Timing *Timing
	// HasFailed keeps the call out of pg_stat_statements, but not out of the account.
	HasFailed bool
	// HasRun says that it was valid, and has failed later. Only then does a statement that has never succeeded get an entry: a typing error
	// may have a password in any place.
	HasRun bool
}

// Find returns the entry of a statement that is scanned, nil if it has none. key is a buffer for the key, which is returned.
func (c *Statements) Find(login uint32, database string, scan *parse.Scanner, key []byte) (*StatementCount, []byte) {
	key = strconv.AppendUint(key[:0], uint64(login), 36)
	key = append(append(append(key, 0), database...), 0)
	if text := scan.Text(); len(text) <= maxStatementText {
		key = append(key, text...)
	}
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.byKey[string(key)], key
}

// Count adds a call to its statement, and returns the entry of that. entry is an earlier result of Find, or nil. There is no entry if the
// query string is empty, cannot be scanned or exceeds maxStatementText. The call then counts as omitted, unless it is empty.
func (c *Statements) Count(call *Call, entry *StatementCount, key []byte) (*StatementCount, []byte) {
	if entry != nil && entry.count(call) {
		return entry, key
	}
	// Other statements may have run for this one, or it has ended before its scan.
	isScanned := call.Scan.Scanned(call.SQL) || ((!call.HasFailed || call.HasRun) && call.Scan.Scan(call.SQL) == nil)
	if text := call.Scan.Text(); isScanned && len(text) > 0 && len(text) <= maxStatementText {
		entry, key = c.Find(call.Login, call.Database, call.Scan, key)
		if entry == nil && (!call.HasFailed || call.HasRun) {
			entry = c.countersFor(call, string(key))
		}
		if entry != nil && entry.count(call) {
			return entry, key
		}
	}
	if isEmpty := isScanned && len(call.Scan.Text()) == 0; !isEmpty && !call.HasFailed {
		c.mu.Lock()
		c.omit(call.Login, call.Database, new(call.sums()))
		c.mu.Unlock()
	}
	c.AddTime(nil, call.Timing)
	return nil, key
}

func (call *Call) sums() callSums {
	return callSums{Calls: 1, Rows: int64(call.Rows), Total: call.Took, Min: call.Took, Max: call.Took, Cost: call.Cost}
}

// omit counts calls without their statement. The caller holds mu.
func (c *Statements) omit(login uint32, database string, calls *callSums) {
	if c.omitted == nil {
		c.omitted = map[statementID]callSums{}
	}
	id := statementID{Login: login, Database: database}
	sums := c.omitted[id]
	sums.merge(calls)
	c.omitted[id] = sums
}

// count adds a call, unless the entry has been removed.
func (o *StatementCount) count(call *Call) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.isRemoved {
		return false
	}
	if call.Timing != nil {
		o.account.add(call.Timing)
		o.runs++
	}
	if !call.HasFailed {
		o.merge(new(call.sums()))
	}
	return true
}

// countersFor returns the counters for a key. It creates them if they are new, and evicts others if there are too many.
func (c *Statements) countersFor(call *Call, key string) *StatementCount {
	entry := &StatementCount{statementReport: statementReport{
		statementID: statementID{call.Login, call.Database, int64(xxhash.Sum64(call.Scan.Text()))}, Shown: normalizedSQL(call.SQL, call.Scan),
	}}
	if t := call.Timing; t != nil && t.Parts != nil { // this call was its first sample
		entry.account.due.Store(t.End - int64(t.Took-sampleInterval))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if known := c.byKey[key]; known != nil {
		return known
	}
	if c.byKey == nil {
		c.byKey = map[string]*StatementCount{}
	}
	for len(c.byKey) >= maxStatementStatistics || c.keyBytes > maxStatementTexts {
		c.evict()
	}
	c.byKey[key] = entry
	c.keyBytes += len(key)
	return entry
}

// evict removes the 5% of the statements with the fewest calls. The caller holds mu.
func (c *Statements) evict() {
	type ranked struct {
		key   string
		calls int64
	}
	all := make([]ranked, 0, len(c.byKey))
	for key, entry := range c.byKey {
		all = append(all, ranked{key, entry.callCount()})
	}
	slices.SortFunc(all, func(a, b ranked) int { return cmp.Compare(a.calls, b.calls) })
	for _, rare := range all[:len(all)/20] {
		entry := c.byKey[rare.key]
		c.unlist(entry)
		if entry.Calls > 0 { // which no longer change
			c.omit(entry.Login, entry.Database, &entry.callSums)
		}
		delete(c.byKey, rare.key)
		c.keyBytes -= len(rare.key)
	}
	c.evicted++
}

// clear discards the statistics of all statements and the count of evictions, and records the time of the reset.
func (c *Statements) clear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, entry := range c.byKey {
		c.unlist(entry)
	}
	c.byKey, c.keyBytes, c.omitted = nil, 0, nil
	c.reset, c.evicted = time.Now(), 0
}

func (o *StatementCount) callCount() int64 {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.Calls
}

func milliseconds(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

// normalizedSQL returns the text of a statement with a parameter in the place of each constant, as PostgreSQL shows it.
func normalizedSQL(sql string, scan *parse.Scanner) string {
	var b []byte
	last, n := 0, scan.Params
	for _, c := range scan.Constants {
		n++
		b = strconv.AppendInt(append(append(b, sql[last:c.Start]...), '$'), int64(n), 10)
		last = c.End
	}
	return strings.TrimRight(string(append(b, sql[last:]...)), "; \t\r\n")
}

// report returns the statements of this node.
func (c *Statements) report() []statementReport {
	c.mu.RLock()
	entries := slices.Collect(maps.Values(c.byKey))
	list := make([]statementReport, 0, len(entries)+len(c.omitted))
	for id, sums := range c.omitted {
		list = append(list, statementReport{statementID: id, callSums: sums})
	}
	c.mu.RUnlock()
	for _, o := range entries {
		o.mu.Lock()
		if o.Calls > 0 { // otherwise it has only failed, or Count is about to add the first
			list = append(list, o.statementReport)
		}
		o.mu.Unlock()
	}
	return list
}

// InfoRows returns the row of pg_stat_statements_info.
func (c *Statements) InfoRows() [][]value.Value {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return system.RowsOf("pg_stat_statements_info", []map[string]any{{"dealloc": c.evicted, "stats_reset": timestampOrNull(c.reset)}})
}

package query

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/invariant"
	"github.com/phantomdb/phantomdb/query/internal/base/shortcut"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/state/settings"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowsource"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// A compiled statement is a cached plan. Any number of sessions can run it at the same time, also for
// statements that only differ in lifted constants.
type compiled struct {
	schema          *catalog.Schema
	statistics      *catalog.AllStatistics // the statistics that the plan is based on
	command         string
	query           *plannedQuery            // returns the result rows, or the rows to change
	change          *binder.Change           // nil for a query
	steps           rowSteps                 // what follows query for each row of a change
	update          *plannedQuery            // ON CONFLICT DO UPDATE; may be nil
	updateSteps     rowSteps                 // what follows update
	tables          []*catalog.Table         // tables that the statement names, or that its foreign keys read or change
	tableLocks      []txn.ObjectLock         // on those that it names
	written         [1]*catalog.Table        // change.Table
	needs           []plan.RequiredPrivilege // privileges that the statement needs
	forOwners       bool                     // other roles need some of them: the owners of views and functions
	permitted       permitted
	stream          atomic.Pointer[streamPlan] // on first use
	security        *binder.Security           // nil unless a table has row-level security
	expansions      *expansions                // nil unless it needsExpansion
	lockPlan        *rowsource.LockPlan        // nil unless it changes or locks rows
	with            *withParts                 // nil unless it has WITH queries that change rows
	outputArguments []*pgquery.Node            // of a CALL
	tableless       bool                       // it names no table and no user-defined type, and does not show the schema
	readsLater      bool                       // it may read after a statement inside it has written: see command.pin
	rejectsRows     bool                       // see plan.MayRejectRows; false unless it is an UPDATE or a DELETE
	joinsByKey      bool                       // see plan.JoinsOnlyByKey
	changesRange    bool                       // it changes the rows of plan.ReturnsKeyRange; false on a single node
	references      bool                       // the changed table has foreign keys, or others refer to it
	actionsFire     bool                       // the actions of these foreign keys may fire triggers
	// The parameters of the plan are those of the statement, then lifted (constants that became
	// parameters), then facts (such as current_user). fixed are the constants that are part of the
	// plan.
	lifted  []liftedConstant
	facts   []system.Fact
	fixed   []fixedConstant
	indexed map[string]bool // see indexConstants
	classes []int8          // selectivity classes of the arguments, by query.choices
}

// A liftedConstant is a constant of the statement that became a parameter of the plan. Statements that
// only differ in such constants share the plan.
type liftedConstant struct {
	index    int
	negative bool // preceded by a minus
	inWhere  bool // in a WHERE clause
}

// value returns the value of the constant in the query string sql, whose constants are list.
func (l liftedConstant) value(sql string, list []parse.Constant) (value.Value, error) {
	if l.negative {
		return list[l.index].Negative(sql)
	}
	return list[l.index].Value(sql)
}

// A fixedConstant is a constant that is part of a plan. index is its position among all constants of the query string.
type fixedConstant struct {
	index int
	text  string
}

// fitsText reports whether the plan is valid for a query string with these constants: the fixed ones are equal, and the lifted ones
// can be read as values. No lifted one may be a word such as 'now', or a constant of an index in a WHERE clause: these need plans of
// their own.
func (c *compiled) fitsText(sql string, list []parse.Constant) bool {
	for _, f := range c.fixed {
		if sql[list[f.index].Start:list[f.index].End] != f.text {
			return false
		}
	}
	for _, l := range c.lifted {
		k := list[l.index]
		if l.inWhere && !l.negative && c.indexed[constantText(sql[k.Start:k.End])] {
			return false // a plan with this constant may use an index
		}
		if isClockWord(sql, k) {
			return false // a plan with this constant reads the clock
		}
		if l.negative && k.Class != parse.Integer || k.Class == parse.Decimal && strings.ContainsAny(sql[k.Start:k.End], "eE") {
			if _, err := l.value(sql, list); err != nil { // out of range, for example
				return false
			}
		}
	}
	return true
}

// isClockWord reports whether a constant is a string such as 'now' or 'today'.
func isClockWord(sql string, k parse.Constant) bool {
	if k.Class != parse.String {
		return false
	}
	word, _ := value.ClockWord(strings.Trim(sql[k.Start:k.End], "'"))
	return word != ""
}

// cacheable reports whether the plan can be cached: its fixed constants are short, and it has no WHERE CURRENT OF.
func (c *compiled) cacheable() bool {
	if c.change != nil && c.change.Cursor != "" {
		return false
	}
	n := 0
	for _, f := range c.fixed {
		n += len(f.text)
	}
	return n <= maxKey
}

// suitsArguments reports whether the plan was optimized for arguments like those of the statement.
func (c *compiled) suitsArguments(st *statement) bool {
	for i := range c.query.choices {
		if c.argumentClass(i, st) != c.classes[i] {
			return false
		}
	}
	return true
}

// argumentClass returns the selectivity class of the statement's arguments for one choice of the plan.
func (c *compiled) argumentClass(choice int, st *statement) int8 {
	return c.query.choices[choice].Class(func(n int) (value.Value, error) { return st.param(c, n) })
}

// param returns parameter n of a plan, from 1.
func (st *statement) param(c *compiled, n int) (value.Value, error) {
	if n <= len(st.args) {
		return st.args[n-1], nil
	}
	if i := n - 1 - len(st.args); i < len(c.lifted) {
		return c.lifted[i].value(st.sql, st.scan.Constants)
	}
	return st.session.factValue(c.facts[n-1-len(st.args)-len(c.lifted)]), nil
}

// Limits of the plan cache. Long statements are not cached, as they rarely repeat.
const (
	maxTexts     = 4 << 10
	maxTextBytes = 512 << 10 // of all keys; a plan takes about a hundred times as much memory as its query string
	maxPlans     = 8
	maxKey       = 16 << 10
	maxConstants = 100
	// privateShare is the part of these limits that the cache of one session has.
	privateShare = 16
)

// A planCache is the plan cache of a database. Its key is the query string without constants, with the types of the parameters. It is
// safe for concurrent use.
type planCache struct {
	private bool // it belongs to one session

	mu    sync.RWMutex
	texts map[string]*planEntry // guarded by mu
	// textBytes is the size of the keys, each counted for each of its plans. version is the latest schema version of a plan.
	textBytes int    // guarded by mu
	version   uint64 // guarded by mu

	probation probation // guarded by mu
}

// A planEntry has the plans for one key. A prepared statement keeps its entry, and so finds them without a search or a lock. An entry
// that leaves the cache loses its plans: an idle session must not keep old versions of the catalog in memory.
type planEntry struct {
	cache *planCache
	key   string
	list  atomic.Pointer[[]*compiled] // the latest plan first; never empty, but nil once it has left the cache. A list is never changed, only replaced

	isReused atomic.Bool // a statement has found it
}

// plans returns the plans of an entry, which may be nil.
func (e *planEntry) plans() []*compiled {
	if e != nil {
		if list := e.list.Load(); list != nil {
			return *list
		}
	}
	return nil
}

// entry returns the entry for a key, nil if there is none.
func (c *planCache) entry(key []byte) *planEntry {
	c.mu.RLock()
	defer c.mu.RUnlock()
	e := c.texts[string(key)]
	if e != nil && !e.isReused.Load() {
		e.isReused.Store(true)
	}
	return e
}

// find returns the plans for a key.
func (c *planCache) find(key []byte) []*compiled { return c.entry(key).plans() }

// plansIn returns the plans for a key, from the entry that a prepared statement has kept if that is the right one.
func (st *statement) plansIn(c *planCache, key []byte) []*compiled {
	p := st.preparedStmt
	if p == nil || p.kept == nil || c != &st.session.db.plans { // the session's own cache ends with its next DDL
		return c.find(key)
	}
	if e := p.kept.entry; e != nil && e.cache == c && e.key == string(key) {
		if list := e.plans(); list != nil {
			return list
		}
	}
	p.kept.entry = c.entry(key)
	return p.kept.entry.plans()
}

// add caches a plan. It replaces one for the same constants and arguments, and removes plans with older
// statistics or an outdated schema. Plans for the previous schema stay, as open transactions may still
// see it. If the cache is full, add first clears it.
func (c *planCache) add(key []byte, p *compiled, statistics *catalog.AllStatistics) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.makeRoom()
	if p.schema.Version > c.version {
		c.version = p.schema.Version
		c.removeOutdated()
	}
	e := c.texts[string(key)]
	if e == nil {
		e = &planEntry{cache: c, key: string(key)}
		c.texts[e.key] = e
		if unused := c.probation.admit(e); unused != nil {
			c.textBytes -= len(unused.key) * len(unused.plans())
			unused.list.Store(nil)
			delete(c.texts, unused.key)
		}
	}
	list := []*compiled{p}
	for _, old := range e.plans() {
		same := old.schema == p.schema && slices.Equal(old.fixed, p.fixed) && slices.Equal(old.classes, p.classes) && samePolicies(old, p)
		if !same && old.schema.Version+1 >= p.schema.Version && old.fitsStatistics(statistics) && len(list) < shortcut.PlanCache.Limit(maxPlans) {
			list = append(list, old)
		}
	}
	c.textBytes += len(key) * (len(list) - len(e.plans()))
	e.list.Store(&list)
}

// makeRoom clears the cache if it is full. The caller holds mu.
func (c *planCache) makeRoom() {
	share := 1
	if c.private {
		share = privateShare
	}
	if c.texts == nil || len(c.texts) >= shortcut.PlanCache.Limit(maxTexts/share) || c.textBytes >= maxTextBytes/share {
		for _, e := range c.texts {
			e.list.Store(nil)
		}
		c.texts, c.textBytes = map[string]*planEntry{}, 0 // clearing is enough: active statements soon return
	}
}

// chargePart counts a plan that a cached one keeps for a part of its statement, until the cache is cleared. It has a parameter for each
// of its arguments, which takes as much memory as some bytes of text. So does each further member of a family.
func (c *planCache) chargePart(st *statement, members int) {
	const textBytesPerArgument, textBytesPerMember = 6, 32
	c.mu.Lock()
	defer c.mu.Unlock()
	c.textBytes += len(st.sql) + textBytesPerArgument*len(st.args) + textBytesPerMember*max(members-1, 0)
	c.makeRoom()
}

// removeOutdated removes the plans for schemas before the previous one. A plan keeps its whole version of the catalog in memory, and
// its query string may never come again. The caller holds mu.
func (c *planCache) removeOutdated() {
	outdated := func(p *compiled) bool { return p.schema.Version+1 < c.version }
	for key, e := range c.texts {
		list := e.plans()
		if !slices.ContainsFunc(list, outdated) {
			continue
		}
		kept := slices.DeleteFunc(slices.Clone(list), outdated)
		c.textBytes -= len(key) * (len(list) - len(kept))
		if len(kept) > 0 {
			e.list.Store(&kept)
			continue
		}
		e.list.Store(nil)
		delete(c.texts, key)
	}
}

// compile returns a plan for the statement, from the cache if possible. It refuses a plan for which the session lacks a
// privilege.
func (st *statement) compile(ctx context.Context, schema *catalog.Schema) (*compiled, error) {
	c, err := st.findPlan(ctx, schema)
	if err == nil {
		err = st.permit(ctx, c)
	}
	if err != nil {
		return nil, err
	}
	return c, nil
}

// findPlan returns a plan from the cache, or builds one and caches it if possible. It checks no privileges.
func (st *statement) findPlan(ctx context.Context, schema *catalog.Schema) (*compiled, error) {
	schema = st.session.underSearchPath(schema)
	if st.keptPlan != nil {
		if c := st.keptPlan.Load(); c != nil && c.schema == schema && c.fitsStatistics(st.statistics) && st.hasPoliciesOf(ctx, c) && shortcut.PlanCache.Take(c.suitsArguments(st)) {
			return c, nil
		}
		c, err := st.buildPlan(ctx, schema, false)
		st.keptPlan.Store(c)
		st.session.plans().chargePart(st, 0)
		return c, err
	}
	if st.key != nil && shortcut.PlanCache.On() {
		var other *compiled
		plans := 0
		for _, c := range st.plansIn(st.session.plans(), st.key) {
			if c.schema != schema || !c.fitsStatistics(st.statistics) || !st.hasPoliciesOf(ctx, c) {
				continue
			}
			plans++
			if c.fitsText(st.sql, st.scan.Constants) {
				if c.suitsArguments(st) {
					shortcut.PlanCache.Count(true)
					if invariant.Enabled {
						st.auditPlan(ctx, c)
					}
					return c, nil
				}
				other = c
			}
		}
		if other != nil && plans >= shortcut.PlanCache.Limit(maxPlans) {
			return other, nil // the cache is full of plans for other arguments: planning each time costs more than a worse plan
		}
		shortcut.PlanCache.Count(false)
		if c, err := st.buildPlan(ctx, schema, true); err == nil {
			if c.cacheable() {
				st.session.plans().add(st.key, c, st.statistics)
			}
			return c, nil
		} else if ctx.Err() != nil {
			return nil, err
		}
		// A lifted constant may be in a place where the grammar only allows a constant. Without
		// lifting, the statement works, or fails with the right error.
	}
	if x := st.explained; x != nil && x.verify && !x.isRunning { // it checks the plan that the statement would get from the cache
		if c, err := st.buildPlan(ctx, schema, true); err == nil {
			return c, nil
		}
	}
	return st.buildPlan(ctx, schema, false)
}

// auditPlan asserts that the statement binds to the same query as the statement whose cached plan it uses.
func (st *statement) auditPlan(ctx context.Context, cached *compiled) {
	if !invariant.Audits() {
		return
	}
	if fresh, err := st.buildPlan(ctx, cached.schema, true); err == nil {
		have, want := plan.Tree(cached.query.bound.Rel), plan.Tree(fresh.query.bound.Rel)
		invariant.Always(have == want && slices.Equal(cached.fixed, fresh.fixed), "%s has the cached plan of\n%s\nand binds to\n%s", st.sql, have, want)
	}
}

// liftConstants replaces the constants of the tree n by parameters where possible, and records in c which are lifted and which
// are fixed. It returns params with the types of the new parameters.
func (st *statement) liftConstants(c *compiled, n *pgquery.Node, params []value.Type) ([]value.Type, error) {
	constants := st.scan.Constants
	c.indexed = indexConstants(c.schema)
	stays := func(at int, inWhere bool) bool {
		i := slices.IndexFunc(constants, func(k parse.Constant) bool { return k.Start == at })
		return i >= 0 && (inWhere && c.indexed[constantText(st.sql[constants[i].Start:constants[i].End])] || isClockWord(st.sql, constants[i]))
	}
	for _, from := range parse.ParameterizeExcept(n, len(params)+1, stays) {
		i := slices.IndexFunc(constants, func(k parse.Constant) bool { return k.Start == from.At || from.Negative && k.Start > from.At })
		if i < 0 {
			return nil, sqlstate.New(sqlstate.InternalError, "there is no constant at %d", from.At)
		}
		l := liftedConstant{i, from.Negative, from.Where}
		v, err := l.value(st.sql, constants)
		if err != nil {
			return nil, err
		}
		t := value.Type{Kind: v.Kind()}
		if constants[i].Class == parse.String {
			t.Kind = value.Null
		}
		c.lifted, params = append(c.lifted, l), append(params, t)
	}
	for i, k := range constants {
		if !slices.ContainsFunc(c.lifted, func(l liftedConstant) bool { return l.index == i }) {
			c.fixed = append(c.fixed, fixedConstant{i, strings.Clone(st.sql[k.Start:k.End])}) // cloned, so that the plan does not keep the whole query string
		}
	}
	return params, nil
}

// columns returns the columns of the result, nil if the statement returns no rows.
func (c *compiled) columns(q *plan.Query) []plan.Output {
	switch {
	case c.command == "CALL":
		return q.Columns // nil without output parameters
	case c.change == nil:
		return q.Columns[: len(q.Columns)-q.Hidden : len(q.Columns)-q.Hidden]
	case c.change.Returns:
		return c.change.Rows.Columns[len(c.change.Rows.Columns)-c.change.Returned:]
	}
	return nil
}

// knownTypes returns the types of the parameters, as far as they are known before binding.
func (r *request) knownTypes() []value.Type {
	if r.types != nil || r.embedded != nil {
		return r.types
	}
	if r.preparedStmt != nil {
		return slices.Clone(r.preparedStmt.declared)
	}
	params := make([]value.Type, len(r.args))
	for i, v := range r.args {
		if v.Kind() != value.Text { // a string can become any type, like a literal
			params[i].Kind = v.Kind()
		}
	}
	return params
}

// params returns the values of all parameters of a plan: see compiled.
func (st *statement) params(c *compiled) ([]value.Value, error) {
	if len(c.lifted) == 0 && len(c.facts) == 0 {
		return st.args, nil
	}
	var list []value.Value
	if n := len(st.args) + len(c.lifted) + len(c.facts); len(st.values) == 0 && cap(st.values) >= n { // left by an earlier statement
		list, st.values = st.values, nil
	} else {
		list = make([]value.Value, 0, n)
	}
	list = append(list, st.args...)
	for _, l := range c.lifted {
		v, err := l.value(st.sql, st.scan.Constants)
		if err != nil {
			return nil, err
		}
		list = append(list, v)
	}
	return append(list, st.session.factValues(c.facts)...), nil
}

// A keptPlan is the key of a prepared statement in the plan cache, as long as its session has the same settings, and its last entry.
type keptPlan struct {
	key      string
	entry    *planEntry // may be nil
	settings settings.Values
}

// planCacheKey returns the key of a statement in the plan cache: the parameter types, the settings that affect planning, and the query
// string without constants. It may overwrite the buffer s.running.planKey.
func (r *request) planCacheKey(s *Session) []byte {
	key := s.running.planKey[:0]
	p, now := r.preparedStmt, s.settings.Now()
	if p != nil && p.kept != nil && p.kept.settings.Is(now) {
		return append(key, p.kept.key...)
	}
	if p != nil {
		key = append(key, 0xfd) // a parameter declared as text cannot become another type, as a literal can
		for _, t := range p.declared {
			if key = append(key, byte(t.Kind)); t != (value.Type{Kind: t.Kind}) {
				key = fmt.Appendf(key, "%d %t %d %d", cmp.Or(t.Domain, t.OID), t.Fixed, t.Scale, t.Element)
			}
		}
	} else {
		for _, v := range r.args {
			key = append(key, byte(v.Kind()))
		}
	}
	key = append(append(now.AppendPlanKey(key), 0xff), r.scan.Text()...)
	if p != nil && p.runs > 1 && len(key) <= maxKey { // most unnamed statements run once
		p.kept = &keptPlan{key: string(key), settings: now}
	}
	return key
}

// planWithoutTables returns the plan of a statement that reads no table, and so needs no transaction.
// It returns nil for other statements, without a cached plan, and in a shared transaction.
func (st *statement) planWithoutTables() *compiled {
	if st.session.block.tx != nil || st.session.batch != batchNone || st.key == nil || st.session.guest != nil { // its notifications need a receipt
		return nil
	}
	for _, c := range st.plansIn(st.session.plans(), st.key) {
		if c.tableless && st.session.db.LastSchema() != nil && c.schema == st.session.latestSchema() && c.fitsText(st.sql, st.scan.Constants) &&
			st.session.settings.Now()["verify"] != "on" {
			return c
		}
	}
	return nil
}

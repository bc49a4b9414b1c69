package differential_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
)

// A step is a statement of a session, with the way to run it.
type step struct {
	sql string
	way way
}

type way string

const (
	plainly       way = ""
	atOnce        way = "in several sessions at once"
	byOther       way = "in another session"
	stale         way = "as a follower read"
	staleAndSlow  way = "as a follower read, with a slow link"
	afterTransfer way = "after the leases have moved away and back"
)

func (s step) String() string {
	if s.way == plainly {
		return s.sql + ";"
	}
	return fmt.Sprintf("%s; -- %s", s.sql, s.way)
}

// A session is what a seed generates.
type session struct{ setup, steps []step }

const (
	// groups is the number of values of p. The values of n in a group begin at a multiple of groupWidth.
	groups, groupWidth = 8, 1_000_000
	// Most sizes are up to usualRows, and in a large session some are up to mostRows, which exceeds the limits of reads.
	usualRows, mostRows = 100, 1200
)

var tables = [2]string{"pairs", "flat"}

// A generator generates a session. Consecutive statements mostly use one group of one table, so they read each other's writes.
type generator struct {
	*rand.Rand
	steps        []step
	table, group int
	unique       int
	isLarge      bool
	triggered    string          // the table with a trigger, if any
	used         [groups + 1]int // values of n, by group
	// rules are further placeholders, which precede all others. A rule gets the template after the colon in {name: template}.
	rules map[string]func(template string) string
}

// newSession returns a session with some transactions, and other work between them.
func newSession(seed uint64) session {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 0)), isLarge: seed%5 == 0}
	g.add(plainly, schema...)
	for g.table = range tables {
		g.add(plainly, routines...)
		for g.group = 1; g.group <= groups; g.group++ {
			g.add(plainly, changes[0])
		}
	}
	g.moveOn()
	if g.IntN(3) == 0 {
		g.triggered = tables[g.table]
		g.add(plainly, "create trigger audit after update on {t} for each row when (new.n % 16 = 0) execute function audit_{t}()")
	}
	setup := len(g.steps)
	interludes := []func(){g.autocommit, g.race, g.staleReads, g.load, g.autocommit, g.race, g.oldSnapshot, g.replan, g.refill}
	g.Shuffle(len(interludes), func(i, j int) { interludes[i], interludes[j] = interludes[j], interludes[i] })
	for _, interlude := range interludes {
		g.moveOn()
		g.transaction()
		interlude()
	}
	g.add(plainly, finalQueries...)
	g.useFeature(features[seed%uint64(len(features))], 40)
	g.lockRanges()
	return session{g.steps[:setup], g.steps[setup:]}
}

func (g *generator) moveOn() { g.table, g.group = g.IntN(len(tables)), 1+g.IntN(groups) }

func (g *generator) pick(list []string) string { return list[g.IntN(len(list))] }

func (g *generator) add(w way, templates ...string) {
	for _, template := range templates {
		g.steps = append(g.steps, step{strings.Join(strings.Fields(g.expand(template)), " "), w})
	}
}

// transaction adds a transaction that writes, and reads what it has written.
func (g *generator) transaction() {
	g.add(plainly, "begin isolation level {level}")
	if g.IntN(4) > 0 {
		g.add(plainly, changes[0])
	}
	savepoints := 0
	for range 8 + g.IntN(16) {
		switch n := g.IntN(100); {
		case n < 55:
			g.add(plainly, g.pick(queries))
		case n < 85:
			g.add(plainly, g.pick(changes))
		case n < 86:
			g.add(afterTransfer, g.pick(queries))
		case n < 90:
			g.moveOn()
		case n < 93 || savepoints == 0:
			g.add(plainly, "savepoint s")
			savepoints++
		case n < 96:
			g.add(plainly, "rollback to s")
		case n < 98: // it often violates the primary key
			g.add(plainly, "insert into {t} select {p}, {row} from generate_series({old}) g", "rollback to s")
		default:
			g.add(plainly, "release s")
			savepoints--
		}
	}
	g.add(plainly, "{commit|commit|rollback}")
}

// autocommit repeats a query between changes, so that it meets the caches that it has filled.
func (g *generator) autocommit() {
	for range 3 {
		query := g.expand(g.pick(queries))
		g.add(plainly, query, query, g.pick(changes), query, g.pick(changes), query)
	}
}

func (g *generator) race() { g.add(atOnce, g.pick(races), g.pick(races)) }

// readOnlyQuery returns a query that locks nothing.
func (g *generator) readOnlyQuery() string { return strings.ReplaceAll(g.pick(queries), "{lock}", "") }

func (g *generator) staleReads() {
	g.add(stale, g.readOnlyQuery(), g.readOnlyQuery())
	g.add(staleAndSlow, "select (select sum(v) from pairs), (select sum(v) from flat), (select sum(v) from copied), sum(hits) from parent")
}

// oldSnapshot adds a transaction whose rows another session changes.
func (g *generator) oldSnapshot() {
	g.add(plainly, "begin isolation level {read committed|repeatable read}", "select count(*) from parent")
	for range 4 {
		query := g.expand(g.readOnlyQuery())
		g.add(plainly, query)
		g.add(byOther, g.pick(changes))
		g.add(plainly, query, g.readOnlyQuery())
	}
	g.add(plainly, "commit")
}

// refill writes among the tombstones that scans have passed.
func (g *generator) refill() {
	const scan = "select n from {t} where p = {p} order by n {asc|desc} {|limit 2}"
	first := g.newKeys(usualRows)
	insert := func(from, to int) string {
		return fmt.Sprintf("insert into {t} select {p}, {row} from generate_series(%d, %d) g on conflict do nothing", from, to)
	}
	g.add(plainly, insert(first, first+usualRows-1), "delete from {t} where p = {p}", scan, scan)
	for range 2 {
		n := first + g.IntN(usualRows)
		g.add(plainly, insert(n, n), scan)
	}
}

// lockRanges changes ranges of an integer key: a short one, one of any size, and one with more keys than a request locks.
func (g *generator) lockRanges() {
	g.add(plainly, "begin isolation level read committed")
	first := g.usedKey()
	for _, width := range []int{1, g.size(), groupWidth} {
		g.add(plainly, fmt.Sprintf("update flat set v = v + 1 where n between %d and %d returning n, v", first, first+width))
	}
	g.add(plainly, "commit")
}

func (g *generator) load() {
	g.add(plainly, "truncate loaded", "insert into loaded select n, v from {t}", "delete from loaded where {false|n % 50 = 0}", "analyze loaded",
		"select * from loaded where n between {range}", "create index by_v on loaded (v)", "select n from loaded where v = {k}", "drop index by_v")
}

func (g *generator) replan() {
	g.add(plainly, "{analyze|analyze|create index on flat (k)|create index on pairs (v desc)}")
	join := g.expand(hashJoin)
	g.add(plainly, "set join_strategy = broadcast", join, join, "update parent set name = name || 'j' where id = 2", join, "set join_strategy = {auto|auto|repartition}")
}

// expand replaces the placeholders of a template, from left to right. A placeholder is a name or some alternatives in braces.
func (g *generator) expand(template string) string {
	before, rest, found := strings.Cut(template, "{")
	if !found {
		return template
	}
	name := splitOutsideBraces(rest, '}')[0]
	return before + g.expandPlaceholder(name) + g.expand(rest[len(name)+1:])
}

// splitOutsideBraces splits a template at each separator that is in no placeholder.
func splitOutsideBraces(template string, separator rune) (parts []string) {
	depth, start := 0, 0
	for i, c := range template {
		switch {
		case c == separator && depth == 0:
			parts, start = append(parts, template[start:i]), i+1
		case c == '{':
			depth++
		case c == '}':
			depth--
		}
	}
	return append(parts, template[start:])
}

func (g *generator) expandPlaceholder(name string) string {
	if rule, template, _ := strings.Cut(name, ": "); g.rules[rule] != nil {
		return g.rules[rule](template)
	}
	switch name {
	case "t": // the present table
		return tables[g.table]
	case "u": // any table
		return g.pick(tables[:])
	case "m": // a table without a trigger, as MERGE needs
		return g.pick(slices.DeleteFunc(slices.Clone(tables[:]), func(t string) bool { return t == g.triggered }))
	case "p": // the present group
		return strconv.Itoa(g.group)
	case "q", "k": // any group, and so any parent
		return strconv.Itoa(1 + g.IntN(groups))
	case "size":
		return strconv.Itoa(g.size())
	case "unique":
		g.unique++
		return strconv.Itoa(g.unique)
	case "n":
		return strconv.Itoa(g.usedKey())
	case "list":
		return g.expand("{n}" + strings.Repeat(", {n}", min(g.size(), 2*usualRows)))
	case "range", "old": // keys that may have rows, for BETWEEN or generate_series
		first := g.usedKey()
		last := first + g.size()
		if name == "range" {
			return fmt.Sprintf("%d and %d", first, last)
		}
		g.used[g.group] = max(g.used[g.group], last%groupWidth)
		return fmt.Sprintf("%d, %d", first, last)
	case "new": // keys without rows
		rows := g.size()
		first := g.newKeys(rows)
		return fmt.Sprintf("%d, %d", first, first+rows-1)
	case "values":
		rows := make([]string, 1+g.size()%20)
		for i := range rows {
			rows[i] = g.expand(fmt.Sprintf("({p}, %d, {k}, {size}, 'z')", g.newKeys(1)))
		}
		return strings.Join(rows, ", ")
	default:
		if list := fragments[name]; list != nil {
			return g.expand(g.pick(list))
		}
		return g.expand(g.pick(splitOutsideBraces(name, '|')))
	}
}

// size returns a number of rows. Its logarithm is uniform, because limits are of all magnitudes.
func (g *generator) size() int {
	switch n := g.IntN(24); {
	case n == 0:
		return 0
	case n == 1 && g.isLarge:
		return int(usualRows * math.Pow(mostRows/usualRows, g.Float64()))
	}
	return int(math.Pow(usualRows, g.Float64()))
}

func (g *generator) usedKey() int { return g.group*groupWidth + g.IntN(g.used[g.group]+1) }

// newKeys reserves consecutive values of n, and returns the first.
func (g *generator) newKeys(count int) int {
	g.used[g.group] += count
	return g.group*groupWidth + g.used[g.group] - count + 1
}

package random

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/phantomdb/phantomdb/query/internal/sqltest/corpus"
	"github.com/phantomdb/phantomdb/query/value"
)

// Calls is Compare for statements that call a volatile function in all their clauses. The function logs its call site and its argument.
// Besides the results, Calls compares the multiset of the calls of each site with PostgreSQL's.
//
// A site is only generated where these calls do not depend on PostgreSQL's choice of plan: see callRule.
func Calls(t testing.TB, seed uint64, statements int, ask Ask, run Run) Counts {
	t.Helper()
	r := rand.New(rand.NewPCG(seed, 9))
	s := newSchema(r)
	for s.large || slices.ContainsFunc(s.tables, func(t table) bool { return len(t.rows) < 2 }) {
		s = newSchema(r)
	}
	s.logsCalls = true
	return s.compare(t, seed, r, statements, ask, run)
}

// A callRule says what is known about the calls at some position of a statement. Each rule promises more than those before it.
type callRule int

const (
	// noCalls is for statements without calls, and for text that PostgreSQL or the generator repeats, such as the operand of BETWEEN.
	noCalls callRule = iota
	// planned is for positions whose rows depend on the plan: the conditions and inputs of joins, the operands of AND, all below LIMIT or
	// EXISTS. They have no calls, except in subqueries and WITH queries that refer to no outer row, which run once at most.
	planned
	// allOrNone is for positions that get certain rows, if they run at all.
	allOrNone
	// always is for the clauses of the statement itself. Only PostgreSQL may leave them out, when it folds constants.
	always
)

// mustCall begins the name of a site with the rule always.
const mustCall = "main "

// readLog returns the calls of the current transaction.
const readLog = "select site, argument from call_log"

// logScript returns the statements that create the log, and the function note for each kind.
func logScript() []string {
	list := []string{"create table call_log (site text, argument text)"}
	for _, k := range slices.Sorted(maps.Keys(typeNames)) {
		text := "v::text"
		switch k { // equal values can have several representations
		case value.Numeric:
			text = "round(v, 4)::text"
		case value.Float8:
			text = "(v + 0)::text"
		}
		list = append(list, fmt.Sprintf("create or replace function note(site text, v %s) returns %[1]s language plpgsql as "+
			"$$ begin insert into call_log values (site, %s); return v; end $$", typeNames[k], text))
	}
	return list
}

// A callSites is the part of a generator's state that places calls.
type callSites struct {
	rule   callRule
	clause string // names the sites, for the reader of a failure
}

// counts reports whether the current position can have a call.
func (c callSites) counts() bool { return c.rule >= allOrNone }

// within returns the result of generate for a position that promises no more than the rule most.
func (g *generator) within(most callRule, generate func() *node) *node {
	defer g.restoreSites(g.sites)
	g.sites.rule = min(g.sites.rule, most)
	return generate()
}

// inClause is within for a position with a name of its own.
func (g *generator) inClause(clause string, most callRule, generate func() *node) *node {
	defer g.restoreSites(g.sites)
	g.sites.clause = strings.TrimSpace(g.sites.clause + " " + clause)
	return g.within(most, generate)
}

func (g *generator) restoreSites(c callSites) { g.sites = c }

// ruleIf returns the rule that leaves the current one as it is if isCertain, and otherwise planned.
func ruleIf(isCertain bool) callRule {
	if isCertain {
		return always
	}
	return planned
}

// ruleOfOperands returns the rule for the operands of a template of exprForms.
func ruleOfOperands(template string) callRule {
	has := func(part string) bool { return strings.Contains(template, part) }
	switch {
	case has(" between ") || has(" in ("):
		return noCalls
	case has(" and ") || has(" or "):
		return planned
	case has("array["): // PostgreSQL folds fewer operations of arrays with a null
		return allOrNone
	}
	return always
}

// logged returns a call that logs an expression of kind k, or the expression itself if the position can have no call.
func (g *generator) logged(k value.Kind, e *node) *node {
	if !g.sites.counts() {
		return e
	}
	g.lastName++
	site := g.sites.clause + " " + strconv.Itoa(g.lastName)
	if g.sites.rule == always {
		site = mustCall + site
	}
	return expr(k, "note('"+site+"', (@)::"+typeNames[k]+")", e)
}

// closedQuery generates a query that refers to no outer row, for a place where it runs once at most.
func (g *generator) closedQuery(s *scope, of []value.Kind, clause string) *node {
	in := &scope{with: slices.DeleteFunc(slices.Clone(s.with), func(r relation) bool { return !r.isClosed })}
	if g.sites.rule == noCalls {
		return g.query(in, of)
	}
	defer g.restoreSites(g.sites)
	g.sites = callSites{allOrNone, strings.TrimSpace(g.sites.clause + " " + clause)}
	// No index has this order, so the sort reads all rows, however few its reader takes.
	text := "select * from (@) " + g.newAlias() + " (" + strings.Join(columnNames(len(of)), ", ") + ") order by c1 is null"
	return fragment(text, g.query(in, of))
}

// loggedOperation generates an expression of kind k that has calls of its own in a subquery, an aggregate or a window. It returns nil if the
// form that it draws does not suit the kind or the position.
func (g *generator) loggedOperation(s *scope, k value.Kind) *node {
	switch form := g.IntN(4); {
	case form == 0 && g.queriesLeft > 0:
		text := "(select c1 from (@ offset 0) " + g.newAlias() + " order by 1 limit 1)"
		return expr(k, text, g.closedQuery(s, []value.Kind{k}, "scalar"))
	case form == 1 && g.queriesLeft > 0 && k == value.Bool:
		return g.loggedIn(s)
	case form == 1:
		return g.loggedCorrelated(s, k)
	case !g.sites.counts():
	case s.aggregated != nil:
		return g.loggedAggregate(s.aggregated, k)
	case s.allowsWindows && k == value.Int8:
		return g.inClause("window", always, func() *node {
			in := &scope{columns: s.columns, with: s.with}
			// Other frames compute an argument again when its row leaves them.
			filter := optionalClause(" filter (where @)", g.expr(in, value.Bool, 1))
			return expr(k, "count(@)@ over (partition by @)", g.loggedOperand(in), filter, g.loggedOperand(in))
		})
	}
	return nil
}

// loggedOperand generates a call with an argument of any kind.
func (g *generator) loggedOperand(s *scope) *node {
	k := g.availableKind(s)
	return g.logged(k, g.expr(s, k, 0))
}

// loggedAggregate generates an aggregate of kind k over the rows of a scope. It returns nil if it draws none of that kind.
func (g *generator) loggedAggregate(rows *scope, k value.Kind) *node {
	return g.inClause("aggregate", always, func() *node {
		for range 8 {
			if c := g.aggregate(rows); c.kind == k {
				return c.node
			}
		}
		return nil
	})
}

// loggedIn generates IN or NOT IN with a closed subquery. PostgreSQL hashes its rows, and then computes each operand once for each row.
func (g *generator) loggedIn(s *scope) *node {
	of, operands := g.randomKinds(2), list(", ", 2)
	callsOperands := g.IntN(2) == 0
	for _, k := range of {
		operands.kids = append(operands.kids, g.inClause("operand", min(allOrNone, ruleIf(callsOperands)), func() *node {
			operand := *g.logged(k, g.expr(s, k, 0))
			operand.kind = other // the reduction keeps the call, because a constant in its place can prevent the hashing
			return &operand
		}))
	}
	text := pick(g.Rand, []string{"((@) in (@))", "((@) not in (@))"})
	if !g.sites.counts() { // as a join in a correlated subquery, it could run again
		text = "(" + text + " is true)"
	}
	return expr(value.Bool, text, operands, g.closedQuery(s, of, "in"))
}

// loggedCorrelated generates a subquery of kind k that runs once for each row. It returns nil if no table can be compared with the row.
func (g *generator) loggedCorrelated(s *scope, k value.Kind) *node {
	t, alias := &g.schema.tables[g.IntN(len(g.schema.tables))], g.newAlias()
	rows := s.subqueryScope()
	rows.columns = t.rowExprs(alias + ".")
	// PostgreSQL replaces a column of a subquery in FROM by its expression, which may be constant.
	equal := g.columnsEqual(rows.columns, slices.DeleteFunc(slices.Clone(s.columns), func(c rowExpr) bool { return !c.stored }))
	if equal == nil {
		return nil
	}
	result := g.inClause("correlated", always, func() *node { return g.expr(rows, k, 2) })
	text := "(select c1 from (select @ from " + t.name + " " + alias + " where " + equal.String() + " offset 0) " + g.newAlias() + " (c1) order by 1 limit 1)"
	return expr(k, text, result)
}

// compareCalls reports whether the log of PhantomDB's current transaction differs from PostgreSQL's, and then fills in d's answers.
func (c *comparison) compareCalls(d *difference, want corpus.Answer) bool {
	rows, err := c.runRecovered(readLog)
	if err != nil {
		c.t.Fatalf("%s: %v", readLog, err)
	}
	ours, theirs := argumentsBySite(corpus.FormatCopy(rows)), argumentsBySite(want.Rows)
	for _, site := range slices.Sorted(maps.Keys(theirs)) {
		if ours[site] == nil && !strings.HasPrefix(site, mustCall) {
			continue
		}
		if !slices.Equal(ours[site], theirs[site]) {
			d.ours = fmt.Sprintf("calls of %q with %q", site, ours[site])
			d.theirs = fmt.Sprintf("calls of %q with %q", site, theirs[site])
			return true
		}
	}
	return false
}

// argumentsBySite returns the sorted arguments of each site in the rows of the log.
func argumentsBySite(log []string) map[string][]string {
	sites := map[string][]string{}
	for _, line := range slices.Sorted(slices.Values(log)) {
		site, argument, _ := strings.Cut(line, "\t")
		sites[site] = append(sites[site], argument)
	}
	return sites
}

package differential_test

import (
	"flag"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

var logsRefusals = flag.Bool("refusals", false, "log the statements of mixed sessions that only PhantomDB refuses")

// A verdict says how PhantomDB differs.
type verdict string

const (
	showsMore     verdict = "shows rows that PostgreSQL does not"
	answerDiffers verdict = "misses rows, or counts other rows"
	stateDiffers  verdict = "leaves other rows or definitions, as a superuser sees them"
	accepts       verdict = "accepts what PostgreSQL refuses"
	refuses       verdict = "refuses what PostgreSQL accepts"
	breaks        verdict = "has an internal error"
)

// A mismatch is a difference from PostgreSQL.
type mismatch struct {
	difference
	verdict verdict
}

// A tally counts statements by their outcome.
type tally struct{ succeeded, failed, refused, open int }

// A lockstep runs one session on both servers, and keeps their states equal. PostgreSQL tries each statement first, in a transaction.
// It commits only if PhantomDB succeeds too, so the session goes on after a refusal.
type lockstep struct {
	servers
	// toleratesRefusals selects the oracle for privileges: PhantomDB may refuse anything, but may not show or change more.
	toleratesRefusals bool
	// defersStates leaves the comparison of states to finish.
	defersStates bool

	client, observer struct{ ours, reference *connection }
	steps            []step
	objects          objects // nil if a statement may have changed them
	hasStalePlans    bool
	tally            tally
	// The session goes on after a mismatch that leaves the states equal, so that one fault does not hide the others. It also goes on after
	// a statement that only PhantomDB permits, to show what a role gains by it.
	mismatches               []*mismatch
	hasEnded, hasGainedRight bool
}

type servers struct{ ours, reference *server }

const (
	mixedDatabase = "mixed"
	superuser     = "boss"
)

// begin replaces the database and the roles of the previous session.
func (s servers) begin(toleratesRefusals bool) *lockstep {
	for _, side := range []*server{s.ours, s.reference} {
		side.admin.mustAsk("drop database if exists " + mixedDatabase + " with (force)")
		side.admin.mustAsk("drop role if exists boss, ann, bob, staff")
		side.admin.mustAsk("create role boss superuser login; create role staff; create role ann login in role staff; create role bob login")
		side.admin.mustAsk("create database " + mixedDatabase + " owner boss")
	}
	l, boss := &lockstep{servers: s, toleratesRefusals: toleratesRefusals}, login{database: mixedDatabase, user: superuser}
	l.client.ours, l.client.reference = s.ours.mustLogIn(boss), s.reference.mustLogIn(boss)
	l.observer.ours, l.observer.reference = s.ours.mustLogIn(boss), s.reference.mustLogIn(boss)
	return l
}

// finish ends the session, and returns its mismatches.
func (l *lockstep) finish() []*mismatch {
	if !l.hasEnded && l.client.reference.isInBlock() {
		l.onBoth("rollback")
	}
	l.compareRows()
	if !l.hasGainedRight {
		l.compareState(definitionQueries)
	}
	for _, c := range []*connection{l.client.ours, l.client.reference, l.observer.ours, l.observer.reference} {
		c.close()
	}
	return l.mismatches
}

var (
	// loginStep is psql's command, so that psql can run a printed session.
	loginStep        = regexp.MustCompile(`^\\connect -reuse-previous=on "user=(\w+) options='(.*)'"$`)
	controlStep      = regexp.MustCompile(`^(begin|savepoint|rollback)\b`)
	rowsStep         = regexp.MustCompile(`^(select|insert|update|delete|merge)\b`)
	keepsRowsStep    = regexp.MustCompile(`^(set|reset|grant|revoke|create (function|view|policy|trigger|operator))\b`)
	anyStep          = regexp.MustCompile(``)
	keepsObjectsStep = regexp.MustCompile(`^(set (search_path|timezone)|create function (ann|bob)\.)`)
	callsWriterStep  = regexp.MustCompile(`^select (write_|set_config)`)
)

// run runs a statement on both servers, unless the session has ended.
func (l *lockstep) run(sql string) {
	if l.hasEnded {
		return
	}
	l.steps = append(l.steps, step{sql: sql})
	if m := loginStep.FindStringSubmatch(sql); m != nil {
		l.logIn(login{mixedDatabase, m[1], m[2]})
		return
	}
	if controlStep.MatchString(sql) {
		l.control(sql)
		return
	}

	// 1. PostgreSQL tries the statement, with the constraints that are checked at the end.
	wasInBlock := l.client.reference.isInBlock()
	trial, _, err := parse.CutShardClause(sql)
	require.NoError(l.ours.t, err, sql)
	if sql == "commit" {
		trial = "set constraints all immediate"
	} else if !wasInBlock {
		trial = "begin; " + trial + "; set constraints all immediate"
	}
	if l.hasStalePlans { // PostgreSQL keeps the plans of a function even if its names now mean something else
		l.client.reference.mustAsk("discard plans")
	}
	want := l.client.reference.ask(trial)
	l.hasStalePlans = !rowsStep.MatchString(sql)
	if isOpen(sql, want) {
		l.tally.open++
		l.undo(wasInBlock && sql != "commit")
		return
	}

	// 2. PhantomDB runs it, and PostgreSQL follows. If the statement is ill-formed, PhantomDB must not commit it either.
	isIllFormed := strings.HasPrefix(want.code(), "42") && want.code() != string(sqlstate.InsufficientPrivilege) && !l.hasGainedRight
	if isIllFormed && !wasInBlock {
		l.client.ours.mustAsk("begin")
	}
	got := l.client.ours.ask(sql)
	switch {
	case got.err != nil || want.err != nil:
		l.undo(wasInBlock && sql != "commit")
	case !wasInBlock || sql == "commit":
		l.client.reference.mustAsk("commit")
	}
	if got.err == nil && !rowsStep.MatchString(sql) && !keepsObjectsStep.MatchString(sql) {
		l.objects = nil
	}

	// 3. Compare its answer, and what it has stored.
	if v := l.judge(sql, got, want); v != "" {
		l.report(v, got, want)
		isUndone := got.err != nil || isIllFormed
		l.hasEnded = !isUndone && !isQuery(sql) && !l.hasGainedRight
	}
	if got.err == nil && !isQuery(sql) && !keepsRowsStep.MatchString(sql) && !l.defersStates && !l.client.reference.isInBlock() {
		l.compareRows()
	}
}

func isQuery(sql string) bool {
	return strings.HasPrefix(sql, "select") && !callsWriterStep.MatchString(sql)
}

// quirks are the errors of PostgreSQL that PhantomDB need not have, with the statements that may get them.
var quirks = map[sqlstate.Code]*regexp.Regexp{
	sqlstate.FeatureNotSupported: anyStep,
	sqlstate.ProgramLimit:        anyStep,
	sqlstate.StatementTooComplex: anyStep,
	sqlstate.InternalError:       anyStep,
	// It alters no table with pending trigger events.
	sqlstate.ObjectInUse: anyStep,
	// It takes fewer functions as immutable, and expands policies when it checks a body.
	sqlstate.InvalidObjectDefinition: anyStep,
	// It evaluates the constants of a generated column before they have a collation.
	"42P22": regexp.MustCompile(`generated always`),
	// It finds out early that a body writes to a view that is not updatable.
	sqlstate.NotInPrerequisiteState: regexp.MustCompile(`^create function`),
	// It finds out early that policies apply to a body.
	sqlstate.InsufficientPrivilege: regexp.MustCompile(`^create function.* set row_security = off`),
	// In a child, these commands run in another order than in its parent.
	sqlstate.UndefinedColumn: regexp.MustCompile(`alter table.* (add .* set not null|drop (default|not null).*, drop )`),
	// A check stays inherited after its parent has lost it with a column that the child keeps.
	sqlstate.InvalidTableDefinition: regexp.MustCompile(`drop constraint t\d+_\w*check`),
	// It checks a key after each row, not after the statement.
	sqlstate.UniqueViolation: regexp.MustCompile(`^(update|select write_)`),
}

// isOpen reports whether PostgreSQL's answer leaves PhantomDB's open.
func isOpen(sql string, want answer) bool {
	steps := quirks[sqlstate.Code(want.code())]
	return steps != nil && steps.MatchString(sql)
}

// deliberateRefusals are the messages of deliberate differences.
var deliberateRefusals = regexp.MustCompile(strings.Join([]string{
	`cannot (insert into|update|delete from) view`, // after a change of its table's columns
	`must be generated as in its parent`,           // PostgreSQL 15 merges a new generated column with a child's plain one
	`cannot change materialized view`,              // at the creation of a function, not at its call
}, "|"))

// isClearRefusal reports whether an error says that PhantomDB cannot do something, at all or now.
func isClearRefusal(err error) bool {
	switch sqlstate.Of(err) {
	case sqlstate.FeatureNotSupported, sqlstate.ProgramLimit, sqlstate.ActiveTransaction, sqlstate.ObjectInUse, sqlstate.SerializationFailure:
		return true
	}
	return deliberateRefusals.MatchString(err.Error())
}

// judge compares two answers, and returns "" if they agree.
func (l *lockstep) judge(sql string, got, want answer) verdict {
	if callsWriterStep.MatchString(sql) { // its result says nothing
		got.rows, want.rows = nil, nil
	}
	switch {
	case strings.HasPrefix(got.code(), "XX"):
		return breaks
	case got.err != nil && want.err != nil: // either may report another of its errors first
		l.tally.failed++
	case got.err != nil && (l.toleratesRefusals || isClearRefusal(got.err)):
		l.tally.refused++
		if *logsRefusals {
			l.ours.t.Logf("refused: %v: %s", got.err, sql)
		}
	case got.err != nil:
		return refuses
	case len(without(got.rows, want.rows)) > 0:
		return showsMore
	case want.err != nil && rowsStep.MatchString(sql) && got.changed == 0 && !callsWriterStep.MatchString(sql):
		l.tally.open++ // without a row, an expression need not be evaluated
	case want.err != nil && l.hasGainedRight: // only its effects count now
	case want.code() == string(sqlstate.InsufficientPrivilege):
		l.hasGainedRight = true
		return accepts
	case want.err != nil:
		return accepts
	case !got.equals(want):
		return answerDiffers
	default:
		l.tally.succeeded++
	}
	return ""
}

// without returns the rows that are left if each of the others cancels one.
func without(rows, others []string) []string {
	rows = slices.Clone(rows)
	for _, other := range others {
		if i := slices.Index(rows, other); i >= 0 {
			rows = slices.Delete(rows, i, i+1)
		}
	}
	return rows
}

func (l *lockstep) report(v verdict, got, want answer) {
	l.mismatches = append(l.mismatches, &mismatch{difference{session{steps: slices.Clone(l.steps)}, got, want}, v})
}

// objectName matches the generated name of a relation or a function.
var objectName = regexp.MustCompile(`\b([tv]|[a-z]+_)\d+\b`)

// symptom is equal for mismatches that probably have one cause: they have the same errors, or wrong rows from the same object.
func (m *mismatch) symptom(seed uint64) string {
	if m.verdict == accepts || m.verdict == refuses || m.verdict == breaks {
		return fmt.Sprint(m.verdict, m.got.code(), m.want.code())
	}
	return fmt.Sprint(m.verdict, seed, objectName.FindString(m.lastStatement()))
}

func (m *mismatch) lastStatement() string { return m.steps[len(m.steps)-1].sql }

// onBoth runs a statement that controls a transaction, and reports whether it succeeds on both servers.
func (l *lockstep) onBoth(sql string) bool {
	if strings.HasPrefix(sql, "rollback") {
		l.objects, l.hasStalePlans = nil, true
	}
	got, want := l.client.ours.ask(sql), l.client.reference.ask(sql)
	return got.err == nil && want.err == nil
}

func (l *lockstep) control(sql string) {
	if !l.onBoth(sql) {
		l.onBoth("rollback")
	}
}

// undo takes both servers back to a common state after a failure: to the latest savepoint, or else out of the transaction.
func (l *lockstep) undo(isInBlock bool) {
	switch {
	case isInBlock:
		l.control("rollback to s")
	case l.client.ours.isInBlock() || l.steps[len(l.steps)-1].sql == "commit":
		l.onBoth("rollback")
	default:
		l.client.reference.mustAsk("rollback")
	}
}

// logIn replaces the client's connections.
func (l *lockstep) logIn(as login) {
	reference, want := l.reference.logIn(as)
	ours, got := l.ours.logIn(as)
	if v := l.judge("", answer{err: got}, answer{err: want}); v != "" {
		l.report(v, answer{err: got}, answer{err: want})
	}
	if got != nil {
		if want == nil {
			reference.close()
		}
		return
	}
	if want != nil {
		reference = l.reference.mustLogIn(login{database: as.database, user: as.user})
	}
	for _, c := range []*connection{l.client.ours, l.client.reference} {
		c.ask("rollback")
		c.ask("discard temp") // a server would drop them while the session goes on
		c.close()
	}
	l.client.ours, l.client.reference, l.objects = ours, reference, nil
}

// compareRows compares the rows of all permanent tables.
func (l *lockstep) compareRows() {
	if l.hasEnded {
		return
	}
	var queries []string
	for _, table := range l.catalog()["stored"] {
		queries = append(queries, fmt.Sprintf("select '%s', * from only %[1]s", table))
	}
	l.compareState(queries)
}

// definitionQueries show who may do what, and what follows from the commands on a parent.
var definitionQueries = []string{
	`select relname, relkind, pg_get_userbyid(relowner), relrowsecurity, relforcerowsecurity, r, p, has_table_privilege(r, c.oid, p)
		from pg_class c, unnest(array['ann', 'bob']) r, unnest(array['select', 'insert', 'update', 'delete']) p
		where relnamespace = 'public'::regnamespace and relkind in ('r', 'p', 'v', 'm')`,
	`select relname, attname, format_type(atttypid, atttypmod), attnotnull, atthasdef from pg_class c join pg_attribute on attrelid = c.oid
		where relnamespace = 'public'::regnamespace and relkind in ('r', 'p') and attnum > 0 and not attisdropped`,
	`select proname, pg_get_userbyid(proowner), prosecdef, has_function_privilege('ann', oid, 'execute') from pg_proc where pronamespace = 'public'::regnamespace`,
	`select relname, inhparent::regclass from pg_inherits join pg_class c on c.oid = inhrelid where relkind in ('r', 'p') and relpersistence = 'p'`,
	`select relname, tgname, tgenabled from pg_trigger join pg_class c on c.oid = tgrelid where not tgisinternal and relpersistence = 'p'`,
	`select tablename, policyname, cmd from pg_policies where schemaname = 'public'`,
}

// compareState runs queries as a superuser with the default settings, and compares the answers.
func (l *lockstep) compareState(queries []string) {
	if l.hasEnded {
		return
	}
	sql := strings.Join(queries, "; ")
	if got, want := l.observer.ours.ask(sql), l.observer.reference.mustAsk(sql); !got.equals(want) {
		l.report(stateDiffers, got, want)
		l.hasEnded = true
	}
}

// catalog returns the objects as the client sees them on PostgreSQL.
func (l *lockstep) catalog() objects {
	if l.objects == nil {
		l.objects = readObjects(l.client.reference)
	}
	return l.objects
}

// shrink removes the steps that a mismatch does not need.
func (m *mismatch) shrink(s servers, toleratesRefusals bool) *mismatch {
	removeSteps(m.steps, 200, func(less []step) []step {
		l := s.begin(toleratesRefusals)
		l.defersStates = true
		for _, st := range less {
			l.run(st.sql)
		}
		for _, next := range l.finish() {
			hasSameErrors := next.got.code() == m.got.code() && next.want.code() == m.want.code()
			if hasSameErrors && next.verdict == m.verdict && next.lastStatement() == m.lastStatement() {
				m = next
				return m.steps
			}
		}
		return nil
	})
	return m
}

func (m *mismatch) String() string {
	var b strings.Builder
	for _, st := range m.steps {
		if loginStep.MatchString(st.sql) {
			fmt.Fprintln(&b, st.sql)
		} else {
			fmt.Fprintln(&b, st)
		}
	}
	describe := func(a, other answer) string {
		if a.err != nil {
			return a.err.Error()
		}
		own := without(a.rows, other.rows)
		return fmt.Sprintf("%d changed, %d rows, of which only here: %q", a.changed, len(a.rows), own[:min(5, len(own))])
	}
	return fmt.Sprintf("%sPhantomDB %s\nis       %s\nexpected %s", &b, m.verdict, describe(m.got, m.want), describe(m.want, m.got))
}

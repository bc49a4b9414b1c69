package query_test

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/answers"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

var retryKinds = []query.Retry{query.RetryStale, query.RetryAborted, query.RetryForward}

// bootForRetries starts the smallest cluster that has a kind of retry.
func bootForRetries(t *testing.T, kind query.Retry) *testCluster {
	if kind == query.RetryForward {
		return boot(t, 2, 0)
	}
	return boot(t, 1, 0)
}

// The recorded scripts keep PostgreSQL's answers if their statements are retried. The seed chooses a twelfth of the pairs of a script
// and a kind of retry; PHANTOM_MODE=standard runs all.
func TestScriptsUnderForcedRetries(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	for i, f := range slices.Concat(answers.Scripts(t, "testdata"), answers.Scripts(t, "testdata/schema")) {
		for k, kind := range retryKinds {
			if f.Name == "expressions" || (harness.CurrentMode() != harness.ModeStandard && (harness.Seed()+uint64(i+4*k))%12 != 0) {
				continue
			}
			virtualtime.Run(t, f.Name+"/"+string(kind), func(t *testing.T) {
				time.Sleep(time.Until(time.Date(2030, time.January, 1, 12, 0, 0, 0, time.UTC))) // scripts compare the clock with dates
				t.Logf("seed %d (PHANTOM_SEED)", harness.Seed())
				random, forced := rand.New(rand.NewPCG(harness.Seed(), uint64(i))), 0
				s := bootForRetries(t, kind).Sessions(t)[0]
				if kind == query.RetryStale {
					require.NoError(t, s.SetInitial("default_transaction_isolation", "read committed"))
				}
				f.Compare(t, func(sql string) ([][]value.Value, error) {
					// The first attempt fails at its first point, and two more at later ones.
					points, failing := 0, []int{1, 2 + random.IntN(4), 6 + random.IntN(20)}
					s.ForceRetries(kind, func(hasDrawn bool) bool {
						points++
						// The answers have no gaps. After a RESTART, hasDrawn misses calls that end at the session's last number.
						if hasDrawn || strings.HasPrefix(sql, "select nextval(") || !slices.Contains(failing, points) {
							return false
						}
						forced++
						return true
					})
					r, err := s.Run(t.Context(), sql)
					if err != nil {
						return nil, err
					}
					return r.Rows, nil
				})
				require.True(t, forced > 0 || kind == query.RetryForward, "no statement was retried")
			})
		}
	}
}

// The parts of TestRandomRetries. Each # becomes 1 or 2, and each [a|b] one of its choices.
var (
	// sessionEffects are statements of PL/pgSQL that change a session or its transaction.
	sessionEffects = []string{
		"perform set_config('app.v#', concat(current_setting('app.v#', true), 'x'), [true|false])",
		"set [local|session] time zone [1|2|3]",
		"perform pg_advisory_[lock|lock_shared|xact_lock](#)",
		"perform note(pg_advisory_unlock[|_shared](#)::text)",
		"perform pg_advisory_unlock_all()",
		"perform pg_notify('events', 'n#' || (select count(*) from notes))",
		"execute '[listen|unlisten] channel#'",
		"execute 'prepare p# as select #'",
		"execute 'deallocate [p1|p2|all]'",
		"execute 'declare c# cursor [|with hold] for select 1'",
		"set constraints all [immediate|deferred]",
		"insert into child values (10 + (select count(*) from parent)); insert into parent values (10 + (select count(*) from parent))",
		"perform note((currval('numbers') = (select n from drawn))::text); update drawn set n = nextval('numbers')",
		"create temporary table scratch# (n int)",
		"update parent set n = n + 1 where id = #",
	}
	// effectCallers are statements that cause such effects.
	effectCallers = []string{
		"select effect#()",
		"select effect#() from parent where id <= 2 for update",
		"do $$ begin perform effect1(); perform effect2(); end $$",
		"update watched set n = n + 1 returning n",
		"insert into watched values (1, 0) on conflict (id) do update set n = watched.n + 1 returning n",
		"with changed as (update watched set n = n + 1 returning n) select n, effect#() from changed",
		"update parent set n = length(set_config('app.v1', concat(current_setting('app.v1', true), 'y'), false)) where id = 1 returning n",
		"select pg_[try_advisory_lock|advisory_unlock](id) from parent where id = #",
	}
	// sessionState are queries that show them.
	sessionState = []string{
		"select current_setting('app.v1', true), current_setting('app.v2', true), current_setting('timezone')",
		"select * from notes order by id", "select * from parent order by id", "select count(*) from child",
		"select name, statement from pg_prepared_statements order by 1", "select name from pg_cursors order by 1", "select pg_listening_channels() order by 1",
		"select objid, mode from pg_locks where locktype = 'advisory' and objid in (1, 2) order by 1, 2",
	}
	choicePattern = regexp.MustCompile(`#|\[[^\]]*\]`)
)

// randomEffects returns the definitions of two functions and a trigger, and a session that calls them.
func randomEffects(random *rand.Rand, round uint64) (definitions, session []string) {
	oneOf := func(list ...string) string {
		return choicePattern.ReplaceAllStringFunc(list[random.IntN(len(list))], func(p string) string {
			if p == "#" {
				return strconv.Itoa(1 + random.IntN(2))
			}
			choices := strings.Split(p[1:len(p)-1], "|")
			return choices[random.IntN(len(choices))]
		})
	}
	// A round has a few neighbors of the list, so that they meet each other.
	effects := slices.Repeat(sessionEffects, 2)[round%uint64(len(sessionEffects)):][:2+random.IntN(3)]
	for _, head := range []string{"effect1() returns int", "effect2() returns int", "on_change() returns trigger"} {
		var body strings.Builder
		body.WriteString(oneOf("[|perform note_state(); |perform note_state(); ]"))
		for range 2 + random.IntN(4) {
			effect := oneOf(effects...)
			if mayFail := strings.HasPrefix(effect, "execute") || strings.HasPrefix(effect, "create"); mayFail || random.IntN(4) == 0 {
				effect = "begin " + effect + "; exception when syntax_error or feature_not_supported then raise; when others then perform note(sqlstate); end"
			}
			body.WriteString(effect + "; ")
		}
		definitions = append(definitions, fmt.Sprintf("create or replace function %s language plpgsql as $$ begin %sreturn null; end $$", head, &body))
	}
	definitions = append(definitions, oneOf("create or replace trigger on_change [before update on watched|after update on watched for each row] execute function on_change()"))
	for range 3 {
		if random.IntN(2) == 0 {
			session = append(session, oneOf(effectCallers...))
		} else {
			session = append(session, "begin", oneOf(effectCallers...), oneOf(effectCallers...), sessionState[0], oneOf("commit", "commit", "rollback"))
		}
	}
	// The counts of the locks show only when they are released.
	return definitions, slices.Concat(session, sessionState, []string{
		"select i % 2, count(*) filter (where pg_advisory_unlock(1 + i % 2)), count(*) filter (where pg_advisory_unlock_shared(1 + i % 2)) from generate_series(1, 60) i group by 1 order by 1",
	})
}

// Functions and triggers that change their session have the same effects whether or not their statements are retried.
// PHANTOM_MODE=standard runs more rounds.
func TestRandomRetries(t *testing.T) {
	t.Parallel()
	rounds := uint64(slowtest.Rounds(1, 2) * len(sessionEffects))
	if harness.CurrentMode() == harness.ModeStandard {
		rounds = 500
	}
	for k, kind := range retryKinds {
		virtualtime.Run(t, string(kind), func(t *testing.T) {
			w, forced := bootForRetries(t, kind), 0
			owner := w.Sessions(t)[0]
			sqltest.RunEach(t, owner, "create table parent (id int primary key, n int default 0)", "create table watched (id int primary key, n int)",
				"create table child (id int references parent deferrable initially deferred)", "create table notes (id int primary key, note text)",
				"create table drawn (n bigint)", "create sequence numbers",
				"create function note(text) returns void language sql as 'insert into notes select count(*), $1 from notes'",
				`create function note_state() returns void language plpgsql as $$ begin
					insert into child values (0);
					delete from child where id = 0;
					perform note(concat_ws('/', current_setting('app.v1', true), current_setting('app.v2', true), current_setting('timezone')));
				exception when foreign_key_violation then perform note('immediate'); end $$`)
			for round := range rounds {
				if !slowtest.IsSampled(harness.Seed(), 2, int(round), k) { // consecutive rounds share effects
					continue
				}
				seed := harness.Seed() + round
				random := rand.New(rand.NewPCG(seed, uint64(k)))
				definitions, session := randomEffects(random, seed)
				sqltest.RunEach(t, owner, definitions...)
				level, engine := "read committed", w.Engines[random.IntN(len(w.Engines))]
				if kind != query.RetryStale && random.IntN(2) == 0 {
					level = "serializable"
				}
				points := make([]int, len(session)) // at which each statement could fail
				transcript := func(retries int) (lines []string) {
					s := engine.Session()
					defer s.Close(t.Context())
					sqltest.RunEach(t, s, "delete from child", "delete from parent", "delete from watched", "delete from notes", "delete from drawn",
						"insert into parent values (1), (2)", "insert into watched values (1, 0)", "insert into drawn values (nextval('numbers'))",
						"set default_transaction_isolation = '"+level+"'")
					if retries == 0 {
						run(t, s, "set statement_forwarding = off")
					}
					for i, sql := range session {
						// The first attempt fails at its end, and the others at any point. The probe watches only up to the first write.
						left, next := retries, points[i]
						if kind == query.RetryForward {
							next = 1 + random.IntN(2)
						}
						s.ForceRetries(kind, func(bool) bool {
							if retries == 0 {
								points[i]++
							}
							next--
							if left == 0 || next > 0 {
								return false
							}
							next = 1 + random.IntN(points[i]+1)
							left--
							forced++
							return true
						})
						r, err := s.Run(t.Context(), sql)
						if err != nil {
							require.NotContains(t, []sqlstate.Code{sqlstate.SyntaxError, sqlstate.FeatureNotSupported, sqlstate.InternalError}, sqlstate.Of(err), "%s: %v", sql, err)
							lines = append(lines, sql+": !"+string(sqlstate.Of(err)))
						} else {
							lines = append(lines, sql+": "+strings.Join(rows(r), ", "))
						}
					}
					return lines
				}
				require.Equal(t, transcript(0), transcript(3), "PHANTOM_SEED=%d at %s with\n%s", seed, level, strings.Join(definitions, ";\n"))
			}
			require.Positive(t, forced, "no statement was retried")
		})
	}
}

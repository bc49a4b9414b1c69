package settings_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/query/internal/state/settings"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A change is one SET or RESET. An empty name means RESET ALL, and an empty text RESET.
type change struct {
	name, text string
	local      bool
}

// A model keeps the changes that are in effect, and replays them for each read. To undo changes, it truncates the log.
type model struct {
	initial map[string]string
	log     []change
}

func (m *model) values() map[string]string {
	values := maps.Clone(m.initial)
	for _, c := range m.log {
		for _, name := range names {
			resets := c.name == name || c.name == "" && name != settings.Role && name != settings.SessionAuthorization ||
				c.name == settings.SessionAuthorization && name == settings.Role
			if resets {
				values[name] = m.initial[name]
			}
		}
		if c.text != "" {
			values[c.name] = c.text
		}
	}
	maps.DeleteFunc(values, func(_, text string) bool { return text == "" })
	return values
}

// end ends a transaction that began when the log had start entries.
func (m *model) end(start int, commit bool) {
	if !commit {
		m.log = m.log[:start]
	}
	m.log = slices.DeleteFunc(m.log, func(c change) bool { return c.local })
}

var names = []string{"app.a", "app.b", settings.Role, settings.SessionAuthorization}

// A modelCheck applies random steps to a State and its model, and compares them after each.
type modelCheck struct {
	t     *testing.T
	rng   *rand.Rand
	state settings.State
	model model
}

func (c *modelCheck) compare(step string) {
	c.t.Helper()
	require.Equal(c.t, c.model.values(), map[string]string(c.state.Now()), "after %s, with the log %v", step, c.model.log)
}

func (c *modelCheck) changeSome() {
	for range c.rng.IntN(3) {
		next := change{names[c.rng.IntN(len(names))], strconv.Itoa(c.rng.IntN(100)), c.rng.IntN(3) == 0}
		switch c.rng.IntN(8) {
		case 0:
			next = change{}
		case 1:
			next.text = ""
		}
		c.state.Change(next.name, next.text, next.text != "", next.local)
		c.model.log = append(c.model.log, next)
		c.compare("a change")
	}
}

// runSavepoint changes settings under nested savepoints, and rolls back to half of them.
func (c *modelCheck) runSavepoint() {
	mark, start := c.state.Mark(), len(c.model.log)
	c.changeSome()
	if c.rng.IntN(2) == 0 {
		c.runSavepoint()
	}
	c.state.Begin() // as a restart of the transaction does
	if c.rng.IntN(2) == 0 {
		c.state.RollbackTo(mark)
		c.model.log = c.model.log[:start]
	}
	c.compare("a savepoint")
	c.changeSome()
}

func TestStateEqualsReplayOfSurvivingChanges(t *testing.T) {
	seed := harness.Seed()
	t.Logf("seed %d (PHANTOM_SEED)", seed)
	rng := rand.New(rand.NewPCG(seed, 1))
	for range 100 {
		c := modelCheck{t: t, rng: rng, model: model{initial: map[string]string{"app.a": "initial"}}}
		require.NoError(t, c.state.SetInitial("App.A", "initial"))
		for range 10 {
			start, commit := len(c.model.log), rng.IntN(2) == 0
			c.changeSome() // these changes are pending
			if rng.IntN(3) == 0 {
				c.state.EndPending(commit)
			} else {
				c.state.Begin()
				c.state.AdoptPending()
				c.runSavepoint()
				if commit {
					c.state.Commit()
				}
				c.state.End()
			}
			c.model.end(start, commit)
			c.compare(fmt.Sprint("an end with commit=", commit))
		}
	}
}

func TestPendingChangesOutliveTransactionThatDoesNotAdoptThem(t *testing.T) {
	for commit, want := range map[bool]string{true: "pending", false: ""} {
		var s settings.State
		s.Change("app.a", "pending", true, false)
		s.Begin()
		s.EndPending(false) // has no effect in a transaction
		s.End()
		require.Equal(t, "pending", s.Now().Get("app.a"))
		s.EndPending(commit)
		require.Equal(t, want, s.Now().Get("app.a"))
	}
}

func TestValuesAreImmutable(t *testing.T) {
	var s settings.State
	s.Change("app.a", "1", true, false)
	s.Change(settings.Role, "reader", true, false)
	snapshot := s.Now()
	restore := s.Override("app.a", "2")
	require.Equal(t, "2", s.Now().Get("app.a"))
	restore()
	require.Equal(t, "1", s.Now().Get("app.a"))
	s.Change(settings.Role, "", false, false)
	s.Change("", "", false, false)
	require.Equal(t, settings.Values{"app.a": "1", settings.Role: "reader"}, snapshot)
}

func TestRestoreLocalKeepsSessionChangesAndOtherSettings(t *testing.T) {
	var s settings.State
	s.Begin()
	s.Change("app.local", "outer", true, true)
	mark := s.Mark()
	for _, name := range []string{"app.local", "app.unset", "app.other"} {
		s.Change(name, "inner", true, true)
	}
	s.Change("app.session", "inner", true, false)
	for _, name := range []string{"app.local", "app.unset", "app.session"} {
		s.RestoreLocal(name, mark)
	}
	require.Equal(t, settings.Values{"app.local": "outer", "app.other": "inner", "app.session": "inner"}, s.Now())
}

func TestRefusedInitialValueChangesNothing(t *testing.T) {
	var s settings.State
	for name, code := range map[string]sqlstate.Code{
		"session_authorization": sqlstate.CannotChangeNow,
		"statement_timeout":     sqlstate.InvalidParameterValue,
		"no_such_setting":       sqlstate.UndefinedObject,
	} {
		require.Equal(t, code, sqlstate.Of(s.SetInitial(name, "admin")), name)
		require.Empty(t, s.Now(), name)
	}
}

// Sessions share a plan if their keys are equal.
func TestPlanKeysDifferExactlyIfPlansCan(t *testing.T) {
	keyOf := func(name, text string) string {
		var s settings.State
		require.NoError(t, s.SetInitial(name, text))
		return string(s.Now().AppendPlanKey(nil))
	}
	seen := map[string][2]string{"": {"the defaults"}}
	for _, set := range [][2]string{
		{"timezone", "Europe/Berlin"}, {"timezone", "Asia/Tokyo"}, {"datestyle", "German"}, {"datestyle", "SQL, DMY"}, {"datestyle", "SQL, MDY"},
		{"intervalstyle", "iso_8601"}, {"extra_float_digits", "0"}, {"extra_float_digits", "-3"}, {"search_path", "a"}, {"search_path", "a, b"},
	} {
		key := keyOf(set[0], set[1])
		require.NotContains(t, seen, key, "%v has the key of %v", set, seen[key])
		seen[key] = set
	}
	for name, text := range map[string]string{"timezone": "UTC", "intervalstyle": "postgres", "lock_timeout": "1s", "app.a": "1"} {
		require.Empty(t, keyOf(name, text), name)
	}
}

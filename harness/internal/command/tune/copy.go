package tune

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"os"
	"runtime"
	"slices"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
	"github.com/phantomdb/phantomdb/harness/internal/study/dbcopy"
)

// A tunedCopy is a copy of the user's database with the values of its knobs.
type tunedCopy struct {
	dbcopy.Copy
	knobs  []knob
	values map[string]string
	// dueRestarts is the number of calls of set that restart the server whatever they change.
	dueRestarts int
	// searchPath is that of the user's sessions. The expressions of their plans rely on it.
	searchPath string
}

// openCopy copies the user's database. It adds what the user must know of the copy to r. The caller closes the copy after an error too.
func openCopy(ctx context.Context, s *dbcopy.Source, o *options, role string, r *report) (_ *tunedCopy, err error) {
	if !o.isDisposable && !sqladdress.IsLocal(s.Config) {
		r.note("The copy ran on this machine. On the server's hardware the gains differ, those of settings most: --disposable measures on a server like it.")
	}
	c, how := &tunedCopy{}, dbcopy.Options{IsDisposable: o.isDisposable, Statements: o.trials.Statements(), Note: r.note}
	if !o.isDisposable { // there the user may not be allowed to act as another
		how.Role = role
	}
	if s.IsPhantomDB && !o.isDisposable {
		c.knobs = nodeKnobs(o.memoryBytes, runtime.NumCPU(), os.Getenv)
		how.Node = c.serverValues(nil)
	}
	if c.Copy, err = dbcopy.Open(ctx, s, how); err != nil {
		return c, err
	}
	if c.searchPath, err = dbcopy.SearchPath(ctx, c.Config()); err != nil {
		return c, err
	}
	list := postgresSettings
	if s.IsPhantomDB {
		list = phantomSettings
	}
	mayChange := func(name string, x dbcopy.Setting) bool {
		if !o.isDisposable {
			return name != forwardingSetting
		}
		return x.Context == "user" || (s.IsSuperuser && slices.Contains(dbcopy.ReloadedSettings, name))
	}
	return c, sqladdress.With(ctx, c.Admin(), func(conn *pgconn.PgConn) error {
		c.knobs = append(knobsOf(list, s, o.trials.Clients(), mayChange, func(name, value string) bool {
			_, err := sqlrows.Query(ctx, conn, "select set_config($1, $2, true)", []byte(name), []byte(value))
			answer, ok := errors.AsType[*pgconn.PgError](err)
			return !ok || answer.Code != "22023" // others only say that a session cannot set it
		}), c.knobs...)
		return nil
	})
}

// config returns the configuration of the user's sessions, with the current values of their knobs.
func (c *tunedCopy) config() *pgconn.Config {
	config := c.Config()
	for _, k := range c.knobs {
		if k.Scope == perSession {
			config.RuntimeParams[k.Name] = cmp.Or(c.values[k.Name], k.Values[k.Current])
		}
	}
	return config
}

// alter runs a change of the schema.
func (c *tunedCopy) alter(ctx context.Context, statements ...string) error {
	config := c.Admin()
	config.RuntimeParams["search_path"] = c.searchPath
	return dbcopy.Execute(ctx, config, statements...)
}

// serverValues returns the value of each knob that sessions do not set: that in values, or else that of the user's server.
func (c *tunedCopy) serverValues(values map[string]string) map[string]string {
	all := map[string]string{}
	for _, k := range c.knobs {
		if value := cmp.Or(values[k.Name], k.Values[k.Current]); value == unset {
			all[k.Name] = ""
		} else if k.Scope != perSession {
			all[k.Name] = value
		}
	}
	return all
}

// settings returns the values that a configuration gives knobs.
func (c configuration) settings() map[string]string {
	values := map[string]string{}
	for _, one := range c {
		if one.setting != "" {
			values[one.setting] = one.value
		}
	}
	return values
}

// needsRestart reports whether the server must restart to go from some values of knobs to others.
func (c *tunedCopy) needsRestart(from, to map[string]string) bool {
	return slices.ContainsFunc(c.knobs, func(k knob) bool { return k.needsRestart() && from[k.Name] != to[k.Name] })
}

// prepareComparison makes both runs of a pair follow a restart, if one of them must. Otherwise only one would begin with cold caches.
func (c *tunedCopy) prepareComparison(a, b configuration) {
	if c.needsRestart(c.values, a.settings()) || c.needsRestart(c.values, b.settings()) {
		c.dueRestarts = 2
	}
}

// set gives some knobs a value, and the others that of the user's server.
func (c *tunedCopy) set(ctx context.Context, values map[string]string) error {
	old, changed := c.serverValues(c.values), c.serverValues(values)
	maps.DeleteFunc(changed, func(name, value string) bool { return value == old[name] })
	restarts := c.dueRestarts > 0 || c.needsRestart(c.values, values)
	c.values = values
	c.dueRestarts = max(c.dueRestarts-1, 0)
	if len(changed) == 0 && !restarts {
		return nil
	}
	return c.Configure(ctx, changed, restarts)
}

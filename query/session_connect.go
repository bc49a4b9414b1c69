package query

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/state/acl"
	"github.com/phantomdb/phantomdb/query/internal/state/catalogcache"
	"github.com/phantomdb/phantomdb/query/internal/state/settings"
	"github.com/phantomdb/phantomdb/query/internal/state/sqlerror"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// Connect returns a session in the database Client.Database; an empty name means the cluster's first
// database. warn may be nil: see Session.Warn. end is called by another goroutine when the session has
// to end: because DROP DATABASE ... WITH (FORCE) drops its database, or the node could not keep its advisory
// locks. It must not block. If end is nil,
// the session does not prevent the database from being dropped.
func (e *Engine) Connect(ctx context.Context, c Client, warn func(*sqlstate.Error), end func()) (*Session, error) {
	s := e.newSession(end)
	c.Database = truncateName(c.Database)
	s.Client, s.Warn = c, warn
	if err := s.logIn(ctx); err != nil {
		return nil, err
	}
	if err := s.enterDatabase(ctx); err != nil {
		e.logins.Remove(s.identity.Login)
		return nil, err
	}
	s.observed.startActivity()
	return s, nil
}

// errNoDirectory returns the error of a login for which the catalog cannot be read.
func errNoDirectory(err error) error {
	if !errors.Is(err, context.DeadlineExceeded) {
		return sqlerror.From(err)
	}
	return sqlstate.New(sqlstate.CannotConnectNow, "cannot read the cluster's list of databases: %w", err).
		With("", "A majority of nodes must be up and able to reach each other.")
}

// enterDatabase attaches the session to the database that the client has named, checks the CONNECT privilege, and applies
// the settings of the database and the role. A session that names no database stays in the first one, without that
// database's settings.
func (s *Session) enterDatabase(ctx context.Context) error {
	e, c := s.engine, &s.Client
	if c.Database == "" {
		return s.enterFirstDatabase(ctx)
	}
	dir, err := e.cluster.Directory(ctx)
	if err != nil {
		return errNoDirectory(err)
	}
	db := dir.Databases[c.Database]
	takesFirst := c.OrFirstDatabase || (c.OrFirstWithoutRole && s.identity.Login == 0)
	switch {
	case db != nil:
	case dir.Unknown == catalog.UnknownShared && !takesFirst:
		return sqlstate.New(sqlstate.UndefinedDatabase, "database %q does not exist", c.Database).
			With(fmt.Sprintf("Earlier versions took any name for database %q.", dir.First().Name), "Connect to that database, or give it this name with ALTER DATABASE ... RENAME TO.")
	case !takesFirst:
		return catalogcache.ErrNoDatabase(c.Database, dir)
	default:
		db = dir.First()
		s.notice(sqlstate.New(sqlstate.Success, "database %q does not exist: this is database %q", c.Database, db.Name))
		c.Database = db.Name
	}
	e.opening.Lock()
	s.db = e.openDatabase(c.Database, db.Root())
	if s.end != nil && s.db != e.first { // the first one cannot be dropped
		s.db.users[s] = s.end
	}
	e.opening.Unlock()
	err = s.permitConnect(ctx, db)
	if err == nil {
		err = s.applyDefaultSettings(ctx, db)
	}
	if err != nil {
		s.disconnect()
	}
	return err
}

// enterFirstDatabase is enterDatabase for a client that has named no database.
func (s *Session) enterFirstDatabase(ctx context.Context) error {
	if s.identity.Login != 0 {
		dir, err := s.engine.cluster.Directory(ctx)
		if err != nil {
			return errNoDirectory(err)
		}
		if err := s.permitConnect(ctx, dir.First()); err != nil {
			return err
		}
	}
	return s.applyDefaultSettings(ctx, nil)
}

// applyDefaultSettings applies the settings that ALTER ROLE ALL has stored, then those of the session's database, and then
// those of its role. db is nil if the session has named no database. As in PostgreSQL, an invalid setting is skipped with a
// warning: an error would lock out the roles that could correct it.
func (s *Session) applyDefaultSettings(ctx context.Context, db *catalog.Database) error {
	a, err := s.authority(ctx)
	if err != nil {
		return err
	}
	layers := []map[string]string{a.Roles.ForAll().Settings}
	if db != nil {
		layers = append(layers, db.Settings)
	}
	if s.identity.Login != 0 && a.User != nil {
		if layers = append(layers, a.User.Settings); db != nil {
			layers = append(layers, a.User.Within[db.ID])
		}
	}
	for _, defaults := range layers {
		for name, text := range defaults {
			// The role that has stored a default was checked then, except by 0.5.0. Its value counts as that release had it, for a superuser,
			// unless the owner of the database may have stored it.
			var err error
			if settings.IsUnvetted(name, text) && (!a.Super || hasUnvettedDefault(a.Roles, db)) {
				err = sqlstate.New(sqlstate.InsufficientPrivilege, "the stored default of %q is ignored, because any role could set it in an earlier version", name).
					With("", "Set it again as a superuser, or reset it.")
			} else {
				err = s.setInitial(ctx, name, text)
			}
			if known, ok := errors.AsType[*sqlstate.Error](err); ok {
				s.notice(known)
			}
		}
	}
	return nil
}

// hasUnvettedDefault reports whether a database, which may be nil, has a privileged default that an ordinary role may have stored as its owner.
func hasUnvettedDefault(roles *catalog.Roles, db *catalog.Database) bool {
	if db == nil || !settings.IsUnvetted(settings.ReplicationRole, db.Settings[settings.ReplicationRole]) {
		return false
	}
	owner := roles.Get(db.Access.OwnerID())
	return owner == nil || !owner.Superuser
}

// notice sends a notice to the client, if it accepts them.
func (s *Session) notice(n *sqlstate.Error) {
	if s.takesNotice(n) && !s.forwarding.holdNotice(n) {
		s.Warn(n)
	}
}

// takesNotice reports whether the client accepts notices, and client_min_messages lets this one pass.
func (s *Session) takesNotice(n *sqlstate.Error) bool {
	severity := "WARNING"
	if n.Code == sqlstate.Success {
		severity = "NOTICE"
	}
	return s.Warn != nil && s.settings.Now().SendsNotice(cmp.Or(n.Severity, severity))
}

// disconnect removes the session from its database.
func (s *Session) disconnect() {
	if s.db == s.engine.first {
		return
	}
	s.engine.opening.Lock()
	defer s.engine.opening.Unlock()
	delete(s.db.users, s)
}

// databaseName returns the name of the session's database.
func (s *Session) databaseName() string {
	if s.Client.Database != "" {
		return s.Client.Database
	}
	if dir := s.engine.cluster.LastDirectory(); dir != nil && s.db == s.engine.first {
		return dir.First().Name
	}
	return catalog.FirstName
}

// maxName is the maximum length of an identifier, in bytes.
const maxName = 63

// truncateName truncates a name, as the parser does with names in statements.
func truncateName(name string) string {
	if len(name) <= maxName {
		return name
	}
	return strings.ToValidUTF8(name[:maxName], "")
}

// sharedStateDatabase names the database of the session's advisory locks and notifications, "" for the first one.
func (s *Session) sharedStateDatabase() string {
	if s.db == s.engine.first {
		return ""
	}
	return s.Client.Database
}

// AdmitsAnyPeer reports whether any process can join the cluster as a node. No password guards the rows then.
func (e *Engine) AdmitsAnyPeer() bool { return e.runner.Node.AdmitsAnyPeer() }

// Credentials are what a client is authenticated against.
type Credentials struct {
	// Role is the OID of the user's role, for Client.Role. It is 0 for a user without a role.
	Role uint32
	// Secret is the SCRAM secret of the role's password, empty if there is no role or no password. For an expired password it is a string
	// that is not a valid secret.
	Secret string
}

// Credentials returns the role and the secret of a user, both from one version of the roles.
func (e *Engine) Credentials(ctx context.Context, user string) (Credentials, error) {
	roles, err := e.cluster.CurrentRoles(ctx)
	if err != nil {
		return Credentials{}, errNoDirectory(err)
	}
	role := roles.Find(user)
	if role == nil || role.OID == catalog.FirstRole {
		return Credentials{}, nil
	}
	c := Credentials{Role: role.OID, Secret: role.Secret}
	if role.ValidUntil != "" && role.ValidUntil != acl.Forever {
		expiry, err := value.Parse(role.ValidUntil, value.Type{Kind: value.TimestampTZ})
		if err != nil || expiry.Int() < time.Now().UnixMicro() {
			c.Secret = "expired"
		}
	}
	return c, nil
}

// permitConnect returns an error if the session's role lacks the CONNECT privilege on a database.
func (s *Session) permitConnect(ctx context.Context, db *catalog.Database) error {
	if s.identity.Login == 0 {
		return nil
	}
	a, err := s.authority(ctx)
	if err == nil && a.PrivilegesOn(catalog.DatabaseObject, db.Access)&catalog.MayConnect == 0 {
		err = sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied for database %q", db.Name).With("User does not have CONNECT privilege.", "")
	}
	return err
}

// logIn determines the role of a new session, checks LOGIN and the connection limit, and counts the session. A user
// without a role acts as catalog.FirstRole, without these checks, unless the client was authenticated as a role.
func (s *Session) logIn(ctx context.Context) error {
	if s.Client.User == "" {
		return nil
	}
	roles, err := s.engine.cluster.CurrentRoles(ctx)
	if err != nil {
		return errNoDirectory(err)
	}
	role := roles.Find(s.Client.User)
	switch {
	case s.Client.Role != 0 && (role == nil || role.OID != s.Client.Role):
		return sqlstate.New(sqlstate.InvalidAuthorization, "role %q does not exist", s.Client.User).With("The role was dropped or renamed during the login.", "")
	case role == nil && s.Client.NeedsRole && s.Client.User != catalog.FirstRoleName:
		return sqlstate.New(sqlstate.InvalidAuthorization, "role %q does not exist", s.Client.User).
			With("A node with passwords admits only users that have a role.", "Log in as a superuser, such as "+catalog.FirstRoleName+", and run CREATE ROLE.")
	case role == nil, role.OID == catalog.FirstRole:
		return nil
	case !role.Login:
		return sqlstate.New(sqlstate.InvalidAuthorization, "role %q is not permitted to log in", role.Name)
	case !s.engine.logins.TryAdd(role):
		return sqlstate.New(sqlstate.TooManyConnections, "too many connections for role %q", role.Name)
	}
	s.identity.Login = role.OID
	return nil
}

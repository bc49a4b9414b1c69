package serve

import (
	"context"
	"errors"
	"maps"
	"net"
	"net/http"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/pgwire"
)

// applyHardening completes a configuration with --users, or returns what contradicts it.
func (s *config) applyHardening() error {
	switch {
	case s.users == "" && s.hardened != nil && *s.hardened:
		return errors.New("--hardened needs --users: create the file with phantom user " + catalog.FirstRoleName)
	case s.users == "":
		return nil
	case s.hardened != nil && !*s.hardened:
		return errors.New("--users implies --hardened: expected no --hardened=false")
	case s.listenOpen && s.certs == "":
		return errors.New("with --listen-open any process can join as a node, and read all rows without a password of --users: expected --certs instead")
	}
	s.node.Alone = s.certs == ""
	return nil
}

// warnOfUsersWithoutRoles logs each listed user that has no role. The roles can only be read with a quorum, so it tries until ctx ends.
func (n *server) warnOfUsersWithoutRoles(ctx context.Context, users map[string]pgwire.Secret) {
	warning := "phantom: a user of --users cannot log in, because it has no role: create one as the user " + catalog.FirstRoleName
	if _, isListed := users[catalog.FirstRoleName]; !isListed {
		warning += ", which the file must list too, or as another superuser"
	}
	for names := slices.Sorted(maps.Keys(users)); len(names) > 0 && ctx.Err() == nil; {
		attempt, cancel := context.WithTimeout(ctx, settingTimeout)
		c, err := n.node.Engine().Credentials(attempt, names[0])
		if err != nil {
			<-attempt.Done() // a pause, if it has failed at once
		} else if c.Role == 0 && names[0] != catalog.FirstRoleName {
			n.logger.Warn(warning, "user", names[0])
		}
		if cancel(); err == nil {
			names = names[1:]
		}
	}
}

// loginTimeout bounds the check of an operator's password.
const loginTimeout = 10 * time.Second

// superuserOnly guards a handler by the name and the password of a superuser, if the node has passwords.
func (n *server) superuserOnly(h http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		switch err := n.authorize(r); {
		case errors.Is(err, errNotServing):
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		case err != nil:
			w.Header().Set("WWW-Authenticate", `Basic realm="PhantomDB", charset="UTF-8"`)
			http.Error(w, "the node needs the password of a superuser, which phantom takes from PGUSER and PGPASSWORD: "+err.Error(), http.StatusUnauthorized)
		default:
			h(w, r)
		}
	}
}

var errNotServing = errors.New("the node is starting or stopping")

// authorize returns nil if the node has no passwords, or if a request has that of a superuser.
func (n *server) authorize(r *http.Request) error {
	switch user, password, _ := r.BasicAuth(); {
	case n.config.users == "":
		return nil
	case !n.ready.Load():
		return errNotServing
	case user == "":
		return errors.New("none was given")
	default:
		return n.logInAsSuperuser(r.Context(), user, password)
	}
}

// logInAsSuperuser logs in at the node's own SQL address, so that exactly the rules of a client's login apply.
func (n *server) logInAsSuperuser(ctx context.Context, user, password string) error {
	ctx, cancel := context.WithTimeout(ctx, loginTimeout)
	defer cancel()
	host, port, _ := net.SplitHostPort(n.sqlAddress) // it is that of a listener
	if net.ParseIP(host).IsUnspecified() {
		host = "127.0.0.1"
	}
	config, err := pgconn.ParseConfig("sslmode=prefer sslrootcert='' host=" + host + " port=" + port)
	if err != nil {
		return err
	}
	config.User, config.Password, config.Database, config.RuntimeParams = user, password, "", map[string]string{"phantom.first_database": "on"}
	conn, err := pgconn.ConnectConfig(ctx, config)
	if refusal, ok := errors.AsType[*pgconn.PgError](err); ok {
		return errors.New(refusal.Message)
	} else if err != nil {
		return err
	}
	defer func() { _ = conn.Close(ctx) }() // nothing was changed
	r := conn.ExecParams(ctx, "show is_superuser", nil, nil, nil, nil).Read()
	if r.Err == nil && string(r.Rows[0][0]) != "on" {
		return errors.New(user + " is not a superuser")
	}
	return r.Err
}

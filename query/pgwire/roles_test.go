package pgwire_test

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/query/pgwire"
	"github.com/phantomdb/phantomdb/txn"
)

// logIn connects as a user, and returns the SQLSTATE if the server refuses.
func (s *server) logIn(t *testing.T, user, password string) (*pgx.Conn, string) {
	t.Helper()
	c, err := pgx.ParseConfig(s.address(""))
	require.NoError(t, err)
	c.User, c.Password = user, password
	conn, err := pgx.ConnectConfig(t.Context(), c)
	if err == nil {
		t.Cleanup(func() { _ = conn.Close(t.Context()) })
		return conn, ""
	}
	var e *pgconn.PgError
	require.ErrorAs(t, err, &e)
	return nil, e.Code
}

// Users of the node's own list cannot log in until they have a role, except the first superuser. From then on the role counts, and its password if it has
// one, at once and on all nodes.
func TestRolesLogIn(t *testing.T) {
	t.Parallel()
	w := bootNodes(t, 2, 0, func(*cluster.Options, *txn.Options) {})
	secret, err := pgwire.NewSecret("of the file")
	require.NoError(t, err)
	listed := func(user string) (pgwire.Secret, bool) { return secret, user == "phantom" || user == "bob" }
	s, other := serve(t, w.engines[0], pgwire.Options{Password: listed}), serve(t, w.engines[1], pgwire.Options{Password: listed})
	first, code := s.logIn(t, "phantom", "of the file")
	require.Empty(t, code)
	run := func(sql string) {
		t.Helper()
		_, err := first.Exec(t.Context(), sql)
		require.NoError(t, err, sql)
	}
	refuse := func(c *pgx.Conn, sql, code, says string) {
		t.Helper()
		_, err := c.Exec(t.Context(), sql)
		var e *pgconn.PgError
		require.ErrorAs(t, err, &e)
		require.Equal(t, code, e.Code, e.Message)
		require.Contains(t, e.Message, says)
	}
	expect := func(user, password, want string) {
		t.Helper()
		for i, s := range []*server{other, s} {
			_, code := s.logIn(t, user, password)
			require.Equal(t, want, code, "%s with %q at server %d", user, password, i)
		}
	}
	expect("bob", "of the file", "28000")

	run("create user carl password 'of carl'; create role bob login")
	expect("carl", "of carl", "")
	expect("carl", "of the file", "28P01")
	expect("bob", "of the file", "") // his role has no password
	expect("dora", "of the file", "28P01")
	run("create role temporary")
	bob, _ := other.logIn(t, "bob", "of the file")
	refuse(bob, "drop role temporary", "42501", "permission denied to drop role")
	refuse(first, "drop role bob", "2BP01", "the --users file lists a user with this name")
	refuse(first, "alter role bob rename to bert", "2BP01", "the --users file lists a user with this name")

	run("alter role bob password 'of bob'")
	expect("bob", "of the file", "28P01")
	expect("bob", "of bob", "")
	run("alter role bob valid until '2001-02-03'")
	expect("bob", "of bob", "28P01")
	run("alter role bob valid until 'infinity' nologin")
	expect("bob", "of bob", "28000")
	run("alter role bob login password null connection limit 1")
	_, code = other.logIn(t, "bob", "of the file")
	require.Equal(t, "53300", code) // his session from before is there still
	require.NoError(t, bob.Close(t.Context()))

	// The secret can be given as it is stored, as dumps do.
	run(fmt.Sprintf("alter role carl password '%s'; alter role carl set application_name = 'of the role'", secret))
	carl, code := s.logIn(t, "carl", "of the file")
	require.Empty(t, code)
	var name string
	require.NoError(t, carl.QueryRow(t.Context(), "show application_name").Scan(&name))
	require.Equal(t, "of the role", name)
	run("drop role carl")
	refuse(carl, "create role superuser", "42501", "permission denied to create role")
	expect("carl", "of the file", "28P01")
}

// Without passwords each user may log in, with or without a role, but what the role may not do is refused.
func TestRolesWithoutPasswords(t *testing.T) {
	t.Parallel()
	s := serve(t, boot(t), pgwire.Options{})
	ann, code := s.logIn(t, "ann", "")
	require.Empty(t, code)
	_, err := ann.Exec(t.Context(), "create role bob login password 'secret'; create role group_of_none")
	require.NoError(t, err)
	for user, want := range map[string]string{"bob": "", "ann": "", "root": "", "group_of_none": "28000"} {
		c, code := s.logIn(t, user, "")
		require.Equal(t, want, code, user)
		if c != nil {
			var super bool
			require.NoError(t, c.QueryRow(t.Context(), "select rolsuper from pg_roles where rolname = current_user").Scan(&super))
			require.Equal(t, user != "bob", super, user)
		}
	}
}

// The settings of a login come from the client, its role and its database. Only those of a superuser turn off foreign keys.
func TestPrivilegedSettingsAtLogin(t *testing.T) {
	t.Parallel()
	s := serve(t, boot(t), pgwire.Options{})
	outcome := func(user, options, sql string) string {
		c, err := pgx.Connect(t.Context(), fmt.Sprintf("postgres://%s@127.0.0.1:%d/store?sslmode=disable&%s", user, s.port, options))
		if err == nil {
			defer func() { _ = c.Close(t.Context()) }()
			_, err = c.Exec(t.Context(), sql)
		}
		if err != nil {
			return cmp.Or(code(err), err.Error())
		}
		return ""
	}
	root, _ := s.logIn(t, "root", "")
	for _, sql := range []string{"create role clerk login", "create role loader login", "create database store owner clerk", "alter role loader set session_replication_role = replica"} {
		_, err := root.Exec(t.Context(), sql)
		require.NoError(t, err)
	}
	const orphan, passes = "insert into payment values (404)", ""
	require.Equal(t, passes, outcome("root", "", "create table account (id int primary key); create table payment (account int references account); grant all on payment to public"))
	for _, options := range []string{"session_replication_role=replica", "options=-c%20Session_Replication_Role%3Dreplica"} {
		require.Equal(t, "42501", outcome("clerk", options, "select"))
		require.Equal(t, passes, outcome("root", options, orphan))
	}
	require.Equal(t, "23503", outcome("clerk", "", orphan))
	require.Equal(t, passes, outcome("loader", "", orphan))
	require.Equal(t, "42501", outcome("clerk", "", "alter database store set session_replication_role = replica"))
	require.Equal(t, "42501", outcome("clerk", "", "alter role clerk in database store set session_replication_role = replica"))
	require.Equal(t, passes, outcome("root", "", "alter database store set session_replication_role = replica"))
	require.Equal(t, passes, outcome("clerk", "", "alter database store reset all"))
	require.Equal(t, passes, outcome("clerk", "", orphan))
}

// An interruptedLogin calls meanwhile before it sends the client's SCRAM proof, the third message.
type interruptedLogin struct {
	net.Conn
	writes    int
	meanwhile func()
}

func (c *interruptedLogin) Write(b []byte) (int, error) {
	if c.writes++; c.writes == 3 {
		c.meanwhile()
	}
	return c.Conn.Write(b)
}

// The name of a client that has the password of a role must not come to mean another role, or a user without one.
func TestRoleChangesDuringLogin(t *testing.T) {
	t.Parallel()
	s := serve(t, withSuperusers(t, boot(t), "ann"), pgwire.Options{Password: passwords(t)})
	ann, code := s.logIn(t, "ann", "se cret")
	require.Empty(t, code)
	run := func(sql string) { require.NoError(t, ann.PgConn().Exec(t.Context(), sql).Close(), sql) }
	for sql, want := range map[string]string{
		"drop role carl":                                   "28000",
		"alter role carl rename to dora":                   "28000",
		"drop role carl; create user carl superuser":       "28000",
		"alter role carl rename to dora; create user carl": "28000",
		"alter role carl nologin":                          "28000",
		"alter role carl createdb":                         "",
	} {
		run("drop role if exists carl, dora; create user carl password 'of carl'")
		c, err := pgconn.ParseConfig(s.address(""))
		require.NoError(t, err)
		c.User, c.Password = "carl", "of carl"
		c.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, network, address)
			return &interruptedLogin{Conn: conn, meanwhile: func() { run(sql) }}, err
		}
		conn, err := pgconn.ConnectConfig(t.Context(), c)
		if want == "" {
			require.NoError(t, err, sql)
			require.NoError(t, conn.Close(t.Context()))
			continue
		}
		var e *pgconn.PgError
		require.ErrorAs(t, err, &e, sql)
		require.Equal(t, want, e.Code, sql)
	}
}

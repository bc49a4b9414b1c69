package pgwire_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"io"
	"log/slog"
	"math/big"
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/pgwire"
)

// certificate returns the settings of a server of this machine, and those of its clients.
func certificate(t *testing.T) (server, client *tls.Config) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	c := &x509.Certificate{
		SerialNumber: big.NewInt(1), NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, IsCA: true, BasicConstraintsValid: true,
	}
	der, err := x509.CreateCertificate(rand.Reader, c, c, &key.PublicKey, key)
	require.NoError(t, err)
	c, err = x509.ParseCertificate(der)
	require.NoError(t, err)
	pool := x509.NewCertPool()
	pool.AddCert(c)
	return &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}, MinVersion: tls.VersionTLS12},
		&tls.Config{RootCAs: pool, ServerName: "127.0.0.1", MinVersion: tls.VersionTLS12}
}

// passwords has one user, whose password has to be prepared before it is hashed.
func passwords(t *testing.T) func(string) (pgwire.Secret, bool) {
	t.Helper()
	s, err := pgwire.NewSecret("se\u00a0cret") // where a space is as good
	require.NoError(t, err)
	s, err = pgwire.ParseSecret(s.String())
	require.NoError(t, err)
	return func(user string) (pgwire.Secret, bool) { return s, user == "ann" }
}

// withSuperusers creates roles in an engine, without which users with passwords cannot log in.
func withSuperusers(t *testing.T, e *query.Engine, names ...string) *query.Engine {
	t.Helper()
	s := e.Session()
	defer s.Close(t.Context())
	for _, name := range names {
		_, err := s.Run(t.Context(), `create user "`+name+`" superuser`)
		require.NoError(t, err)
	}
	return e
}

func TestPassword(t *testing.T) {
	t.Parallel()
	server, client := certificate(t)
	s := serve(t, withSuperusers(t, boot(t), "ann"), pgwire.Options{Password: passwords(t), TLS: server})
	for _, x := range []struct {
		user, password string
		tls            *tls.Config
		code           string
	}{
		{"ann", "se cret", nil, ""}, {"ann", "se cret", client, ""}, {"ann", "secret", client, "28P01"}, {"ann", "", nil, "28P01"}, {"bob", "se cret", client, "28P01"},
	} {
		c, err := pgx.ParseConfig(s.address(""))
		require.NoError(t, err)
		c.User, c.Password, c.TLSConfig = x.user, x.password, x.tls
		conn, err := pgx.ConnectConfig(t.Context(), c)
		if x.code == "" {
			require.NoError(t, err)
			require.NoError(t, conn.Ping(t.Context()))
			require.NoError(t, conn.Close(t.Context()))
			continue
		}
		var e *pgconn.PgError
		require.ErrorAs(t, err, &e)
		require.Equal(t, x.code, e.Code)
	}
	require.EqualValues(t, 2, s.Stats().Accepted)
	require.EqualValues(t, 3, s.Stats().Refused)
	for _, text := range []string{"", "secret", "SCRAM-SHA-256$4096:c2FsdA==$a:b", "md5$4096:c2FsdA==$a:b"} {
		_, err := pgwire.ParseSecret(text)
		require.Error(t, err, text)
	}

	// An attacker in between can append data to the client's request for TLS. The server must not use
	// that data.
	n, err := net.Dial("tcp", "127.0.0.1:"+strconv.Itoa(s.port))
	require.NoError(t, err)
	defer n.Close()
	_, err = n.Write([]byte("\x00\x00\x00\x08\x04\xd2\x16\x2f" + "\x00\x00\x00\x10\x00\x03\x00\x00user\x00x\x00\x00"))
	require.NoError(t, err)
	said, err := io.ReadAll(n)
	require.NoError(t, err)
	require.Contains(t, string(said), "received unencrypted data after SSL request")
}

// With channel binding, a man in the middle cannot use the client's password exchange.
func TestChannelBinding(t *testing.T) {
	t.Parallel()
	server, _ := certificate(t)
	s := serve(t, withSuperusers(t, boot(t), "ann"), pgwire.Options{Password: passwords(t), TLS: server})
	ask := func(more string) (string, error) {
		out, errs, err := s.program(t, "", "psql", "-XAtc", "select 'in'", "host=127.0.0.1 dbname=shop user=ann "+more)
		return out + errs, err
	}
	for _, more := range []string{
		"password='se cret' sslmode=require channel_binding=require", "password='se cret' sslmode=require channel_binding=disable", "password='se cret' sslmode=disable",
	} {
		out, err := ask(more)
		require.NoError(t, err, out)
		require.Equal(t, "in\n", out, more)
	}
	out, err := ask("password=other sslmode=require channel_binding=require")
	require.Error(t, err)
	require.Contains(t, out, "password authentication failed")

	said := s.say(t, hello+message(t, &pgproto3.SASLInitialResponse{AuthMechanism: "SCRAM-SHA-256-PLUS", Data: []byte("p=tls-server-end-point,,n=,r=0123456789")}))
	require.Contains(t, said, "invalid SASL authentication mechanism")

	for _, x := range []struct{ mechanism, header, want string }{
		{"SCRAM-SHA-256", "y,,", "did not receive"}, {"SCRAM-SHA-256", "p=tls-server-end-point,,", "malformed"}, {"SCRAM-SHA-256-PLUS", "n,,", "malformed"},
		{"SCRAM-SHA-256-PLUS", "p=tls-unique,,", "malformed"}, {"SCRAM-SHA-256", "n,,", ",s="}, {"SCRAM-SHA-256-PLUS", "p=tls-server-end-point,,", ",s="},
	} {
		n, err := net.Dial("tcp", "127.0.0.1:"+strconv.Itoa(s.port))
		require.NoError(t, err)
		_, err = n.Write([]byte("\x00\x00\x00\x08\x04\xd2\x16\x2f"))
		require.NoError(t, err)
		_, err = io.ReadFull(n, make([]byte, 1))
		require.NoError(t, err)
		c := tls.Client(n, &tls.Config{InsecureSkipVerify: true}) //nolint:gosec // it is about what comes behind
		_, err = c.Write([]byte(hello + message(t, &pgproto3.SASLInitialResponse{AuthMechanism: x.mechanism, Data: []byte(x.header + "n=,r=0123456789")})))
		require.NoError(t, err)
		require.NoError(t, c.CloseWrite())
		said, err := io.ReadAll(c)
		require.NoError(t, err)
		require.Contains(t, string(said), x.want, x.mechanism+" "+x.header)
		require.NoError(t, n.Close())
	}
}

// Unknown users get the same kind of authentication request as known ones, and always the same one, so
// that clients cannot tell which users exist.
func TestDecoy(t *testing.T) {
	t.Parallel()
	secret, err := pgwire.NewSecret("secret")
	require.NoError(t, err)
	secret, err = pgwire.ParseSecret(strings.Replace(secret.String(), "$4096:", "$10000:", 1))
	require.NoError(t, err)
	users := map[string]pgwire.Secret{"ann": secret}
	e, first := boot(t), ""
	for range 2 {
		s := serve(t, e, pgwire.Options{Password: passwords(t), Decoy: pgwire.Decoy(users)})
		said := s.say(t, hello+message(t, &pgproto3.SASLInitialResponse{AuthMechanism: "SCRAM-SHA-256", Data: []byte("n,,n=,r=0123456789")}))
		_, salt, _ := strings.Cut(said, ",s=")
		require.Regexp(t, "^[^,]{24},i=10000$", salt)
		if first == "" {
			first = salt
		}
		require.Equal(t, first, salt)
	}
}

// elsewhere is a listener that others than those on this machine seem to reach.
type elsewhere struct{ net.Listener }

func (l elsewhere) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 5432} }

func (l elsewhere) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return far{c}, err
}

type far struct{ net.Conn }

func (far) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(192, 0, 2, 2), Port: 1} }

func TestRemoteClients(t *testing.T) {
	t.Parallel()
	e := boot(t)
	listen := func() net.Listener {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		return elsewhere{l}
	}
	s, err := pgwire.New(e, pgwire.Options{Logger: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	require.ErrorIs(t, s.Serve(listen()), pgwire.ErrTrust)

	server, client := certificate(t)
	s, err = pgwire.New(withSuperusers(t, e, "ann"), pgwire.Options{Password: passwords(t), TLS: server, Logger: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	l, done := listen(), make(chan error)
	go func() { done <- s.Serve(l) }()
	c, err := pgx.ParseConfig("postgres://ann@" + l.(elsewhere).Listener.Addr().String() + "/shop?sslmode=disable")
	require.NoError(t, err)
	c.Password = "se cret"
	_, err = pgx.ConnectConfig(t.Context(), c)
	require.ErrorContains(t, err, "connections without TLS are refused")
	c.TLSConfig = client
	conn, err := pgx.ConnectConfig(t.Context(), c)
	require.NoError(t, err)
	require.NoError(t, conn.Close(t.Context()))
	require.NoError(t, s.Shutdown(t.Context()))
	require.NoError(t, <-done)
}

// A panic only ends its own connection.
func TestPanicEndsOnlyItsConnection(t *testing.T) {
	t.Parallel()
	allow := passwords(t)
	engine := withSuperusers(t, boot(t), "ann")
	engine.Defects().Logger = slog.New(slog.DiscardHandler)
	s := serve(t, engine, pgwire.Options{Password: func(user string) (pgwire.Secret, bool) {
		if user == "eve" {
			panic("odd")
		}
		return allow(user)
	}})
	_, err := pgx.Connect(t.Context(), strings.Replace(s.address("&password=x"), "ann", "eve", 1))
	var e *pgconn.PgError
	require.ErrorAs(t, err, &e)
	require.Equal(t, "FATAL XX000 internal error: odd", e.Severity+" "+e.Code+" "+e.Message)
	require.EqualValues(t, 1, s.Stats().Defects)
	require.NoError(t, s.connect(t, "&password=se%C2%A0cret").Ping(t.Context()))
}

// psql logs in with each password, whether SASLprep changes it, or refuses it so that its bytes count.
func TestPasswordsArePreparedAsByLibpq(t *testing.T) {
	t.Parallel()
	list := []string{
		"5\u00b5m\u00b2", "\uff21\u2122\u2026", "e\u0301", "a\u00adb", "a\u200bb", "\u00ad", // normalized and mapped
		"\u00b5\U0001f511", "\u00a0\ue000", "\u00b5\u0340", "\u00b5\U0001f130", "\u00b5\x07", "\u00a0\xff", // prohibited, before normalization
		"\u05d0\u00a0\u05d1", "\u05d0\u00b2", "\u05d0\u00b5\u05d1", "\u05d0\u2122\u05d1", // right to left
	}
	var users []string
	for i := range list {
		users = append(users, strconv.Itoa(i))
	}
	s := serve(t, withSuperusers(t, boot(t), users...), pgwire.Options{Password: func(user string) (pgwire.Secret, bool) {
		i, err := strconv.Atoi(user)
		if err != nil {
			return pgwire.Secret{}, false
		}
		secret, err := pgwire.NewSecret(list[i])
		return secret, err == nil
	}})
	var script string
	for i, password := range list {
		script += "\\connect \"dbname=shop user=" + strconv.Itoa(i) + " password='" + password + "'\"\n"
	}
	_, errs, err := s.program(t, script, "psql", "-Xq", "-v", "ON_ERROR_STOP=1", "user=0 password="+list[0])
	require.NoError(t, err, errs)
	require.EqualValues(t, len(list)+1, s.Stats().Accepted)
}

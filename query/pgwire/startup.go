package pgwire

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/internal/base/scram"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// maxStartupBytes is the maximum length of a message before authentication, in bytes.
const maxStartupBytes = 10_000

// Request codes that a first message can have instead of a protocol version.
const (
	codeSSLRequest    = 80_877_103
	codeGSSENCRequest = 80_877_104
	codeCancelRequest = 80_877_102
)

// startUp reads the StartupMessage, authenticates the client, begins its session with the startup settings, and sends
// ReadyForQuery. It refuses the client if the server is stopping or has too many clients.
func (c *conn) startUp() error {
	if err := c.wire.SetDeadline(time.Now().Add(c.s.o.StartTimeout)); err != nil {
		return err
	}
	if c.s.draining.Load() {
		return connectionEnd{errStopping()}
	}
	m, err := c.readStartupMessage()
	if err != nil {
		return err
	}
	user := m.Parameters["user"]
	switch {
	case user == "":
		return newConnectionEnd(sqlstate.InvalidAuthorization, "no PostgreSQL user name specified in startup packet")
	case !slices.Contains([]string{"", "false", "off", "no", "0"}, m.Parameters["replication"]):
		return newConnectionEnd(sqlstate.FeatureNotSupported, "replication is not supported")
	}
	who := c.clientOf(m.Parameters)
	if err := c.authenticate(&who); err != nil {
		return err
	}
	c.in.maxBytes = c.s.o.MaxMessageBytes
	c.out.send(&pgproto3.AuthenticationOk{})
	if err := c.beginSession(who); err != nil {
		return err
	}
	if !c.s.admit(c, c.session.Setting("is_superuser") == "on") {
		return connectionEnd{errTooManyClients()}
	}
	if err := c.applyStartupSettings(m.Parameters); err != nil {
		return err
	}
	c.out.send(&pgproto3.BackendKeyData{ProcessID: c.id, SecretKey: c.key[:]})
	if err := c.wire.SetDeadline(time.Time{}); err != nil {
		return err
	}
	c.writeTimeout = c.s.o.IdleTimeout
	return c.readyForQuery()
}

// beginSession connects to the engine as a client, and registers the callbacks for notifications and cancellation.
func (c *conn) beginSession(who query.Client) error {
	ctx, cancel := context.WithTimeout(c.s.ctx, c.s.o.StartTimeout)
	defer cancel()
	s, err := c.s.e.Connect(ctx, who, c.sendNotice, c.terminate)
	var known *sqlstate.Error
	if errors.As(err, &known) {
		return connectionEnd{known}
	}
	if err == nil {
		s.Streams = true
		s.OnNotification(c.notify)
		s.OnCancel(c.cancelStatement)
	}
	c.session = s
	return err
}

// clientOf returns the description of the client for the session, from the startup parameters.
func (c *conn) clientOf(parameters map[string]string) query.Client {
	client := query.Client{User: parameters["user"], Database: parameters["database"], Backend: c.id, Listed: c, MaxConnections: c.s.o.MaxConnections}
	client.NeedsRole = c.auth.password != nil
	if t, encrypted := c.wire.(*tls.Conn); encrypted {
		state := t.ConnectionState()
		client.TLS = &state
	}
	if client.Database == "" && parameters["phantom.first_database"] != "on" { // phantom backup and phantom restore set it
		client.Database, client.OrFirstDatabase = client.User, true
	}
	// libpq sends the user's name if it was given none. Only psql is let in then: a dump or an application must not get another database.
	client.OrFirstWithoutRole = client.Database == client.User && parameters["application_name"] == "psql"
	if a, ok := c.net.LocalAddr().(*net.TCPAddr); ok {
		client.ServerPort, client.ServerAddress = a.Port, a.IP.String()
	}
	if a, ok := c.net.RemoteAddr().(*net.TCPAddr); ok {
		client.ClientPort, client.Address = a.Port, a.IP.String()
	}
	return client
}

// HasUser implements query.UserList: it reports whether Options.Password knows a user.
func (c *conn) HasUser(user string) bool {
	a := c.s.auth.Load()
	if a.password == nil {
		return false
	}
	_, known := a.password(user)
	return known
}

// readStartupMessage handles SSLRequest, GSSENCRequest and CancelRequest, and returns the StartupMessage. A
// CancelRequest ends the connection. If the server has TLS, it refuses remote clients that do not use it.
func (c *conn) readStartupMessage() (*pgproto3.StartupMessage, error) {
	for encrypted := false; ; {
		body, err := c.in.readFrame(0, 0)
		if size := (*sizeError)(nil); errors.As(err, &size) {
			return nil, errStartupLength(size)
		} else if err != nil {
			return nil, err
		}
		if len(body) < 4 {
			return nil, newConnectionEnd(sqlstate.ProtocolViolation, "invalid length of startup packet")
		}
		switch code := binary.BigEndian.Uint32(body); code {
		case codeCancelRequest:
			var m pgproto3.CancelRequest
			if m.Decode(body) == nil {
				c.s.handleCancelRequest(m.ProcessID, m.SecretKey)
			}
			return nil, errClientClosed
		case codeSSLRequest:
			if encrypted {
				return nil, newConnectionEnd(sqlstate.ProtocolViolation, "received an SSL request on an encrypted connection")
			}
			if encrypted, err = c.startTLS(); err != nil {
				return nil, err
			}
		case codeGSSENCRequest:
			if _, err := c.wire.Write([]byte{'N'}); err != nil {
				return nil, err
			}
		default:
			if c.auth.tls != nil && !encrypted && !isLocalAddress(c.net.RemoteAddr()) {
				return nil, newConnectionEnd(sqlstate.InvalidAuthorization, "connections without TLS are refused, except on loopback")
			}
			return c.negotiateVersion(code, body)
		}
	}
}

// errStartupLength returns the error for a startup packet with an invalid length. The length field of a client that
// speaks another protocol is the beginning of that protocol's first message, so the error can name it.
func errStartupLength(e *sizeError) error {
	why := "the client does not use the PostgreSQL protocol"
	switch start := string(binary.BigEndian.AppendUint32(nil, uint32(e.size+4))); {
	case slices.Contains([]string{"GET ", "HEAD", "POST", "PUT ", "DELE", "OPTI", "PATC", "PRI "}, start):
		why = "received an HTTP request on the SQL port"
	case strings.HasPrefix(start, "\x16\x03"):
		why = "received a TLS handshake without an SSL request on the SQL port"
	case e.size > 0 && e.size < 1<<24: // the first byte is 0, as in no text
		why = fmt.Sprintf("%d bytes, expected at most %d", e.size, e.max)
	}
	return newConnectionEnd(sqlstate.ProtocolViolation, "invalid length of startup packet: %s", why)
}

// startTLS responds to an SSLRequest, and performs the handshake if the server has TLS. It returns an error if the client
// has sent more bytes with the request: an attacker may have injected them (CVE-2021-23214). It reports whether the
// connection is now encrypted.
func (c *conn) startTLS() (bool, error) {
	if c.in.end > c.in.begin {
		return false, newConnectionEnd(sqlstate.ProtocolViolation, "received unencrypted data after SSL request")
	}
	answer := byte('N')
	if c.auth.tls != nil {
		answer = 'S'
	}
	if _, err := c.wire.Write([]byte{answer}); err != nil || answer == 'N' {
		return false, err
	}
	t := tls.Server(c.net, c.auth.tls)
	if err := t.HandshakeContext(c.s.ctx); err != nil {
		return false, err
	}
	c.in.releaseBuffer()
	c.resetStream(t)
	return true, nil
}

// negotiateVersion decodes a StartupMessage. It responds with NegotiateProtocolVersion to a minor version above 3.0 or to
// unknown protocol options. It refuses a major version other than 3.
func (c *conn) negotiateVersion(code uint32, body []byte) (*pgproto3.StartupMessage, error) {
	if code>>16 != 3 {
		return nil, newConnectionEnd(sqlstate.FeatureNotSupported, "unsupported frontend protocol %d.%d: server supports 3.0", code>>16, code&0xffff)
	}
	binary.BigEndian.PutUint32(body, pgproto3.ProtocolVersion30)
	m := new(pgproto3.StartupMessage)
	if err := m.Decode(body); err != nil {
		return nil, newConnectionEnd(sqlstate.ProtocolViolation, "invalid startup packet: %w", err)
	}
	var unknown []string
	for name := range m.Parameters {
		if strings.HasPrefix(name, "_pq_.") {
			unknown = append(unknown, name)
			delete(m.Parameters, name)
		}
	}
	if code != pgproto3.ProtocolVersion30 || unknown != nil {
		slices.Sort(unknown)
		// Despite its name the field has the whole version: libpq refuses one below 3.0.
		c.out.send(&pgproto3.NegotiateProtocolVersion{NewestMinorProtocol: pgproto3.ProtocolVersion30, UnrecognizedOptions: unknown})
	}
	return m, nil
}

// authenticate authenticates the client by SCRAM, if the server requires passwords. It sets who.Role.
func (c *conn) authenticate(who *query.Client) error {
	if c.auth.password == nil {
		return nil
	}
	secret, known, err := c.secretOf(who)
	if err != nil {
		return err
	}
	x, mechanisms := scramExchange{secret: secret}, []string{scramSHA256}
	if _, encrypted := c.wire.(*tls.Conn); encrypted && c.auth.binding != nil {
		x.bindingOffered, mechanisms = true, []string{scramSHA256Plus, scramSHA256}
	}
	c.out.send(&pgproto3.AuthenticationSASL{AuthMechanisms: mechanisms})
	var initial pgproto3.SASLInitialResponse
	if err := c.readSASLResponse(initial.Decode); err != nil {
		return err
	}
	if initial.AuthMechanism == scramSHA256Plus && x.bindingOffered {
		x.bindingData = c.auth.binding
	} else if initial.AuthMechanism != scramSHA256 {
		return newConnectionEnd(sqlstate.ProtocolViolation, "client selected an invalid SASL authentication mechanism")
	}
	response, err := x.respondToFirst(string(initial.Data))
	if err != nil {
		return newConnectionEnd(sqlstate.ProtocolViolation, "%w", err)
	}
	c.out.send(&pgproto3.AuthenticationSASLContinue{Data: []byte(response)})
	var proof pgproto3.SASLResponse
	if err := c.readSASLResponse(proof.Decode); err != nil {
		return err
	}
	response, right, err := x.respondToFinal(string(proof.Data))
	switch {
	case err != nil:
		return newConnectionEnd(sqlstate.ProtocolViolation, "%w", err)
	case !right || !known:
		c.s.stats.refused.Add(1)
		return newConnectionEnd(sqlstate.InvalidPassword, "password authentication failed for user %q", who.User)
	}
	c.out.send(&pgproto3.AuthenticationSASLFinal{Data: []byte(response)})
	return nil
}

// secretOf returns the secret of a user: that of the role, or of Options.Password if the role does not exist or has
// no password. For unknown users it returns false and a secret that no password matches. Its salt is always the same,
// so that clients cannot tell that the user does not exist. It sets who.Role.
func (c *conn) secretOf(who *query.Client) (scram.Secret, bool, error) {
	ctx, cancel := context.WithTimeout(c.s.ctx, c.s.o.StartTimeout)
	defer cancel()
	role, err := c.s.e.Credentials(ctx, who.User)
	if known := (*sqlstate.Error)(nil); errors.As(err, &known) {
		return scram.Secret{}, false, connectionEnd{known}
	}
	who.Role = role.Role
	secret, known := Secret{}, false
	if role.Secret == "" {
		secret, known = c.auth.password(who.User)
	} else if of, err := scram.Parse(role.Secret); err == nil {
		secret, known = Secret{of}, true
	}
	if known && len(secret.of.Stored) == sha256.Size {
		return secret.of, true, nil
	}
	d := c.auth.decoy.of
	decoy := scram.Secret{Iterations: d.Iterations, Salt: scram.MAC(d.Stored, who.User)[:16], Stored: make([]byte, sha256.Size)}
	_, _ = rand.Read(decoy.Stored)
	return decoy, false, nil
}

// readSASLResponse flushes the output, and reads and decodes the client's response to an authentication request.
func (c *conn) readSASLResponse(decode func([]byte) error) error {
	if err := c.out.flush(); err != nil {
		return err
	}
	kind, body, err := c.in.message()
	if err != nil {
		if errors.Is(err, io.EOF) {
			err = errClientClosed // psql connects again after it has asked for the password
		}
		return err
	}
	if kind != 'p' {
		return newConnectionEnd(sqlstate.ProtocolViolation, "expected SASL response, got message type %d", kind)
	}
	if err := decode(body); err != nil {
		return newConnectionEnd(sqlstate.ProtocolViolation, "%w", err)
	}
	return nil
}

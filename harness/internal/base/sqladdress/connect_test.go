package sqladdress_test

import (
	"net"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
)

// acceptPassword serves logins that need a password, until the listener is closed.
func acceptPassword(l net.Listener, password string) {
	for {
		c, err := l.Accept()
		if err != nil {
			return
		}
		b := pgproto3.NewBackend(c, c)
		_, _ = b.ReceiveStartupMessage()
		b.Send(&pgproto3.AuthenticationCleartextPassword{})
		_ = b.Flush()
		m, _ := b.Receive()
		if p, ok := m.(*pgproto3.PasswordMessage); ok && p.Password == password {
			b.Send(&pgproto3.AuthenticationOk{})
			b.Send(&pgproto3.ReadyForQuery{TxStatus: 'I'})
		} else {
			b.Send(&pgproto3.ErrorResponse{Severity: "FATAL", Code: "28P01"})
		}
		_ = b.Flush()
		_ = c.Close()
	}
}

// A password works whether the server has hashed it as it is or after SASLprep.
func TestSQLAddressPasswordInBothForms(t *testing.T) {
	for stored, works := range map[string]bool{"m\u00b2": true, "m2": true, "m3": false} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		defer l.Close()
		go acceptPassword(l, stored)
		config, err := sqladdress.Parse("postgres://ann:m%C2%B2@" + l.Addr().String() + "/shop?sslmode=disable")
		require.NoError(t, err)
		conn, err := sqladdress.Connect(t.Context(), config)
		require.Equal(t, works, err == nil, "%s: %v", stored, err)
		if works {
			_ = conn.Close(t.Context())
		}
	}
}

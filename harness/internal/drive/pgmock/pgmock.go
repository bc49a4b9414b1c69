package pgmock

import (
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"
)

// ListenAnswering returns the address of a server that answers some queries with one value, or with no row for "-". It refuses
// those with an empty answer. "*" has the answer of all other queries.
func ListenAnswering(t *testing.T, answers map[string]string) string {
	return listen(t, func(conn net.Conn) { answerQueries(conn, answers) })
}

// listen serves connections on a port of this machine until the test ends, and returns its address.
func listen(t *testing.T, serve func(net.Conn)) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var work sync.WaitGroup
	t.Cleanup(func() {
		_ = l.Close()
		work.Wait()
	})
	work.Go(func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			work.Go(func() { serve(conn) })
		}
	})
	return "postgres://test@" + l.Addr().String() + "/?sslmode=disable"
}

func answerQueries(conn net.Conn, answers map[string]string) {
	defer conn.Close()
	b := pgproto3.NewBackend(conn, conn)
	if _, err := b.ReceiveStartupMessage(); err != nil {
		return
	}
	for b.Send(&pgproto3.AuthenticationOk{}); ; {
		b.Send(&pgproto3.ReadyForQuery{TxStatus: 'I'})
		_ = b.Flush() // Receive fails too
		m, _ := b.Receive()
		q, ok := m.(*pgproto3.Query)
		if !ok {
			return
		}
		answer, ok := answers[q.String]
		if !ok {
			answer = answers["*"]
		}
		if answer == "" {
			b.Send(&pgproto3.ErrorResponse{Severity: "ERROR", Code: "0A000"})
			continue
		}
		b.Send(&pgproto3.RowDescription{Fields: []pgproto3.FieldDescription{{Name: []byte("a")}}})
		if answer != "-" {
			b.Send(&pgproto3.DataRow{Values: [][]byte{[]byte(answer)}})
		}
		b.Send(&pgproto3.CommandComplete{CommandTag: []byte("SELECT 1")})
	}
}

// A FailOnceServer fails the first statement that contains "fail": with an SQLSTATE, or without one by closing the connection.
type FailOnceServer struct {
	Code string

	mu       sync.Mutex
	failed   bool
	received []string
}

// Listen returns the address of the server.
func (s *FailOnceServer) Listen(t *testing.T) string { return listen(t, s.serve) }

// Statements returns what the server has received.
func (s *FailOnceServer) Statements() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return strings.Join(s.received, "; ")
}

func (s *FailOnceServer) serve(conn net.Conn) {
	defer conn.Close()
	b := pgproto3.NewBackend(conn, conn)
	if _, err := b.ReceiveStartupMessage(); err != nil {
		return
	}
	b.Send(&pgproto3.AuthenticationOk{})
	for status := byte('I'); status != 0; {
		b.Send(&pgproto3.ReadyForQuery{TxStatus: status})
		_ = b.Flush() // Receive fails too
		m, _ := b.Receive()
		q, ok := m.(*pgproto3.Query)
		if !ok {
			return
		}
		status = s.answer(b, q.String, status)
	}
}

// answer returns the next status of the connection, or 0 to close it.
func (s *FailOnceServer) answer(b *pgproto3.Backend, query string, status byte) byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	for sql := range strings.SplitSeq(strings.TrimSuffix(query, ";"), ";") {
		sql = strings.TrimSpace(sql)
		s.received = append(s.received, sql)
		if strings.Contains(sql, "fail") && !s.failed {
			if s.failed = true; s.Code == "" {
				return 0
			}
			b.Send(&pgproto3.ErrorResponse{Severity: "ERROR", Code: s.Code})
			return status
		}
		switch sql {
		case "begin":
			status = 'T'
		case "commit", "ROLLBACK":
			status = 'I'
		case "select row":
			b.Send(&pgproto3.RowDescription{Fields: make([]pgproto3.FieldDescription, 1)})
			b.Send(&pgproto3.DataRow{Values: [][]byte{[]byte("1")}})
		}
		b.Send(&pgproto3.CommandComplete{CommandTag: []byte(strings.ToUpper(sql))})
	}
	return status
}

package costs_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/stretchr/testify/require"
)

// An exchange is one round trip: encoded messages, and the response in the notation of describeResponses.
type exchange struct {
	request []byte
	want    string
}

func newExchange(want string, messages ...pgproto3.FrontendMessage) exchange {
	e := exchange{want: want}
	for _, m := range messages {
		var err error
		if e.request, err = m.Encode(e.request); err != nil {
			panic(err) // only for a message of gigabytes
		}
	}
	return e
}

// simple sends SQL in the simple protocol.
func simple(sql, want string) exchange { return newExchange(want, &pgproto3.Query{String: sql}) }

// extended parses and executes an unnamed statement, like pgbench -M extended.
func extended(sql, want string, args ...any) exchange {
	return newExchange(want, append([]pgproto3.FrontendMessage{&pgproto3.Parse{Query: sql}}, execution("", args)...)...)
}

// execution returns the messages that libpq sends to execute a statement.
func execution(name string, args []any) []pgproto3.FrontendMessage {
	bind := &pgproto3.Bind{PreparedStatement: name}
	for _, a := range args {
		bind.Parameters = append(bind.Parameters, fmt.Append(nil, a))
	}
	return []pgproto3.FrontendMessage{bind, &pgproto3.Describe{ObjectType: 'P'}, &pgproto3.Execute{}, &pgproto3.Sync{}}
}

// A client is a connection to the SQL server. It allocates nothing in send, and decodes the responses later, in verify.
type client struct {
	c          *testCluster
	level      string
	node       int
	listener   *listener
	conn, far  *conn
	statements map[string]string // names of prepared statements by their SQL
	sent       []exchange
	responses  []byte // to sent; never grows
}

// newClient returns a client whose sessions have an isolation level. It is not connected.
func (c *testCluster) newClient(level string) *client { return c.newClientAt(len(c.nodes)-1, level) }

func (c *testCluster) newClientAt(node int, level string) *client {
	return &client{c: c, node: node, level: level, responses: make([]byte, 0, 64<<10)}
}

// open creates a connection that the server has yet to accept, and returns the exchange that starts a session on it.
func (cl *client) open() exchange {
	var err error
	cl.listener, cl.conn, cl.far, err = cl.c.net.newConnection(sqlAddress(cl.node))
	require.NoError(cl.c.t, err)
	cl.conn.uncounted, cl.statements = true, map[string]string{}
	return newExchange("authenticated", &pgproto3.StartupMessage{
		ProtocolVersion: pgproto3.ProtocolVersion30,
		Parameters:      map[string]string{"user": "phantom", "database": "phantom", "default_transaction_isolation": cl.level},
	})
}

// connect starts a session, and checks its isolation level.
func (cl *client) connect() {
	cl.do(cl.open(), simple("show transaction_isolation", cl.level+"; SHOW"))
}

func (cl *client) close() {
	require.NoError(cl.c.t, cl.conn.Close())
	cl.c.settle()
}

// prepared returns the exchange that executes a named statement. It prepares the statement at its first use.
func (cl *client) prepared(sql, want string, args ...any) exchange {
	name, ok := cl.statements[sql]
	if !ok {
		name = fmt.Sprint("s", len(cl.statements))
		cl.statements[sql] = name
		cl.do(newExchange("", &pgproto3.Parse{Name: name, Query: sql}, &pgproto3.Sync{}))
	}
	return newExchange(want, execution(name, args)...)
}

// do sends exchanges and verifies their responses. Unlike send, it lets time pass if the server needs that.
func (cl *client) do(list ...exchange) {
	for i := range list {
		cl.send(list[i : i+1])
		for deadline := time.Now().Add(time.Minute); !cl.isReady() && time.Now().Before(deadline); cl.receive() {
			time.Sleep(time.Millisecond)
		}
		cl.verify()
	}
}

// isReady reports whether the last response is ReadyForQuery: its type and length, and a byte of status.
func (cl *client) isReady() bool {
	return len(cl.responses) > 0 && bytes.HasSuffix(cl.responses[:len(cl.responses)-1], []byte("Z\x00\x00\x00\x05"))
}

// send sends each request after the nodes have finished the one before.
func (cl *client) send(list []exchange) {
	cl.sent = list
	for _, e := range list {
		cl.write(e)
		cl.receive()
	}
}

func (cl *client) write(e exchange) {
	if cl.far != nil {
		if err := cl.listener.offer(cl.c.t.Context(), cl.far); err != nil {
			cl.c.t.Fatal(err)
		}
		cl.far = nil
	}
	if _, err := cl.conn.Write(e.request); err != nil {
		cl.c.t.Fatal(err)
	}
}

// exchangeBytes delivers the held bytes of the client's own connection, takes the responses, and reports whether there were any.
func (cl *client) exchangeBytes() bool {
	hasMoved := cl.conn.deliver()
	cl.poll()
	return hasMoved
}

func (cl *client) receive() {
	cl.c.settle()
	cl.poll()
}

func (cl *client) poll() {
	have := len(cl.responses)
	cl.responses = cl.responses[:have+cl.conn.poll(cl.responses[have:cap(cl.responses)])]
}

// verify fails the test unless the responses to the last send are complete and as expected.
func (cl *client) verify() {
	var want []string
	for _, e := range cl.sent {
		want = append(want, e.want)
	}
	got, err := describeResponses(cl.responses)
	require.NoError(cl.c.t, err)
	request := cl.sent[0].request
	require.True(cl.c.t, cl.isReady(), "after %.200q the server waits for a timer, or has failed; its responses: %q", request, got)
	require.Equal(cl.c.t, want, got, "responses to %.200q", request)
	cl.responses = cl.responses[:0]
}

// describeResponses returns a string for each round trip. It has the rows, command tags and errors, separated by "; ". The
// values of a row are separated by "|".
func describeResponses(b []byte) (trips []string, err error) {
	var parts []string
	endTrip := func() { trips, parts = append(trips, strings.Join(parts, "; ")), nil }
	for in := pgproto3.NewFrontend(bytes.NewReader(b), io.Discard); ; {
		m, err := in.Receive()
		switch m := m.(type) {
		case nil:
			if errors.Is(err, io.ErrUnexpectedEOF) {
				return trips, nil
			}
			return nil, err
		case *pgproto3.AuthenticationOk:
			parts = append(parts, "authenticated")
		case *pgproto3.DataRow:
			parts = append(parts, string(bytes.Join(m.Values, []byte("|"))))
		case *pgproto3.CommandComplete:
			parts = append(parts, string(m.CommandTag))
		case *pgproto3.ErrorResponse:
			parts = append(parts, m.Severity+": "+m.Message)
		case *pgproto3.CopyInResponse:
			parts = append(parts, "copy in")
			endTrip()
		case *pgproto3.ReadyForQuery:
			endTrip()
		}
	}
}

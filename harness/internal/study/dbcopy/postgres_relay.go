package dbcopy

import (
	"context"
	"errors"
	"fmt"
	"net"
	"regexp"
	"strings"
	"sync"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
)

// pg_dump changes the settings of its session before it begins its transaction, and a pooler passes that session on to the user's
// application. Not every pooler can be recognised, so pg_dump never connects to the source. It talks to a relay, which runs all its
// statements in one transaction and rolls that back. It also makes each SET a SET LOCAL.
const (
	// beginDump has the characteristics that pg_dump asks for later, when they can no longer change.
	beginDump = "begin isolation level repeatable read, read only; set local jit = off; " + setLockTimeout
	// deallocationsQuery finds what a rollback would leave. Older statements belong to other clients of the pool.
	deallocationsQuery = "select 'deallocate ' || quote_ident(name) from pg_catalog.pg_prepared_statements where from_sql and prepare_time >= now()"

	// relayedMessages are sent to pg_dump together, unless relayedBytes of rows come first.
	relayedMessages, relayedBytes = 1000, 64 << 10
)

// relayDump serves the first client of a listener from a session of the source. After an error it closes that session within its
// transaction, so a pooler discards it.
func relayDump(ctx context.Context, listener net.Listener, source *pgconn.Config) error {
	socket, err := listener.Accept()
	if err != nil {
		return err
	}
	defer socket.Close()
	var polling sync.WaitGroup
	defer polling.Wait()
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	err = sqladdress.With(ctx, source, func(conn *pgconn.PgConn) (err error) {
		defer context.AfterFunc(ctx, func() { interrupt(ctx, conn) })()
		if err := conn.Exec(ctx, beginDump).Close(); err != nil {
			return err
		}
		var watch lockWatch
		if watch.pid, err = sqlrows.Text(ctx, conn, "select pg_catalog.pg_backend_pid()"); err != nil {
			return err
		}
		polling.Go(func() { watch.poll(ctx, source, abort) })
		if err := relayQueries(ctx, pgproto3.NewBackend(socket, socket), conn, &watch); err != nil {
			return err
		}
		deallocations, err := sqlrows.Column(ctx, conn, deallocationsQuery)
		if err != nil {
			return err
		}
		return conn.Exec(ctx, strings.Join(append(deallocations, "rollback"), "; ")).Close()
	})
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// interrupt ends a session at once. A backend notices a closed socket only when it reads or writes.
func interrupt(ctx context.Context, conn *pgconn.PgConn) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*watchInterval)
	defer cancel()
	_ = conn.CancelRequest(ctx)
	_ = conn.Conn().Close()
}

var sessionSetConfig = regexp.MustCompile(`^(SELECT (?:pg_catalog\.)?set_config\(.*), false\)`)

// localSetting confines a statement of pg_dump to the transaction if it changes a setting, and keeps the lock timeout.
func localSetting(sql string) string {
	rest, isSet := strings.CutPrefix(sql, "SET ")
	switch {
	case !isSet:
		return sessionSetConfig.ReplaceAllString(sql, "$1, true)")
	case strings.HasPrefix(rest, "lock_timeout"):
		return setLockTimeout
	}
	return "SET LOCAL " + rest
}

// relayQueries admits a client, and passes its queries to a server until it terminates.
func relayQueries(ctx context.Context, client *pgproto3.Backend, server *pgconn.PgConn, watch *lockWatch) error {
	if _, err := client.ReceiveStartupMessage(); err != nil {
		return err
	}
	client.Send(&pgproto3.AuthenticationOk{})
	for _, name := range []string{"server_version", "client_encoding", "standard_conforming_strings", "is_superuser"} {
		client.Send(&pgproto3.ParameterStatus{Name: name, Value: server.ParameterStatus(name)})
	}
	client.Send(&pgproto3.ReadyForQuery{TxStatus: 'I'})
	for {
		if err := client.Flush(); err != nil {
			return err
		}
		message, err := client.Receive()
		if err != nil {
			return err
		}
		switch m := message.(type) {
		case *pgproto3.Terminate:
			return nil
		case *pgproto3.Query:
			if m.String, err = watch.guard(ctx, server, localSetting(m.String)); err != nil {
				return err
			}
			if err := relayQuery(client, server.Frontend(), m); err != nil {
				return err
			}
		default:
			return fmt.Errorf("pg_dump has sent a %T: expected a simple query", m)
		}
	}
}

// relayQuery sends a query to a server, and the answer to a client. pg_dump gives up at any error, so the relay does.
func relayQuery(client *pgproto3.Backend, server *pgproto3.Frontend, query *pgproto3.Query) error {
	if query.String == "BEGIN" { // the server would log a warning
		client.Send(&pgproto3.CommandComplete{CommandTag: []byte("BEGIN")})
		client.Send(&pgproto3.ReadyForQuery{TxStatus: 'T'})
		return nil
	}
	server.Send(query)
	if err := server.Flush(); err != nil {
		return err
	}
	for messages, bytes := 0, 0; ; messages++ {
		message, err := server.Receive()
		if err != nil {
			return err
		}
		client.Send(message)
		switch m := message.(type) {
		case *pgproto3.ErrorResponse:
			return dumpError(pgconn.ErrorResponseToPgError(m))
		case *pgproto3.CopyData:
			bytes += len(m.Data)
		case *pgproto3.ReadyForQuery:
			if m.TxStatus != 'T' {
				return errors.New("pg_dump has ended the transaction that confines its settings")
			}
			return nil
		}
		if messages >= relayedMessages || bytes >= relayedBytes {
			if err := client.Flush(); err != nil {
				return err
			}
			messages, bytes = 0, 0
		}
	}
}

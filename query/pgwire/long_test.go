package pgwire_test

import (
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/pgwire"
)

// A message that is too long is an error, and the connection continues with the next one.
func TestLongMessages(t *testing.T) {
	t.Parallel()
	s := serve(t, boot(t), pgwire.Options{MaxMessageBytes: 1 << 20})
	c := s.connect(t, "").PgConn()
	ctx, long := t.Context(), strings.Repeat("x", 2<<20)
	_, err := c.Exec(ctx, "create table t (a text)").ReadAll()
	require.NoError(t, err)
	for name, say := range map[string]func() error{
		"query": func() error {
			_, err := c.Exec(ctx, "select '"+long+"'").ReadAll()
			return err
		},
		"parse": func() error {
			_, err := c.Prepare(ctx, "p", "select '"+long+"'", nil)
			return err
		},
		"bind": func() error {
			return c.ExecParams(ctx, "select $1::text", [][]byte{[]byte(long)}, nil, nil, nil).Read().Err
		},
		"row": func() error {
			_, err := c.CopyFrom(ctx, strings.NewReader(long+"\n"), "copy t from stdin")
			return err
		},
	} {
		var e *pgconn.PgError
		require.ErrorAs(t, say(), &e, name)
		require.Equal(t, "54000", e.Code, "%s: %s", name, e.Message)
		r, err := c.Exec(ctx, "select count(*) from t").ReadAll()
		require.NoError(t, err, name)
		require.Equal(t, "0", string(r[0].Rows[0][0]), name)
	}
}

// A long message is skipped while those of other clients take the node's memory, and it counts no longer than its statement.
func TestLongMessagesShareMemory(t *testing.T) {
	t.Parallel()
	e := boot(t)
	c, other := serve(t, e, pgwire.Options{}).connect(t, "").PgConn(), e.Session()
	defer other.Close(t.Context())
	send := func(megabytes int) error {
		return c.ExecParams(t.Context(), "select length($1::text)", [][]byte{[]byte(strings.Repeat("x", megabytes<<20))}, nil, nil, nil).Read().Err
	}
	require.NoError(t, other.HoldMessage(124<<20))
	var refused *pgconn.PgError
	require.ErrorAs(t, send(5), &refused)
	require.Equal(t, "53200", refused.Code)
	require.NoError(t, send(3))
	require.NoError(t, other.HoldMessage(127<<20))
}

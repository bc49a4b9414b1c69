package pgwire_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/pgwire"
)

// COPY calls the user-defined function of a default for each row, in its own transaction, also where it would be a bulk load.
func TestCopyCallsFunctionsOfDefaults(t *testing.T) {
	t.Parallel()
	c := serve(t, boot(t), pgwire.Options{}).connect(t, "")
	_, err := c.Exec(t.Context(), `create table log (id serial primary key);
		create function ticket() returns int language sql as 'insert into log default values returning id';
		create table t (a int not null, ticket int default ticket());
		create table u (a int, n int);
		create function following() returns int language sql as 'select coalesce(max(n), 0) + 1 from u';
		alter table u alter n set default following()`)
	require.NoError(t, err)
	load := func(sql, data string) error {
		_, err := c.PgConn().CopyFrom(t.Context(), strings.NewReader(data), sql)
		return err
	}
	require.ErrorContains(t, load("copy t (a) from stdin with (freeze)", "1\n\\N\n"), "23502")
	require.NoError(t, load("copy t (a) from stdin", strings.Repeat("1\n", 4100)))
	var tickets, logged int
	require.NoError(t, c.QueryRow(t.Context(), "select count(distinct ticket), (select count(*) from log) from t").Scan(&tickets, &logged))
	require.Equal(t, [2]int{4100, 4100}, [2]int{tickets, logged})

	require.NoError(t, load("copy u (a) from stdin", "1\n"))
	require.NoError(t, load("copy u (a) from stdin", "2\n3\n"))
	var numbers []int32
	require.NoError(t, c.QueryRow(t.Context(), "select array_agg(n order by a) from u").Scan(&numbers))
	require.Equal(t, []int32{1, 2, 3}, numbers, "each call sees the rows before")
}

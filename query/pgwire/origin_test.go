package pgwire_test

import (
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/pgwire"
)

// Results name the table and the number of the column that a result column comes from. Drivers use that
// to update rows.
func TestOrigin(t *testing.T) {
	t.Parallel()
	s := serve(t, boot(t), pgwire.Options{})
	ctx, c := t.Context(), s.connect(t, "")
	for _, sql := range []string{
		"create table people (id int primary key, gone int, name text, city text)", "alter table people drop column gone",
		"create table pet (id int primary key, owner int, name text)", "insert into people values (1, 'ann', 'Aachen')",
	} {
		_, err := c.Exec(ctx, sql)
		require.NoError(t, err, sql)
	}
	for _, x := range []struct{ sql, want string }{
		{"select id as x, name, upper(name), id + 0, name::text, name::varchar(3) from people", "people.id people.name - - people.name -"},
		{"select * from people p join pet on owner = p.id", "people.id people.name people.city pet.id pet.owner pet.name"},
		{"select id, people.name from people join pet using (id)", "people.id people.name"},
		{"select id from people full join pet using (id)", "-"},
		{"select id from people right join pet using (id)", "pet.id"},
		{"select n, m from (select name as n, city || 'x' as m from people) s", "people.name -"},
		{"with w as (select name as n from people) select * from w", "people.name"},
		{"select name from people union select name from pet", "-"},
		{"select name, count(*) from people group by name", "people.name -"},
		{"select distinct city from people order by 1", "people.city"},
		{"select x.name from people p, lateral (select p.name) x", "people.name"},
		{"select (select name from people)", "-"},
		{"select relname, oid from pg_class", "pg_class.relname pg_class.oid"},
		{"insert into people values (2, 'bob', 'Bonn') returning id, name, 1", "people.id people.name -"},
		{"update people set name = 'eve' from pet where people.id = pet.id returning people.name, pet.name", "people.name pet.name"},
		{"delete from people where id = 2 returning *", "people.id people.name people.city"},
	} {
		for _, mode := range []pgx.QueryExecMode{pgx.QueryExecModeSimpleProtocol, pgx.QueryExecModeDescribeExec} {
			tx, err := c.Begin(ctx)
			require.NoError(t, err)
			rows, err := tx.Query(ctx, x.sql, mode)
			require.NoError(t, err, x.sql)
			rows.Close()
			require.NoError(t, rows.Err(), x.sql)
			var list []string
			for _, f := range rows.FieldDescriptions() {
				name := "-"
				if f.TableOID != 0 {
					require.NoError(t, tx.QueryRow(ctx, "select relname || '.' || attname from pg_class c join pg_attribute on attrelid = c.oid where c.oid = $1 and attnum = $2",
						f.TableOID, int16(f.TableAttributeNumber)).Scan(&name), x.sql)
				}
				list = append(list, name)
			}
			require.Equal(t, x.want, strings.Join(list, " "), x.sql)
			require.NoError(t, tx.Rollback(ctx))
		}
	}
}

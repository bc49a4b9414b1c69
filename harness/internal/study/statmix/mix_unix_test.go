//go:build unix

package statmix

import (
	"regexp"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/study/dbcopy"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
)

func TestMain(m *testing.M) { harness.Main(m) }

// asCopy lets a test sample the server that it has filled.
type asCopy struct {
	dbcopy.Copy
	config *pgconn.Config
}

func (c asCopy) Config() *pgconn.Config { return c.config.Copy() }
func (c asCopy) Admin() *pgconn.Config  { return c.config.Copy() }

// Each statement that the server has run becomes a script whose values are like the application's.
func TestValuesComeFromColumns(t *testing.T) {
	slowtest.Mark(t)
	config, err := sqladdress.ParseNode(postgres.Need(t, "shared_preload_libraries=pg_stat_statements").Address(), "test")
	require.NoError(t, err)
	require.NoError(t, dbcopy.Execute(t.Context(), config, `create extension pg_stat_statements;
		create table users (id int primary key, mail varchar(40) unique, state text, born date, bio text);
		insert into users select i, 'O''Neil ' || i, case when i % 100 = 0 then 'new' else 'done' end, date '2000-01-01' + i, e'two\n[lines]' from generate_series(1, 2000) i;
		create table lines (cart int references users, n int, primary key (cart, n)); insert into lines select i, i + 5000 from generate_series(1, 2000) i;
		create view names as select id as who, mail from users;
		create function mail_of(p_id int) returns text language plpgsql as 'begin return (select mail from users u where u.id = p_id); end'; analyze`))
	for sql, want := range map[string]string{
		"select * from users where id = 7":                                                          `\\set id_1 random\([01], 2000\)\nselect \* from users where id = :id_1;`,
		"select * /* by:name */ from names\n where lower(mail) = lower('A') -- one":                 `\\sample lower_mail_1 \('o''neil \d+'\)[^;]*\nselect \* from names where lower\(mail\) = lower\(:lower_mail_1\);`,
		"select id from users where state = 'new' and id % 1 = 0":                                   `\\sample state_1 \('new'\)\n`,
		"select * from lines where cart = 1 and n = 5001":                                           `\\sample cart_1 n_2 \('(\d*)(\d\d\d)', '\d+'\)`,
		"select * from users where born between '2000-01-02' and '2000-01-11'":                      `\\sample born_1 born_2 \('200`,
		"select * from users where born > now() - interval '900 years' order by 1 limit 3 offset 5": `/\*guess\*/'100 years'::interval order by 1 limit \d offset 0;`,
		"select * from users where id = any('{1,2}') and mail like 'O%'":                            `\\sample id_1 mail_2 \('\{"\d+","\d+"\}', 'O''Nei%'\)`,
		"select extract(year from born) from users where id in (1, 2)":                              `date_part\(/\*guess\*/'year', born\) from users where id in \(:id_`,
		"select mail_of(3)": `\\set id_1 random\([01], 2000\)\nselect mail_of\(:id_1\);`,
		"insert into users values (0, 'a', 'new', null, 'b')": `(?s)\[start\].*max\(id\).*\\text mail_2 z:mail_2@example.com\n\\set id_1 :top_\w+ \+ next_id\(\)\n.*'two \[lines\]'`,
	} {
		require.NoError(t, dbcopy.Execute(t.Context(), config, "select pg_stat_statements_reset()", sql, "copy users to stdout"))
		statements, err := Read(t.Context(), config, "postgres")
		require.NoError(t, err)
		mix, err := Build(t.Context(), statements, config, asCopy{config: config})
		if assert.NoError(t, err, sql) {
			assert.Regexp(t, want, mix.Text)
			assert.Equal(t, 1, mix.Statements, sql)
		}
	}

	mix, err := Build(t.Context(), []Statement{
		{"select * from users where id = $1", "", 90, 90, 6, 270}, {"select mail from users where id = $1", "", 5, 5, 2, 5000}, {hiddenText, "", 1, 1, 1, 0},
		{"vacuum users", "", 1, 0, 0.9, 0}, {"update users set bio = $1 where id = $2", "", 5, 5, 0.1, 40},
	}, config, asCopy{config: config})
	require.NoError(t, err)
	require.Regexp(t, `\[mix\]\nselect-users-\w{6} 9000\nselect-users-\w{6} 500\nupdate-users-\w{6} 500\n`, mix.Text)
	require.False(t, mix.IsComplete)
	notes := mix.Notes("")
	require.Len(t, notes, 4)
	for i, want := range []string{"3 statements .* 2 of the 3 .* 61 % of", "20 % .* select mail .* buffers instead of 1000", "10 % .* pg_read_all_stats", "9 % .* vacuum users"} {
		require.Regexp(t, regexp.MustCompile(want), notes[i])
	}
}

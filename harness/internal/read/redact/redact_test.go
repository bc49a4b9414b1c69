package redact

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestStatementsLoseTheirValues(t *testing.T) {
	for sql, want := range map[string]string{
		`alter role a password 'x''y'`:                                 `alter role a password ?`,
		`alter role a password E'x\'y' login`:                          `alter role a password ? login`,
		`create user a password $p$x$$y$p$`:                            `create user a password ?`,
		`create user a password "xy"`:                                  `create user a password ?`,
		`alter database d set app.key to xy`:                           `alter database d set app.key to ?`,
		`set app.password = xy`:                                        `set app.password = ?`,
		`create user mapping for a server s options (password U&'xy')`: `create user mapping for a server s options (password ?&?)`,
		`create subscription s connection 'password=xy' publication p`: `create subscription s connection ? publication p`,
		"update t1 -- Ann's\nset \"Pin\" = 12.5e3, a = 'x' /* y */":    `update t1 set "Pin" = ?, a = ?`,
		`select $1, :id_2, 0x1F, 'cut by the ser`:                      `select $1, :id_2, ?, ?`,
	} {
		assert.Equal(t, want, SQL(sql))
	}
}

func TestErrorsKeepOnlyKnownWords(t *testing.T) {
	r := New(false)
	r.AllowStatements("select u.mail::uuid from users u where name = 'Ann'")
	for text, want := range map[string]string{
		`ERROR: invalid input syntax for type uuid: "a" b@c.test" (SQLSTATE 22P02)`: `ERROR: invalid input syntax for type uuid: "?" (SQLSTATE 22P02)`,
		`ERROR: invalid input syntax for type uuid: "default and cut...`:            `ERROR: invalid input syntax for type uuid: "?"`,
		`3 fail: ERROR: Ann O'Neil, user@mail.name has 4711 (SQLSTATE 23514)`:       `3 fail: ERROR: ? has ? (SQLSTATE 23514)`,
		"psql: ERROR:  no\nCONTEXT:  COPY users, line 1: Ann\t17":                   "psql: ERROR:  no\nCONTEXT:  COPY users, line ?\t?",
		`it fails now: FEHLER: ungültig: »Ann« (SQLSTATE 22P02)`:                    `it fails now: FEHLER: ? (SQLSTATE 22P02)`,
		`a.sql:2: variable n: "Ann \"B\"" is not a number`:                          `a.sql:2: variable n: ? is not a number`,
		`the server's plan compares ("mail" || 'O''Neil'::text)`:                    `the server's plan compares ("mail" || ?::text)`,
		`postgres://me:x@y@db1/shop and host=db1 password=xy`:                       `postgres://me:?@db1/shop and host=db1 password=?`,
	} {
		assert.Equal(t, want, r.text(text, quotedValue))
	}
	for _, text := range []string{
		`ERROR: column u.mail does not exist (SQLSTATE 42703); for example pay.sql:3: ERROR: deadlock detected`,
		`ERROR: null value in column "mail" of relation "users" violates not-null constraint (SQLSTATE 23502)`,
		`ERROR: duplicate key value violates unique constraint "users_mail_key" (SQLSTATE 23505)`,
		`ERROR: operator does not exist: uuid >= character varying (SQLSTATE 42883)`,
	} {
		assert.Equal(t, text, r.text(text, quotedValue))
	}
	const advice = "nothing in the PATH: connect with options='-c role=app'"
	assert.EqualError(t, r.Error(errors.New(advice)), advice)
}

package pgwire_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/pgwire"
)

// A SET shares the fate of the text or the pipeline that it is in. The client is told, and values are formatted accordingly.
func TestFailedBatchUndoesSet(t *testing.T) {
	t.Parallel()
	s := serve(t, boot(t), pgwire.Options{})
	const set = "set timezone = 'Asia/Tokyo'; "
	for sql, kept := range map[string]bool{
		set + "select 1":                                      true,
		set + "commit; select 1/0":                            true,
		set + "begin; commit; select 1/0":                     true,
		set + "begin isolation level repeatable read; commit": true,
		set + "select 1/0":                                    false,
		set + "set no_such_setting = 1":                       false,
		set + "select from no_such_table":                     false,
		set + "rollback":                                      false,
		set + "begin; rollback":                               false,
		"select 1; " + set + "select 1/0":                     false,
		"set local timezone = 'Asia/Tokyo'; show timezone":    false,
		"select 1 / (length(set_config('timezone', 'Asia/Tokyo', false)) - 10)": false,
	} {
		var pipeline messages
		for one := range strings.SplitSeq(sql, "; ") {
			pipeline = append(pipeline, extended(one)...)
		}
		for _, sent := range []messages{simple(sql), slices.Concat(pipeline, syncMessage)} {
			c, zone, hour := s.connectRaw(t), "UTC", "00:00:00+00"
			if kept {
				zone, hour = "Asia/Tokyo", "09:00:00+09"
			}
			got := "TimeZone=UTC, " + c.exchange(sent)
			require.True(t, strings.HasPrefix(got[strings.LastIndex(got, "TimeZone="):], "TimeZone="+zone), "%s: %s", sql, got)
			require.Equal(t, zone+", SHOW, 2020-01-01 "+hour+", SELECT 1, I", c.exchange(simple("show timezone; select timestamptz '2020-01-01 00:00Z'")), sql)
		}
	}
	c := s.connectRaw(t)
	require.Contains(t, c.exchange(simple("set local app.tenant = 7; select current_setting('app.tenant')")), "7, SELECT 1")
	require.Equal(t, "SET, 25006, I", c.exchange(simple("set transaction read only; create table t (a int)")))
}

// answer returns the first value of the last result of some statements on a new connection, or the SQLSTATE of an error.
func (s *server) answer(t *testing.T, parameters string, statements ...string) (last string) {
	t.Helper()
	c, err := pgconn.Connect(t.Context(), fmt.Sprintf("host=127.0.0.1 port=%d sslmode=disable %s", s.port, parameters))
	if err != nil {
		return cmp.Or(code(err), err.Error())
	}
	defer func() { _ = c.Close(t.Context()) }()
	for _, sql := range statements {
		r := c.ExecParams(t.Context(), sql, nil, nil, nil, nil).Read()
		if r.Err != nil {
			return code(r.Err)
		}
		if len(r.Rows) > 0 {
			last = string(r.Rows[0][0])
		}
	}
	return last
}

// The answers are PostgreSQL's, except that it ignores session_authorization.
func TestRoleAtLogin(t *testing.T) {
	t.Parallel()
	s := serve(t, boot(t), pgwire.Options{})
	require.Empty(t, s.answer(t, "user=root", "create role reader", "create role other", "create role app login in role reader", "create table orders (id int)",
		"create role job login in role reader, other", "alter role job set role reader", "alter database shop set role other"))
	const asReader = "user=root options='-c role=reader'"
	for _, c := range []struct{ login, statements, want string }{
		{asReader, "select 1", "reader"},
		{asReader, "delete from orders", "42501"},
		{asReader, "set role other; reset role", "reader"},
		{asReader, "reset all", "reader"},
		{asReader, "set role none; reset all", "root"},
		{asReader, "set role none; discard all", "reader"},
		{asReader, "set session authorization app", "app"},
		{asReader, "set session authorization app; reset session authorization", "reader"},
		{asReader + " session_replication_role=replica", "select 1", "reader"},
		{asReader + " role=other", "select 1", "other"},
		{"user=app ROLE=reader", "select 1", "reader"},
		{"user=app options=--role=reader", "select 1", "reader"},
		{"user=app role=other", "select 1", "42501"},
		{"user=app role=raeder", "select 1", "22023"},
		{"user=job dbname=shop", "set role other; discard all", "reader"},
		{"user=job role=none", "select 1", "job"},
		{"user=root dbname=shop", "select 1", "other"},
		{"user=app dbname=shop", "select 1", "app"},
		{"user=root session_authorization=reader", "select 1", "55P02"},
	} {
		require.Equal(t, c.want, s.answer(t, c.login, append(strings.Split(c.statements, "; "), "select current_user")...), "%+v", c)
	}
}

// A client never runs without a setting that it has sent.
func TestStartupSettingsAreAppliedOrRefused(t *testing.T) {
	t.Parallel()
	s := serve(t, boot(t), pgwire.Options{})
	require.Empty(t, s.answer(t, "user=root", "alter database shop set datestyle = 'SQL, DMY'"))
	for _, c := range []struct{ parameters, setting, want string }{
		// What drivers send unasked.
		{`client_encoding='\'utf-8\''`, "client_encoding", "UTF8"},      // asyncpg
		{"client_encoding=SQL_ASCII", "client_encoding", "SQL_ASCII"},   // psql on a terminal in the locale C
		{"DateStyle=ISO extra_float_digits=3", "DateStyle", "ISO, DMY"}, // JDBC
		{"TimeZone=Etc/UTC", "TimeZone", "Etc/UTC"},
		{"intervalStyle=postgres", "IntervalStyle", "postgres"},       // Vert.x
		{"ssl_renegotiation_limit=0", "ssl_renegotiation_limit", "0"}, // Npgsql
		{"replication=off geqo=off", "geqo", "off"},                   // libpq

		{`options='-c search_path=a,\\ b -cwork_mem=1MB'`, "search_path", "a, b"},
		{"options='--statement-timeout=1s -c STATEMENT_TIMEOUT=1.5s'", "statement_timeout", "1500ms"},
		{"options='-c synchronous_commit=false'", "synchronous_commit", "off"},

		{"timezone=Europe/Berln", "timezone", "22023"},
		{"client_encoding=LATIN1", "timezone", "22023"},
		{"statment_timeout=1s", "timezone", "42704"},
		{"options='-c lc_numeric=de_DE'", "timezone", "0A000"},
		{"options='-c transaction_read_only=on'", "timezone", "55P02"},
		{"options='-c search_path=a, b'", "timezone", "42601"},
		{"options='role=reader'", "timezone", "42601"},
		{"options='-c role'", "timezone", "42601"},
		{"options=-e", "timezone", "42601"},
	} {
		require.Equal(t, c.want, s.answer(t, "user=root dbname=shop "+c.parameters, "show "+c.setting), c.parameters)
	}
}

func TestCopyOptionsAreAppliedOrRefused(t *testing.T) {
	t.Parallel()
	c := serve(t, boot(t), pgwire.Options{}).connectRaw(t)
	for options, want := range map[string]string{
		"null 0":                     "0\t1\n, COPY 1",
		"null 1.5, encoding unicode": "1.5\t1\n, COPY 1",
		"format csv, delimiter 5":    "51\n, COPY 1",
		"format csv, force_quote *":  ",\"1\"\n, COPY 1",
		"null":                       "42601",
		"header 2":                   "42601",
		"format csv, force_quote a":  "22023",
		"null (a)":                   "22023",
		"format binary, null 'x'":    "42601",
		"format binary, header":      "0A000",
		"encoding latin1":            "0A000",
		"default 'x'":                "0A000",
		"format csv, force_null (a)": "0A000",
	} {
		require.Equal(t, want+", I", c.exchange(simple("copy (select null a, 1 b) to stdout ("+options+")")), options)
	}
}

func TestPointFollowsFloatDigits(t *testing.T) {
	t.Parallel()
	s := serve(t, boot(t), pgwire.Options{})
	require.Equal(t, "(0.33,1)", s.answer(t, "user=root extra_float_digits=-13", "select point(1 / 3.0, 1)"))
}

//go:build unix

package main

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/target/postgres"
)

// Each query of the upgrade page finds the damage that an earlier release could leave, and no other row.
func TestCheckStoredRows(t *testing.T) {
	t.Parallel()
	at, _ := serving(t)
	answerOf(t, at["sql"], `create table cart_lines as select cart from generate_series(1, 2) cart, generate_series(1, 31 + cart);
		create table order_lines as select cart from generate_series(1, 2) cart, generate_series(1, 32);
		create table offers (item, price) as values (1, 10), (2, 20);
		create table carts (id, items, prices) as values (1, array[2, 1], array[20, 10]), (2, array[2, 1], array[10, 20]);
		create table posts (id, thread) as values (1, 1), (2, 1);
		create table payments (id) as values (1), (2);
		create table audit (payment) as values (1);
		create table slots (at) as values (timestamptz '2026-01-01');
		create table readings (at) as values (date '2026-01-01'), (date '2026-01-02');
		create function digest(text, text) returns text language sql as 'select $1'`)
	for _, line := range procedure(t, "upgrade.md", "5. Check stored results", "db1:5432", at["sql"]) {
		follow(t, line)
	}
	require.Equal(t, []string{"2", "2", "2", "2", "2026-01-02"}, foundBy(t, at["sql"], blocks(t, "upgrade.md", "Rows up to 0.4.0", "sql")[0]))
	require.Equal(t, []string{"digest"}, foundBy(t, at["sql"], blocks(t, "upgrade.md", "Definitions up to 0.4.0", "sql")[0]))
}

func TestCheckStoredResultsOf050(t *testing.T) {
	t.Parallel()
	at, _ := serving(t)
	answerOf(t, at["sql"], `create table invoices (id, created, paid) as values (1, date '2026-01-01', true), (2, '2026-01-01', false), (3, '2026-07-01', false);
		create table vehicles (id int primary key);
		create table cars () inherits (vehicles);
		insert into vehicles values (1), (2);
		insert into cars values (2), (3);
		create function lower(int) returns int language sql return $1;
		create function former(int) returns int language sql as 'SELECT $1';
		create function quiet() returns int set session_replication_role = replica language sql as 'select 1';
		create role loader;
		alter role loader set session_replication_role = replica`)
	require.Equal(t, []string{"former(integer)", "loader,quiet()"}, foundBy(t, at["sql"], blocks(t, "upgrade.md", "Privileges up to 0.5.0", "sql")[0]))
	require.Equal(t, []string{"2", "2", "lower(integer)"}, foundBy(t, at["sql"], blocks(t, "upgrade.md", "Rows up to 0.5.0", "sql")[0]))
}

func TestConvertHashedTables(t *testing.T) {
	t.Parallel()
	at, _ := serving(t, "--buckets", "0")
	answerOf(t, at["sql"], "create table hashed (id int primary key) shard by hash (id); create table ordered (id int primary key)")
	list, convert, _ := strings.Cut(blocks(t, "upgrade.md", "Converting hashed tables", "sql")[0], ";")
	require.Equal(t, []string{"hashed"}, foundBy(t, at["sql"], list))
	answerOf(t, at["sql"], convert)
	require.Equal(t, "default: range", answerOf(t, at["sql"], "select phantom_sharding('hashed')"))
}

// foundBy returns the values that each of some queries of one column finds.
func foundBy(t *testing.T, address, queries string) (found []string) {
	t.Helper()
	for query := range strings.SplitSeq(strings.TrimSuffix(queries, ";"), ";") {
		found = append(found, answerOf(t, address, "select string_agg(v::text, ',' order by v::text) from ("+query+") q (v)"))
	}
	return found
}

// The upgrade page's comparison of two dumps shows lost parentheses, and nothing if the definitions are equal.
func TestCheckStoredDefinitions(t *testing.T) {
	t.Parallel()
	tools, err := postgres.Find()
	if err != nil && os.Getenv("PHANTOM_POSTGRES") == "" {
		t.Skip(err)
	}
	require.NoError(t, err)
	at, _ := serving(t)
	for database, condition := range map[string]string{"fresh": "(a or b) is null", "whole": "(a or b) is null", "damaged": "a or b is null"} {
		answerOf(t, at["sql"], "create database "+database)
		answerOf(t, at["sql"]+"/"+database, "create table t (a bool, b bool, check ("+condition+"))")
	}
	compare := func(database string) (string, error) {
		server := "postgres://postgres@" + at["sql"] + "/"
		cmd := exec.CommandContext(t.Context(), "bash", "-c", blocks(t, "upgrade.md", "Definitions up to 0.4.0", "sh")[0])
		cmd.Env = append(os.Environ(), "PATH="+tools+":"+os.Getenv("PATH"), "FRESH="+server+"fresh", "UPGRADED="+server+database)
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	out, err := compare("whole")
	require.NoError(t, err, out)
	out, err = compare("damaged")
	require.Error(t, err)
	require.Contains(t, out, "(a OR (b IS NULL))")
}

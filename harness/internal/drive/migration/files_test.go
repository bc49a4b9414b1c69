package migration

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// A tree has the texts of files by their paths.
type tree map[string]string

// enter writes the files to a new working directory.
func (files tree) enter(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, text := range files {
		require.NoError(t, os.MkdirAll(filepath.Dir(name), 0o700))
		require.NoError(t, os.WriteFile(name, []byte(text), 0o600))
	}
}

// outline returns the statements, with brackets for the transactions that the tool adds.
func outline(m *Files, err error) string {
	if err != nil {
		return filepath.ToSlash(err.Error())
	}
	var texts []string
	for _, s := range m.Steps {
		texts = append(texts, strings.NewReplacer("begin", "[", "commit", "]", ";", "").Replace(strings.TrimSpace(s.Text)))
	}
	return strings.Join(texts, " ")
}

// A directory, the list of its files and a diff that adds them are the same migration.
func TestFilesRunAsTheirToolRunsThem(t *testing.T) {
	for name, c := range map[string]struct {
		files tree
		want  string
	}{
		"psql": {tree{"1_slim_down.SQL": "a;\n-- Rollback:\n-- x;\nb;", "2_up.sql": "do $$\n-- undo\n$$; c", "2_down.sql": "x;", "README.md": "x"}, "a b do $$\n-- undo\n$$ c"},
		"several tools": {tree{
			"V1__own.SQL": "a;", "V2__b.sql": "-- +goose Up\nb;", "U2__b.sql": "x;", "3.down.sql": "x;", "V3_slim_down.sql": "c;",
			"V4__d.sql": "-- migrate:up transaction:false\nd;\n-- migrate:down\nx;", "V5_up.sql": "e;", "V5_down.sql": "x;",
		}, "[ a ] [ b ] c d e"},
		"variables": {
			tree{"m.sql": "\\set N 'it''s' 1\n\\set t :N\n\\set u drop\n:u :'t' :\"t\" ':t' a::t b[1:c];\n\\unset t\nd :t;"},
			`drop 'it''s1' "it's1" ':t' a::t b[1:c] d :t`,
		},
		"goose": {tree{
			"9_a.sql": "\ufeff-- +goose Up\na; COMMIT; b;\n-- +goose Down\nx;", "10_b.sql": "-- +goose NO TRANSACTION\n-- +goose Up\nc; d;", "fs.go": "//go:embed *.sql",
		}, "[ a COMMIT b c d"},
		"dbmate": {tree{
			"1.sql": "-- migrate:up\r\na;\r\n-- migrate:down transaction:false\r\nx;\r\n-- migrate:up transaction:false\r\nb;", "2.sql": "-- migrate:up transaction:false\nc; d;",
		}, "[ a ] b [ c d ]"},
		"sql-migrate":    {tree{"1.sql": "-- +migrate Down notransaction\nx;\n-- +migrate Up\na;", "2.sql": "-- +migrate Up notransaction\nb; c;"}, "[ a ] b c"},
		"tern":           {tree{"1_a.sql": "a;\n---- create above / drop below ----\nx;", "2_b.sql": "b;", "3_c.sql": "---- tern: disable-tx ----\nc; d;"}, "[ a ] [ b ] c d"},
		"golang-migrate": {tree{"9_a.up.sql": "a; BEGIN; b; COMMIT; c; d;", "9_a.down.sql": "x;", "10_b.up.sql": "-- Up Migration\ne;"}, "[ a b COMMIT [ c d ] e"},
		"Flyway": {tree{
			"V7__a.sql": "a; b;", "V7.1__b.sql": "vacuum;", "old/V7_2__c.sql": "c;", "V10__d.sql": "d; e;", "V10__d.sql.conf": "executeInTransaction=false",
			"R__1.sql": "f;", "U7__a.sql": "x;", "B7__a.sql": "x;",
		}, "[ a b ] vacuum [ c ] d e [ f ]"},
		"node-pg-migrate": {tree{"1_a.sql": "-- Up Migration\na;\n-- Down Migration\nx;", "2_b.sql": "b;"}, "[ a b ]"},
		"Sqitch": {tree{
			"sqitch.plan": "%project=p\nz 2026\nu/v [z] 2026\n@v1 2026\nz [z@v1] 2026", "deploy/z@v1.sql": "a;", "deploy/u/v.sql": "b;", "deploy/z.sql": "c;",
			"revert/z.sql": "x;", "verify/u/v.sql": "x;",
		}, "a b c"},
		"Diesel":             {tree{"1_a/up.sql": "a;", "1_a/down.sql": "x;", "2_b/up.sql": "b;", "2_b/metadata.toml": "run_in_transaction = false"}, "[ a ] b"},
		"Prisma":             {tree{"1_a/migration.sql": "a; b;", "2_b/migration.sql": "c; vacuum;", "migration_lock.toml": "x"}, "[ a b ] c vacuum"},
		"SQLx":               {tree{"Cargo.toml": "sqlx = 1", "migrations/1_a.sql": "a;", "migrations/2_b.sql": "-- no-transaction\nb;"}, "[ a ] b"},
		"Liquibase":          {tree{"m.sql": "--liquibase formatted sql\n--changeset me:1\na\n--rollback x;\n--changeset me:2 runInTransaction:false\nb; c;"}, "[ a\n--rollback x ] b c"},
		"Drizzle":            {tree{"meta/_journal.json": `[{"tag": "1_z"}, {"tag": "1_a"}]`, "meta/1_snapshot.json": "x", "1_z.sql": "a--> statement-breakpoint\nb;", "1_a.sql": "c;"}, "[ a b c ]"},
		"Supabase":           {tree{"supabase/migrations/2_b.sql": "c; d; vacuum; e; f;", "supabase/migrations/10_a.sql": "a; b;"}, "[ a b ] [ c d ] vacuum [ e f ]"},
		"Supabase elsewhere": {tree{"config.toml": `project_id = "shop"`, "migrations/1_a.sql": "a; b;"}, "[ a b ]"},
		"Atlas":              {tree{"atlas.sum": "x", "1.sql": "a;", "2.sql": "-- atlas:txmode none\n\nb; c;"}, "[ a ] b c"},
	} {
		t.Run(name, func(t *testing.T) {
			c.files.enter(t)
			names := slices.Sorted(maps.Keys(c.files))
			require.Equal(t, c.want, outline(Read([]string{"."}, Unstated)))
			require.Equal(t, c.want, outline(Read(names, Unstated)))
			require.Equal(t, c.want, outline(ReadDiff("A\t"+strings.Join(names, "\nA\t"), Unstated)))
		})
	}
}

func TestAmbiguousFilesAreRefused(t *testing.T) {
	for want, files := range map[string]tree{
		"2_b.go: it may be a migration":      {"1_a.sql": "a;", "2_b.go": "func up()"},
		"log.xml: it may be a migration":     {"1_a.sql": "a;", "log.xml": ""},
		"m.sql:2: the comment may begin":     {"m.sql": "a;\n-- //@UNDO\nx;"},
		"V1__a.sql:2: the comment may begin": {"V1__a.sql": "a;\n-- Down Migration\n-- as before\nx;"},
		"1.rollback.sql: its name":           {"1.sql": "a;", "1.rollback.sql": "x;"},
		"seed.sql: it has no number":         {"1.up.sql": "a;", "seed.sql": "b;"},
		"has the same version":               {"V1__a.sql": "a;", "V1.0__b.sql": "b;"},
		"V1__a.sql:2: Flyway":                {"V1__a.sql": "a;\nb '${user}';"},
		"cannot run in a transaction":        {"V1__a.sql": "a; create /**/ index\nconcurrently i;"},
		"shouldExecute":                      {"V1__a.sql": "a;", "V1__a.sql.conf": "shouldExecute=false"},
		"m.sql:2: Liquibase":                 {"m.sql": "--liquibase formatted sql\n--changeset me:1 context:test\na;"},
		"1.sql:1: goose does not run":        {"1.sql": "a;\n-- +goose Up\nb;"},
		"sqitch.plan does not list it":       {"sqitch.plan": "a", "deploy/b.sql": "b;"},
		`m.sql:2: \i is a command of psql`:   {"m.sql": "a;\n\\i other.sql"},
		`m.sql:1: \set`:                      {"m.sql": "\\set a `date`\nb;"},
		`m.sql:2: \set`:                      {"m.sql": "a;\n\\set AUTOCOMMIT off\nb;"},
		"m.sql:1: COPY FROM STDIN":           {"m.sql": "copy t from stdin;\n1\n\\."},
	} {
		t.Run(want, func(t *testing.T) {
			files.enter(t)
			got := outline(Read([]string{"."}, Unstated))
			require.Contains(t, got, want)
			require.Contains(t, got, "--migrate")
		})
	}
}

func TestNamedFiles(t *testing.T) {
	tree{"2.txt": "a; b;", "1.sql": "BEGIN; c; END;", "1.down.sql": "x;", "1.rb": "", "d/10.sql": "b;", "d/9.sql": "a;", "e/README": "x"}.enter(t)
	require.Equal(t, "[ a b ] BEGIN c END", outline(Read([]string{"2.txt", "1.sql"}, PerFile)))
	require.Equal(t, "a b", outline(Read([]string{"d"}, Unstated)))
	require.Equal(t, "x", outline(Read([]string{"1.down.sql"}, Unstated)), "the user judges a way down")
	require.Contains(t, outline(Read([]string{"1.rb"}, Unstated)), "--migrate")
	require.Contains(t, outline(Read([]string{"1.sql", "e"}, Unstated)), "e: it has no statement")
}

func TestDiff(t *testing.T) {
	tree{"V1__a.sql": "x;", "V2__é.sql": "a;", "U1__a.sql": "x;", "R__v.sql": "b;", "README.md": "", "1_slim.rb": ""}.enter(t)
	require.Equal(t, "[ a ] [ b ]", outline(ReadDiff("M\tR__v.sql\nA\t\"V2__\\303\\251.sql\"\n", Unstated)))
	require.Empty(t, outline(ReadDiff("M\tREADME.md\nA\tU1__a.sql\nD\tV0__a.sql\nR100\told/V1__a.sql\tV1__a.sql\n", Unstated)))
	for _, diff := range []string{"M\tV1__a.sql", "R100\tV0__a.sql\tV1__a.sql", "A\t1_slim.rb", "M\t1_slim.rb"} {
		require.Contains(t, outline(ReadDiff(diff, Unstated)), "--migrate", diff)
	}
	require.Contains(t, outline(ReadDiff("V1__a.sql", Unstated)), "--name-status")
}

func TestPlacesTellFilesApart(t *testing.T) {
	tree{"db/1_a/migration.sql": "a;", "db/2_b/migration.sql": "\nb;", "m.sql": "-- +migrate Down\nx;\n-- +migrate Up notransaction\nc;"}.enter(t)
	m, err := Read([]string{"db", "m.sql"}, Unstated)
	require.NoError(t, err)
	var places []string
	for _, s := range m.Steps {
		require.FileExists(t, s.File)
		places = append(places, s.Key().Place())
	}
	require.Equal(t, []string{"1_a/migration.sql:1", "2_b/migration.sql:2", "m.sql:4"}, places)
}

func TestNumberedFilesOfNoToolRunBothWays(t *testing.T) {
	tree{
		"1_a.sql": "a; b;", "v2.sql": "c; d;", "3.sql": "e;", "4.sql": "f; vacuum;", "5.sql": "BEGIN; g; END;", "m.sql": "h; i;", "6.sql": "-- +goose NO TRANSACTION\n-- +goose Up\nj; k;",
		"migration_0042.sql": "l; m;", "add_vip_001.sql": "n; o;", "m7.sql": "p; q;",
	}.enter(t)
	otherWay := func(choice Transactions, names ...string) string {
		m, err := Read(names, choice)
		require.NoError(t, err)
		return outline(&Files{Steps: m.OtherWay}, nil)
	}
	require.Equal(t, "[ a b ] [ c d ] f vacuum", otherWay(Unstated, "1_a.sql", "v2.sql", "4.sql"))
	require.Equal(t, "[ l m ] [ n o ] [ p q ]", otherWay(Unstated, "migration_0042.sql", "add_vip_001.sql", "m7.sql"))
	require.Empty(t, otherWay(Unstated, "3.sql", "4.sql", "5.sql", "m.sql", "6.sql"))
	require.Empty(t, otherWay(PerStatement, "1_a.sql")+otherWay(PerFile, "1_a.sql"))
}

func TestConventionsNameEachToolAndItsTransactions(t *testing.T) {
	tree{"V1__a.sql": "a;", "V2__b.sql": "vacuum;", "V3__c.sql": "c;", "1.up.sql": "d;", "m.sql": "e;"}.enter(t)
	m, err := Read([]string{"V1__a.sql", "V2__b.sql", "V3__c.sql", "1.up.sql", "m.sql"}, Unstated)
	require.NoError(t, err)
	require.Equal(t, []string{
		"V1__a.sql, V3__c.sql ran as with Flyway: a transaction for each migration.",
		"V2__b.sql ran as with Flyway: a transaction for each statement.",
		"1.up.sql ran as with golang-migrate: one query, and so one transaction, for each migration.",
		"m.sql ran as with psql, since no other tool was recognized: a transaction for each statement.",
	}, m.Conventions())
}

func TestFlywayHangsWithoutItsSetting(t *testing.T) {
	t.Setenv("FLYWAY_POSTGRESQL_TRANSACTIONAL_LOCK", "")
	read := func(settings tree) *Files {
		maps.Copy(settings, tree{
			"app/db/V1__a.sql": "create unique index\nconcurrently i; drop index concurrently j;", "app/db/V2__b.sql": "reindex index concurrently i;",
			"app/db/V3__c.sql": "reindex (concurrently) table t;", "app/db/V3__c.sql.conf": "executeInTransaction=false",
		})
		settings.enter(t)
		m, err := Read([]string{"app/db"}, Unstated)
		require.NoError(t, err)
		return m
	}
	m := read(tree{"flyway.conf": "# flyway.postgresql.transactional.lock=false\nflyway.postgresql.transactional.lock=true"})
	require.Contains(t, outline(m, nil), "concurrently j [ reindex index concurrently i ] reindex (")
	require.Equal(t, "create unique index\nconcurrently i reindex index concurrently i reindex (concurrently) table t", outline(&Files{Steps: m.Hanging}, nil))
	for name, text := range map[string]string{
		"conf/flyway.conf": "flyway.postgresql.transactional.lock=false", "flyway.toml": "[flyway.postgresql]\ntransactionalLock = false",
		"app/application.yml": "postgresql:\n  transactional-lock: false", "app/pom.xml": "  <postgresqlTransactionalLock>false</postgresqlTransactionalLock>",
	} {
		require.Empty(t, read(tree{name: text}).Hanging, name)
	}
	t.Setenv("FLYWAY_POSTGRESQL_TRANSACTIONAL_LOCK", "false")
	require.Empty(t, read(tree{}).Hanging)
}

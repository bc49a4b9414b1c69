package backup_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/backup"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// attachments returns the keys of all attachments.
func (c *checkedCluster) attachments() (keys []string) {
	c.change(func(tx *txn.Tx) (err error) {
		keys = nil
		for next := catalog.Prefix; next != "" && err == nil; {
			var page []txn.Row
			page, next, err = tx.ScanWithAttachments(c.t.Context(), next, catalog.Prefix+"\xff", 0)
			for _, r := range page {
				if mvcc.IsAttachment(r.Key) {
					keys = append(keys, r.Key)
				}
			}
		}
		return err
	})
	return keys
}

// In these statements {k} is a key, {n} a length on either side of the threshold, and {a|b} a choice.
var (
	documentSchema = []string{
		"create table docs (id int primary key, n int, body text, doc jsonb, list text[], raw bytea, extra text) {|shard by hash (id) buckets 3}",
		"create table notes (doc int references docs on delete cascade on update cascade, body text)",
		"create index on docs (n)",
		"create function stamp() returns trigger language plpgsql as $$ begin new.n := new.n + length(coalesce(old.body, '')) % 2; return new; end $$",
		"create trigger stamp before update on docs for each row when (new.id % 3 = 0) execute function stamp()",
		"insert into docs select g, g, repeat('o', g * 150), to_jsonb(repeat('j', g * 100)) from generate_series(0, 29) g",
		"update docs set body = repeat('long', 70000) where id = 7",
	}
	documentStatements = []string{
		`insert into docs select g, g, repeat('i', {n}) || g, to_jsonb(repeat('j', {n})), array[repeat('a', {n})], decode(repeat('f7', {n}), 'hex')
			from generate_series({k}, {k}) g on conflict {do nothing|(id) do update set n = docs.n + 1|(id) do update set body = excluded.body}`,
		"insert into docs values ({k}, 0, repeat('v', {n})) {|on conflict (id) do update set id = docs.id + 1}",
		"insert into notes select id, body from docs where id % 10 = {k}",
		"update docs set n = n + 1 where {id =|id <|n =} {k} returning id, {n|md5(body)}",
		"update docs set {body|extra} = repeat('{u|w}', {n}) where id {=|>} {k}",
		"update docs set {body = extra, extra = body|body = left(body, 2047)|doc = to_jsonb(body)|list = null} where id {=|<} {k}",
		"update docs set id = {k} where id = {k}",
		"update docs a set body = b.body from docs b where b.id = a.id + 1 and a.id > {k}",
		`merge into docs a using (select id + 1 id, body from docs where id < {k}) b on a.id = b.id when matched and a.n % 5 = 0 then delete
			when matched then update set n = a.n + 1 when not matched then insert values (b.id, 0, b.body)`,
		"delete from docs where {id|n|id % 7} = {k} returning md5(body)",
		"with gone as (delete from notes where doc < {k} returning *) select md5(a.body), md5(b.body) from gone a join notes b using (doc)",
		"select * from docs where id {=|<} {k} {|for update}",
		"select id, {n|body|doc, list, raw} from docs where id {<=|>} {k} order by id {asc|desc} limit {1|3|20}",
		"select id, body from docs where {id|n} in ({k}, {k}, {k}, {k}, {k})",
		"select count(*), max(id), sum(length(body)) from docs where {true|body like '%u%'|length(body) = 2048}",
		"select id, a.body = b.body from docs a join notes b on b.doc = id",
	}
	documentChanges = []string{
		"analyze", "create index on docs (length(body))", "create index on docs using gin (list)", "alter table docs drop extra, add extra text",
		"alter table notes alter body type {text|varchar} using body", "create table copy{k} as select * from docs",
	}
)

var documentPlaceholder = regexp.MustCompile(`\{[^{}]*\}`)

func expandDocumentStatement(r *rand.Rand, template string) string {
	return documentPlaceholder.ReplaceAllStringFunc(strings.ReplaceAll(template, "{n})", "{5|300|2047|2048|5000})"), func(match string) string {
		if match == "{k}" {
			return fmt.Sprint(r.IntN(30))
		}
		choices := strings.Split(match[1:len(match)-1], "|")
		return choices[r.IntN(len(choices))]
	})
}

// answerOf returns the sorted rows of a statement, or its SQLSTATE.
func answerOf(t *testing.T, s *query.Session, sql string) (rows []string, code sqlstate.Code) {
	result, err := s.Run(t.Context(), sql)
	if err != nil {
		require.Contains(t, []sqlstate.Code{sqlstate.UniqueViolation, sqlstate.DuplicateTable}, sqlstate.Of(err), "%s: %v", sql, err)
		return nil, sqlstate.Of(err)
	}
	for _, row := range result.Rows {
		rows = append(rows, fmt.Sprint(row))
	}
	slices.Sort(rows)
	return rows, code
}

// A cluster that attaches large values answers like a single node that is never split. It has a node without replicas,
// and is split between rows and their attachments. In the end no value is orphaned, and a backup has them all.
func TestAttachedValuesSurviveSplits(t *testing.T) {
	first := harness.Seed()
	for i := range uint64(slowtest.Rounds(1, 4)) {
		seed := first + i
		virtualtime.Run(t, fmt.Sprint("seed=", seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			c, single := bootUnfilled(t, 4), boot(t, 1, 0)[0]
			run := func(templates ...string) {
				time.Sleep(50 * time.Millisecond) // so that each level sees the last commit of another node
				tested, reference := c.engines[r.IntN(len(c.engines))].Session(), single.Session()
				defer tested.Close(t.Context())
				defer reference.Close(t.Context())
				for _, template := range templates {
					sql := expandDocumentStatement(r, template)
					want, wantCode := answerOf(t, reference, sql)
					got, code := answerOf(t, tested, sql)
					require.True(t, code == wantCode && slices.Equal(want, got), "%s: %v %.80q, expected %v %.80q", sql, code, got, wantCode, want)
					if code != "" {
						return
					}
				}
			}
			pick := func() string { return documentStatements[r.IntN(len(documentStatements))] }
			run(documentSchema...)
			for round := range slowtest.Rounds(8, 24) {
				run(pick(), pick(), documentChanges[r.IntN(len(documentChanges))])
				run("begin isolation level {read committed|repeatable read|serializable}", pick(), pick(),
					"declare c cursor for select * from docs", "savepoint s", pick(), pick(), "{rollback to|release} s", pick(), "fetch all c", "commit")
				if keys := c.attachments(); len(keys) > 0 && round%4 == 3 {
					_, err := c.nodes.Node(1).Split(t.Context(), keys[r.IntN(len(keys))])
					require.NoError(t, err)
				}
			}
			run("insert into docs values (99, 0, repeat('last', 1000))")
			require.NotEmpty(t, c.attachments())
			require.Empty(t, c.findings())

			dir, restored := t.TempDir(), boot(t, 1, 0)[0]
			_, err := backup.Create(t.Context(), c.engines[0], dir, backup.CreateOptions{})
			require.NoError(t, err)
			_, err = backup.Restore(t.Context(), restored, open(t, dir), backup.RestoreOptions{Verify: true})
			require.NoError(t, err)
			const all = "select md5(d::text) from docs d union all select md5(n::text) from notes n order by 1"
			require.Equal(t, ask(t, single, all), ask(t, restored, all))
		})
	}
}

func TestCheckFindsDamagedLargeValues(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c := bootUnfilled(t, 1)
		// A bulk load and a rewrite, with more rows than a step reads.
		ask(t, c.engines[0], "create table t (id int, body text)",
			"insert into t select g, repeat('x', case when g % 8 = 0 then 2100 end) from generate_series(1, 4800) g", "alter table t add primary key (id)")
		require.Equal(t, "1260000", ask(t, c.engines[0], "select sum(length(body)) from t"))
		require.Empty(t, c.findings())
		keys := c.attachments()
		keys = keys[len(keys)-4:]
		c.change(func(tx *txn.Tx) error {
			return errors.Join(tx.Delete(keys[0]), tx.Put(keys[1], []byte("other")), tx.Delete(mvcc.OwnerOf(keys[2])),
				tx.Put(mvcc.AttachmentKey(mvcc.OwnerOf(keys[3]), [16]byte{}, 0), []byte("stray")))
		})
		const of = "table phantom.public.t: "
		require.ElementsMatch(t, []string{
			of + "rows lack a large value: 1", of + "rows have a large value with a wrong checksum: 1", of + "large values belong to no row: 2",
		}, c.findings())
	})
}

func TestSurvivorsHaveLargeValues(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c := bootDoomed(t, 3)
		ask(t, c.engines[0], "create table t (id int primary key, body text)", "insert into t values (1, repeat('x', 5000))", "update t set body = body || 'y'")
		require.Equal(t, "5001", ask(t, salvage(t, c.crashImages()[:2]...), "select length(body) from t"))
	})
}

package differential_test

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
)

var rewritesErrorOrder = flag.Bool("rewrite", false, "record PostgreSQL's order of errors")

const errorOrderPath = "testdata/errororder.txt"

const errorOrderHeader = `# Which of two errors PostgreSQL 15 reports, written by: go test ./query/internal/sqltest/differential -run ErrorOrderOfPostgreSQL -rewrite
# "D>PN" says that it reports D and not P or N. With two rows, the first has the error before the sign.
# D domain, G generated column, P policy, N not null, C check, B partition bound, U unique key, V view, F foreign key
`

// A violation is a value that breaks one rule of errorOrderSchema.
type violation struct{ letter, column, value, message string }

var violations = []violation{
	{"D", "typed", "0", "value for domain"},
	{"G", "divisor", "0", "division by zero"},
	{"P", "allowed", "0", "row-level security"},
	{"N", "required", "null", "not-null constraint"},
	{"C", "checked", "0", `check constraint "is_checked"`},
	{"B", "part", "9", "partition"},
	{"U", "code", "0", "duplicate key"},
	{"V", "shown", "0", "check option"},
	{"F", "parent", "0", "foreign key"},
}

var writtenColumns = []string{"id", "part", "typed", "divisor", "allowed", "required", "checked", "code", "shown", "parent"}

// errorOrderSchema has rows 1 to 4 to update, and rows with the keys that others must not have. Each table gets a view and a policy.
const errorOrderSchema = `
	create role writer; create domain positive as int check (value > 0);
	create table parents (id int primary key); insert into parents values (1);
	create table plain (id int, part int, typed positive, divisor int, quotient int generated always as (1 / divisor) stored, allowed int,
		required int not null, checked int constraint is_checked check (checked > 0), code int, shown int, parent int,
		primary key (id, part), unique (code, part));
	create table family (like plain including all) partition by list (part);
	create table member partition of family for values in (1); create table sibling partition of family for values in (2);
	alter table plain add foreign key (parent) references parents;
	alter table family add foreign key (parent) references parents;
	insert into plain (id, part, required, code) select i, 1, 1, i from generate_series(0, 4) i;
	insert into family (id, part, required, code) select i, 1, 1, i from generate_series(0, 4) i union all select 0, 2, 1, 0;
	create function pass() returns trigger language plpgsql as 'begin return new; end';
	do $$ declare t text; begin foreach t in array '{plain, family, member}'::text[] loop
		execute format('create view %1$s_view with (security_invoker) as select * from %1$s where shown is distinct from 0 with check option', t);
		execute format('alter table %s enable row level security', t);
		execute format('create policy allows on %s using (true) with check (allowed > 0)', t);
		execute format('grant all on %1$s, %1$s_view to writer', t);
	end loop; end $$`

// A writtenRow has the SQL of its values, by column.
type writtenRow map[string]string

// A writePath is a way to write rows. It lacks some violations.
type writePath struct {
	name, lacks string
	updates     bool
	sql         func(table string, rows []writtenRow) string
}

var writePaths = []writePath{
	{"insert", "", false, insertSQL},
	{"insert select", "", false, func(t string, rows []writtenRow) string {
		return fmt.Sprintf("insert into %s (%s) select * from %s order by id returning id", t, columnList(""), sourceSQL(rows))
	}},
	{"update", "", true, func(t string, rows []writtenRow) string {
		return fmt.Sprintf("update %s t set %s where id between 1 and %d and part = 1", t, assignments(rows), len(rows))
	}},
	{"upsert inserts", "", false, func(t string, rows []writtenRow) string {
		return insertSQL(t, rows) + " on conflict (id, part) do nothing"
	}},
	{"upsert updates", "", true, func(t string, rows []writtenRow) string {
		proposed := make([]writtenRow, len(rows))
		for i := range proposed {
			proposed[i] = validRow(i + 1)
		}
		return insertSQL(t+" as t", proposed) + " on conflict (id, part) do update set " + assignments(rows)
	}},
	{"merge inserts", "V", false, func(t string, rows []writtenRow) string {
		return fmt.Sprintf("merge into %s t using %s on t.id = s.id when not matched then insert (%s) values (%s)", t, sourceSQL(rows), columnList(""), columnList("s."))
	}},
	{"merge updates", "V", true, func(t string, rows []writtenRow) string {
		return fmt.Sprintf("merge into %s t using %s on t.id = s.id and t.part = 1 when matched then update set %s", t, sourceSQL(rows), assignments(rows))
	}},
	{"copy", "PV", false, func(t string, rows []writtenRow) string {
		return fmt.Sprintf("copy %s (%s) from stdin (format csv, null 'null')\n%s", t, columnList(""), joinRows(rows, "", "", "\n"))
	}},
}

func columnList(prefix string) string { return prefix + strings.Join(writtenColumns, ", "+prefix) }

func joinRows(rows []writtenRow, before, after, between string) string {
	var lines []string
	for _, row := range rows {
		var values []string
		for _, column := range writtenColumns {
			values = append(values, row[column])
		}
		lines = append(lines, before+strings.Join(values, ",")+after)
	}
	return strings.Join(lines, between)
}

func insertSQL(table string, rows []writtenRow) string {
	return fmt.Sprintf("insert into %s (%s) values %s", table, columnList(""), joinRows(rows, "(", ")", ", "))
}

func sourceSQL(rows []writtenRow) string {
	return fmt.Sprintf("(values %s) s (%s)", strings.ReplaceAll(joinRows(rows, "(", ")", ", "), "null", "null::int"), columnList(""))
}

// assignments gives each row of t its values by a CASE. A join could change their order.
func assignments(rows []writtenRow) string {
	var list []string
	for _, column := range writtenColumns[1:] {
		text := column + " = case t.id"
		for _, row := range rows {
			text += " when " + row["id"] + " then " + row[column] + "::int"
		}
		list = append(list, text+" end")
	}
	return strings.Join(list, ", ")
}

func validRow(id int) writtenRow {
	row := writtenRow{}
	for _, column := range writtenColumns {
		row[column] = "1"
	}
	row["id"], row["code"] = fmt.Sprint(id), fmt.Sprint(id)
	return row
}

// A writeTarget is the table that a statement names, and the partition key of its valid rows.
type writeTarget struct{ name, table, part, lacks string }

var writeTargets = []writeTarget{
	{"table", "plain", "1", "B"}, {"partition", "member", "1", ""}, {"parent", "family", "1", ""}, {"moved rows", "family", "2", ""},
}

// A rowShape says how many rows a statement writes, and which of them have the two violations.
type rowShape struct {
	name                string
	rows, first, second int
}

var rowShapes = []rowShape{{"one row", 1, 0, 0}, {"among rows", 4, 2, 2}, {"two rows", 4, 1, 2}}

// errorOrder returns a line for each way to write rows. All statements fail, so the tables stay as they are. The short form of a test
// tries one in n, and leaves the other lines empty.
func errorOrder(t *testing.T, address string, n int) (lines []string) {
	c := newServer(t, address).admin
	c.mustAsk(errorOrderSchema)
	for _, triggers := range []string{"no trigger", "trigger"} {
		for i, target := range writeTargets {
			for j, path := range writePaths {
				if target.part != "1" && (!path.updates || path.name == "upsert updates") {
					continue
				}
				for k, shape := range rowShapes {
					line := ""
					if slowtest.IsSampled(harness.Seed(), n, i, j, k) {
						line = fmt.Sprintf("%s, %s, %s, %s:%s", path.name, target.name, triggers, shape.name, c.rankViolations(path, target, shape))
					}
					lines = append(lines, line)
				}
			}
		}
		for _, table := range []string{"plain", "family"} {
			c.mustAsk("create or replace trigger pass before insert or update on " + table + " for each row execute function pass()")
		}
	}
	return lines
}

// rankViolations tries each pair of violations, and describes which of them are reported.
func (c *connection) rankViolations(path writePath, target writeTarget, shape rowShape) (text string) {
	list := slices.DeleteFunc(slices.Clone(violations), func(v violation) bool { return strings.Contains(path.lacks+target.lacks, v.letter) })
	beaten, ids := map[string]string{}, c.rowIDs(path, target, shape)
	for i, a := range list {
		for j, b := range list {
			// A statement computes its expressions for all rows before it checks any, so G of a later row can come first.
			if isOneRow := shape.first == shape.second; i == j || (isOneRow && i > j) || (!isOneRow && b.letter == "G") {
				continue
			}
			switch winner := c.firstError(path, target, shape, ids, a, b); {
			case winner == a.letter:
				beaten[winner] += b.letter
			case winner != b.letter:
				text += fmt.Sprintf(" %s%s=%q", a.letter, b.letter, winner)
			case shape.first == shape.second:
				beaten[winner] += a.letter
			}
		}
	}
	for _, v := range list {
		text += " " + v.letter + ">" + beaten[v.letter]
	}
	return text
}

// rowIDs returns the keys of the rows of a statement, in the order in which it writes them. For a plain UPDATE that is the order of a scan.
func (c *connection) rowIDs(path writePath, target writeTarget, shape rowShape) (ids []int) {
	if path.name != "update" {
		return map[bool][]int{true: {1, 2, 3, 4}, false: {11, 12, 13, 14}}[path.updates][:shape.rows]
	}
	rows, err := c.values(fmt.Sprintf("select id, shown from %s where id between 1 and %d and part = 1", target.table, shape.rows))
	require.NoError(c.t, err)
	for _, row := range rows {
		id, err := strconv.Atoi(row[0].Text())
		require.NoError(c.t, err)
		ids = append(ids, id)
	}
	return ids
}

// firstError writes rows with two violations, and returns the letter of the error, or else its message. Only a statement that needs the
// policy or the view has it, so that the others take their own paths.
func (c *connection) firstError(path writePath, target writeTarget, shape rowShape, ids []int, a, b violation) string {
	rows, table := make([]writtenRow, shape.rows), target.table
	for i := range rows {
		rows[i] = validRow(ids[i])
		rows[i]["part"] = target.part
	}
	rows[shape.first][a.column] = a.value
	rows[shape.second][b.column] = b.value
	if a.letter == "V" || b.letter == "V" {
		table += "_view"
	}
	if a.letter == "P" || b.letter == "P" {
		c.mustAsk("set role writer")
		defer c.mustAsk("reset role")
	}
	sql, data, isCopy := strings.Cut(path.sql(table, rows), "\n")
	var err error
	if isCopy {
		_, err = c.CopyFrom(c.t.Context(), strings.NewReader(data), sql)
	} else {
		err = c.Exec(c.t.Context(), sql).Close()
	}
	require.Error(c.t, err, sql)
	message := strings.Replace(err.Error(), "invalid ON UPDATE specification", "partition", 1)
	if i := slices.IndexFunc(violations, func(v violation) bool { return strings.Contains(message, v.message) }); i >= 0 {
		return violations[i].letter
	}
	return message
}

func requireRecordedErrorOrder(t *testing.T, lines []string) {
	text, err := os.ReadFile(errorOrderPath)
	require.NoError(t, err)
	recorded := strings.Split(strings.TrimSpace(strings.TrimPrefix(strings.ReplaceAll(string(text), "\r\n", "\n"), errorOrderHeader)), "\n")
	require.Len(t, lines, len(recorded), "%s is out of date", errorOrderPath)
	for i, line := range lines {
		if line != "" && line != recorded[i] {
			assert.Fail(t, "another error than PostgreSQL's", "%s\n%s expected", line, recorded[i])
		}
	}
}

// Each write path reports the error that PostgreSQL reports, if a row has two, or two rows have one each.
func TestErrorOrder(t *testing.T) {
	t.Parallel()
	requireRecordedErrorOrder(t, errorOrder(t, addressOfPhantomDB(t), 1))
}

func TestErrorOrderOfPostgreSQL(t *testing.T) {
	slowtest.MarkLong(t)
	lines := errorOrder(t, postgres.Need(t, "jit=off", "autovacuum=off", "fsync=off").Address(), 1)
	if *rewritesErrorOrder {
		require.NoError(t, os.WriteFile(errorOrderPath, []byte(errorOrderHeader+strings.Join(lines, "\n")+"\n"), 0o600))
	}
	requireRecordedErrorOrder(t, lines)
}

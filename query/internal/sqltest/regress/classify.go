package main

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/parse"
)

// A class says how an answer compares with PostgreSQL's.
type class string

const (
	agrees       class = "agrees"
	refused      class = "refused"        // 0A000, or a function, operator or type is missing
	follows      class = "follows"        // an earlier difference has changed what the statement works on
	incomparable class = "not comparable" // a plan, some of the rows of an unordered cursor, or an answer that varies in PostgreSQL too
	otherError   class = "other error"
	accepted     class = "accepted" // PostgreSQL returns an error, and the node none
	wrongAnswer  class = "wrong answer"
	crash        class = "crash or timeout"
)

var classes = []class{agrees, refused, follows, incomparable, otherError, accepted, wrongAnswer, crash}

// A verdict is a class with its cause. That of a statement that follows is the cause of the first difference.
type verdict struct {
	class class
	cause string
}

// agree reports whether two answers have the same SQLSTATE, or the same rows in an order that the statement allows.
func agree(sql string, want, got answer) bool {
	if want.Code != got.Code || want.Changed != got.Changed || len(want.Rows) != len(got.Rows) {
		return false
	}
	if slices.EqualFunc(want.Rows, got.Rows, slices.Equal) {
		return true
	}
	sorted := func(rows [][]string) [][]string { return slices.SortedFunc(slices.Values(rows), slices.Compare) }
	if !slices.EqualFunc(sorted(want.Rows), sorted(got.Rows), slices.Equal) {
		return false
	}
	keys, ok := sortColumns(sql, want.Columns)
	return ok && slices.EqualFunc(want.Rows, got.Rows, func(a, b []string) bool {
		return !slices.ContainsFunc(keys, func(k int) bool { return a[k] != b[k] })
	})
}

// sortColumns returns the result columns by which a query is ordered, so that rows with equal keys may come in any order. It returns
// false if a key is not a result column.
func sortColumns(sql string, columns []string) (keys []int, ok bool) {
	tree, err := parse.Parse(sql)
	if err != nil || len(tree) != 1 {
		return nil, false
	}
	for _, by := range tree[0].Stmt.GetSelectStmt().GetSortClause() {
		n := by.GetSortBy().Node
		key := int(n.GetAConst().GetIval().GetIval()) - 1
		if fields := n.GetColumnRef().GetFields(); fields != nil {
			key = slices.Index(columns, fields[len(fields)-1].GetString_().GetSval())
		}
		if key < 0 {
			return nil, false
		}
		keys = append(keys, key)
	}
	return keys, true
}

// A divergence tracks where the node's state differs from PostgreSQL's. It goes by the names in the text of statements, so it is
// an estimate: it decides between the classes of differences, and never whether a statement agrees.
type divergence struct {
	// objects and settings have the cause for each name whose state differs.
	objects, settings map[string]string
	// written are the objects that the open block has changed, and aborted is why it has failed on the node alone.
	written []string
	aborted string
	// unordered says for each cursor that its query has no ORDER BY.
	unordered map[string]bool
}

func newDivergence() *divergence {
	return &divergence{objects: map[string]string{}, settings: map[string]string{}, unordered: map[string]bool{}}
}

// endFile forgets what ends with a session, and the objects other than the relations that stay. Later files use their names again.
func (d *divergence) endFile(relations []string) {
	maps.DeleteFunc(d.objects, func(name, _ string) bool {
		return !slices.ContainsFunc(relations, func(r string) bool { return strings.HasSuffix(r, " "+name) })
	})
	clear(d.settings)
	d.written, d.aborted = nil, ""
}

var (
	word = regexp.MustCompile(`\w+`)
	// target matches the name of an object that a statement in lower case creates or changes.
	target = regexp.MustCompile(`(?:\b(?:into(?: temp| table)*|update|delete from|inherits? ?\(?|partition(?: of)?|rename to)|^(?:copy|truncate(?: table)?|declare|prepare|(?:fetch|move)(?: .*)? )|` +
		`^(?:create|alter|drop|refresh) [a-z ]*?(?:table|view|sequence|type|domain|function|procedure|aggregate|schema|collation|role|user)(?: if(?: not)? exists)?|` +
		`^(?:create|drop) [a-z ]*?(?:trigger|index|policy) .*?\bon|^create [a-z ]*?rule .*?\bto) ?(?:only )?(?:\w+\.)?"?\b(\w+)`)
	setting = regexp.MustCompile(`^(?:set|reset) (?:local |session )?(\w+)`)
	creates = regexp.MustCompile(`^create (?:temp\w* |unlogged |materialized )?(?:table|view|sequence|type|domain) `)
	// keywords are words that target can take for a name.
	keywords = []string{"set", "by", "of", "on", "to", "for", "or", "from", "cascade", "restrict", "no", "as", "null", "default", "table", "using", "where"}
)

// classify returns the verdict on a statement, and notes the state that differs after it.
func (d *divergence) classify(sql string, want, got answer) verdict {
	text := strings.ToLower(strings.Join(strings.Fields(sql), " "))
	var targets []string
	for _, m := range target.FindAllStringSubmatch(text, -1) {
		if !slices.Contains(keywords, m[1]) {
			targets = append(targets, m[1])
		}
	}
	if creates.MatchString(text) && want.Code == "" && got.Code != "42P07" && targets != nil {
		delete(d.objects, targets[0]) // a new object with an old name
	}
	if strings.HasPrefix(text, "declare ") && targets != nil {
		d.unordered[targets[0]] = !strings.Contains(text, "order by")
	}
	earlier := d.aborted
	for _, name := range word.FindAllString(text, -1) {
		if earlier == "" {
			earlier = d.objects[name]
		}
	}
	v := d.judge(sql, want, got, earlier)
	if v.class == wrongAnswer && strings.HasPrefix(text, "fetch ") && want.Changed == got.Changed && targets != nil && d.unordered[targets[0]] {
		v = verdict{incomparable, "a cursor without ORDER BY"}
	}
	cause := earlier
	if (want.Code == "") != (got.Code == "") || want.Changed != got.Changed {
		cause = v.cause
	}
	if m := setting.FindStringSubmatch(text); m != nil && want.Code == "" {
		if delete(d.settings, m[1]); got.Code != "" && d.aborted == "" {
			d.settings[m[1]] = cause
		}
	}
	d.noteChanges(targets, cause, want, got)
	return v
}

// noteChanges marks the targets of a statement as different if there is a cause. A block that fails on the node alone loses
// its earlier changes too.
func (d *divergence) noteChanges(targets []string, cause string, want, got answer) {
	d.written = append(d.written, targets...)
	if want.InBlock && want.Code == "" && got.Code != "" {
		targets, d.aborted = d.written, cause
	} else if got.Code == "" {
		d.aborted = ""
	}
	if cause != "" && (want.Code == "" || got.Code == "") {
		for _, name := range targets {
			if d.objects[name] == "" {
				d.objects[name] = cause
			}
		}
	}
	if !want.InBlock {
		d.written, d.aborted = nil, ""
	}
}

// quoted matches the names and values in a message.
var quoted = regexp.MustCompile(`: ".*"|\(.*\)`)

// judge returns the verdict on a statement. earlier is the cause of a difference in an object that it names, if there is one.
func (d *divergence) judge(sql string, want, got answer, earlier string) verdict {
	cause := quoted.ReplaceAllString(got.Message, "")
	switch {
	case agree(sql, want, got):
		return verdict{class: agrees}
	case got.Code == lost || strings.HasPrefix(got.Code, "XX"):
		return verdict{crash, cause}
	case got.Code == "0A000":
		return verdict{refused, cause}
	case want.Code == "" && got.Code == "" && strings.HasPrefix(strings.ToLower(sql), "explain"):
		return verdict{incomparable, "EXPLAIN shows another plan"}
	case earlier != "":
		return verdict{follows, earlier}
	case got.Code == "42883" || got.Code == "42704":
		return verdict{refused, cause}
	case got.Code != "":
		return verdict{otherError, cause}
	case want.Varies:
		return verdict{incomparable, "the answer varies"}
	case len(d.settings) > 0:
		return verdict{follows, slices.Min(slices.Collect(maps.Values(d.settings)))}
	case want.Code != "":
		return verdict{accepted, "no error " + want.Code}
	}
	return verdict{wrongAnswer, "other rows"}
}

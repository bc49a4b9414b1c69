package bottleneck

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
	"github.com/phantomdb/phantomdb/harness/internal/sqlload/serverlog"
	"github.com/phantomdb/phantomdb/harness/internal/sqlload/statementtimes"
)

const (
	// maxPlans statements are explained, if each has at least minPlanShare of the clients' time.
	maxPlans     = 3
	minPlanShare = 0.1
)

// explainSlowest returns the plans of the statements that took most time.
func (o *Observer) explainSlowest(ctx context.Context, e *Evidence) (plans []Plan) {
	scans := readTableScans(ctx, o.conn)
	for _, s := range statementtimes.ByTime(e.Statements) {
		if len(plans) == maxPlans || e.shareOf(&s) < minPlanShare {
			break
		}
		p := Plan{Statement: s}
		if !slices.Contains([]string{"select", "with", "insert", "update", "delete", "merge"}, serverlog.FirstWord(s.Example.SQL)) {
			continue
		}
		if !p.analyze(ctx, o.conn, e.IsPostgreSQL) {
			p.attributeScans(o.scans, scans, &e.Load)
		}
		plans = append(plans, p)
	}
	return plans
}

// analyze executes the statement's example and reads its plan. It reports false for a statement that writes or takes too long.
func (p *Plan) analyze(ctx context.Context, conn *pgconn.PgConn, isPostgreSQL bool) bool {
	if word := serverlog.FirstWord(p.Example.SQL); word != "select" && word != "with" {
		return false
	}
	defer func() { _ = conn.Exec(ctx, "rollback").Close() }()
	if conn.Exec(ctx, fmt.Sprintf("begin read only; set local statement_timeout = %d", queryTimeout.Milliseconds())).Close() != nil {
		return false
	}
	prefix, read := "explain analyze ", p.readPhantomPlan
	if isPostgreSQL {
		prefix, read = "explain (analyze, buffers, timing off, format json) ", p.readPostgresPlan
	}
	text, err := sqlrows.Text(ctx, conn, prefix+p.Example.SQL, p.Example.Parameters...)
	if err == nil {
		read(text)
	}
	return err == nil
}

// noteScan keeps the scan that drops most rows.
func (p *Plan) noteScan(table string, read, kept float64) {
	if read-kept > p.Read-p.Kept {
		p.Table, p.Read, p.Kept = table, read, kept
	}
}

// A postgresNode is an operator in PostgreSQL's plans. Its rows are means over its loops.
type postgresNode struct {
	Table       string  `json:"Relation Name"`
	Rows        float64 `json:"Actual Rows"`
	Loops       float64 `json:"Actual Loops"`
	Removed     float64 `json:"Rows Removed by Filter"`
	TempWritten float64 `json:"Temp Written Blocks"` // with those of its inputs
	Plans       []postgresNode
}

func (p *Plan) readPostgresPlan(text string) {
	const blockBytes = 8192
	var plans []struct {
		Plan         postgresNode
		Milliseconds float64 `json:"Execution Time"`
	}
	if json.Unmarshal([]byte(text), &plans) != nil || len(plans) == 0 {
		return
	}
	p.Alone, p.SpilledBytes = time.Duration(plans[0].Milliseconds*1e6), plans[0].Plan.TempWritten*blockBytes
	for nodes := []postgresNode{plans[0].Plan}; len(nodes) > 0; {
		n := nodes[0]
		if nodes = append(nodes[1:], n.Plans...); n.Table != "" {
			p.noteScan(n.Table, (n.Rows+n.Removed)*n.Loops, n.Rows*n.Loops)
		}
	}
}

var (
	phantomOperator  = regexp.MustCompile(`^\s*(\w+) (?:index )?(\S+).*; (\d+) rows in \d+ batches`)
	phantomSpill     = regexp.MustCompile(`(\d+) bytes spilled`)
	phantomExecution = regexp.MustCompile(`^execution: ([0-9.]+) ms`)
)

// readPhantomPlan reads PhantomDB's plan, in which the filter of a scan is the line above it.
func (p *Plan) readPhantomPlan(text string) {
	number := func(digits string) float64 {
		v, _ := strconv.ParseFloat(digits, 64) // the patterns match only numbers
		return v
	}
	var above []string
	for line := range strings.Lines(text) {
		m := phantomOperator.FindStringSubmatch(line)
		if m != nil && m[1] == "scan" && above != nil && above[1] == "filter" {
			p.noteScan(m[2], number(m[3]), number(above[3]))
		}
		above = m
		if m := phantomSpill.FindStringSubmatch(line); m != nil {
			p.SpilledBytes += number(m[1])
		}
		if m := phantomExecution.FindStringSubmatch(line); m != nil {
			p.Alone = time.Duration(number(m[1]) * 1e6)
		}
	}
}

// tableScans has the number of full scans of a table so far, and its rows.
type tableScans struct{ scans, rows float64 }

func readTableScans(ctx context.Context, conn *pgconn.PgConn) map[string]tableScans {
	rows, _ := sqlrows.Query(ctx, conn, "select s.relname, s.seq_scan, greatest(s.n_live_tup, c.reltuples) from pg_stat_user_tables s join pg_class c on c.oid = s.relid")
	all := map[string]tableScans{}
	for _, r := range rows {
		all[r[0]] = tableScans{r.Number(1), r.Number(2)}
	}
	return all
}

// attributeScans finds the scan of a statement that cannot be executed again: a table that it names has been scanned about as often as
// it ran. PostgreSQL publishes these counts up to a second late.
func (p *Plan) attributeScans(before, after map[string]tableScans, l *Load) {
	if !hasWord(p.Text, "where") {
		return
	}
	for table, now := range after {
		old, ok := before[table]
		for _, check := range l.Checks { // which often scan whole tables, before, during and after the load
			if hasWord(check, table) {
				old.scans += 2 + float64(l.Elapsed/cmp.Or(l.CheckEvery, math.MaxInt64))
			}
		}
		if ok && hasWord(p.Text, table) && now.scans-old.scans >= float64(p.Count)/3 {
			p.noteScan(table, now.rows, -1)
		}
	}
}

func hasWord(sql, word string) bool {
	return slices.Contains(strings.FieldsFunc(strings.ToLower(sql), func(r rune) bool { return strings.ContainsRune(" \t\r\n.,;()\"", r) }), strings.ToLower(word))
}

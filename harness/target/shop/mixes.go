package shop

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
)

// A transactionMix is a transaction of pgbench or sysbench, with the statements, their order and the parameters
// of the script of that name.
type transactionMix struct {
	name string
	data *dataset
	// statements returns the statements of one transaction, with parameters drawn from r. Only the parameters vary.
	statements func(r *rand.Rand) []statement
}

// A statement is one statement of a transaction.
type statement struct {
	stage string // the stage that its time counts for; the unit is stage-ns
	sql   string
	args  [][]byte // as text
}

// mixes are the transactions of pgbench (--show-script=tpcb-like) and sysbench (oltp_common.lua), and hotrow, in
// which all clients increment one row. Its values reveal the order of the transactions.
var mixes = []transactionMix{
	{"tpcb-like", &pgbenchTables, func(r *rand.Rand) []statement { return tpcbLike(r, true) }},
	{"simple-update", &pgbenchTables, func(r *rand.Rand) []statement { return tpcbLike(r, false) }},
	{"select-only", &pgbenchTables, func(r *rand.Rand) []statement {
		return []statement{{"select-accounts", "select abalance from accounts where aid = $1", textArgs(1 + r.IntN(accounts))}}
	}},
	{"oltp_read_write", &sysbenchTables, func(r *rand.Rand) []statement {
		return transactionBlock(append(oltpReads(r), oltpWrites(r)...)...)
	}},
	{"oltp_write_only", &sysbenchTables, func(r *rand.Rand) []statement { return transactionBlock(oltpWrites(r)...) }},
	{hotRow, &pgbenchTables, func(*rand.Rand) []statement {
		return transactionBlock(statement{"update-branches", "update branches set bbalance = bbalance + 1 where bid = 1 returning bbalance", nil})
	}},
}

// hotRow is the name of the mix whose clients wait for each other.
const hotRow = "hotrow"

// findMix returns the mix with a name. It panics if there is none.
func findMix(name string) *transactionMix {
	return &mixes[slices.IndexFunc(mixes, func(m transactionMix) bool { return m.name == name })]
}

// transactionBlock returns statements between BEGIN and COMMIT.
func transactionBlock(list ...statement) []statement {
	return slices.Concat([]statement{{"begin", "begin", nil}}, list, []statement{{"commit", "commit", nil}})
}

// tpcbLike returns the transaction of pgbench's tpcb-like if all is set. Otherwise it returns that of
// simple-update, which does not update tellers and branches.
func tpcbLike(r *rand.Rand, all bool) []statement {
	aid, bid, tid, delta := 1+r.IntN(accounts), 1+r.IntN(branches), 1+r.IntN(tellers), r.IntN(10_001)-5_000
	list := []statement{
		{"update-accounts", "update accounts set abalance = abalance + $1 where aid = $2", textArgs(delta, aid)},
		{"select-accounts", "select abalance from accounts where aid = $1", textArgs(aid)},
	}
	if all {
		list = append(list,
			statement{"update-tellers", "update tellers set tbalance = tbalance + $1 where tid = $2", textArgs(delta, tid)},
			statement{"update-branches", "update branches set bbalance = bbalance + $1 where bid = $2", textArgs(delta, bid)})
	}
	return transactionBlock(append(list, statement{"insert-history",
		"insert into history (tid, bid, aid, delta, mtime) values ($1, $2, $3, $4, current_timestamp)", textArgs(tid, bid, aid, delta)})...)
}

// oltpReads returns the reads of sysbench's OLTP scripts: ten by key, and four ranges of 100 rows.
func oltpReads(r *rand.Rand) (list []statement) {
	for range 10 {
		list = append(list, statement{"select-points", "select c from sbtest where id = $1", textArgs(1 + r.IntN(sbtestRows))})
	}
	for _, sql := range []string{
		"select c from sbtest where id between $1 and $2",
		"select sum(k) from sbtest where id between $1 and $2",
		"select c from sbtest where id between $1 and $2 order by c",
		"select distinct c from sbtest where id between $1 and $2 order by c",
	} {
		low := 1 + r.IntN(sbtestRows-99)
		list = append(list, statement{"select-ranges", sql, textArgs(low, low+99)})
	}
	return list
}

// oltpWrites returns the writes of sysbench's OLTP scripts: an update of an indexed column, one of another
// column, and a row that is deleted and inserted again.
func oltpWrites(r *rand.Rand) []statement {
	id := func() int { return 1 + r.IntN(sbtestRows) }
	again := id()
	return []statement{
		{"update-index", "update sbtest set k = k + 1 where id = $1", textArgs(id())},
		{"update-nonindex", "update sbtest set c = $1 where id = $2", textArgs(randomDigits(r, 10), id())},
		{"delete", "delete from sbtest where id = $1", textArgs(again)},
		{"insert", "insert into sbtest (id, k, c, pad) values ($1, $2, $3, $4)", textArgs(again, id(), randomDigits(r, 10), randomDigits(r, 5))},
	}
}

// randomDigits returns groups of eleven random digits, with which sysbench fills its texts.
func randomDigits(r *rand.Rand, groups int) string {
	text := make([]string, groups)
	for i := range text {
		text[i] = fmt.Sprintf("%011d", r.Int64N(1e11))
	}
	return strings.Join(text, "-")
}

// textArgs returns parameters in text format.
func textArgs(values ...any) (list [][]byte) {
	for _, v := range values {
		switch v := v.(type) {
		case int:
			list = append(list, strconv.AppendInt(nil, int64(v), 10))
		case string:
			list = append(list, []byte(v))
		}
	}
	return list
}

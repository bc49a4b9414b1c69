package pgbench

import (
	"fmt"
	"strings"
)

// The scripts that pgbench has built in, for the tables that pgbench -i makes.
const (
	accounts = `\set aid random(1, 100000 * :scale)
`
	others = `\set bid random(1, 1 * :scale)
\set tid random(1, 10 * :scale)
\set delta random(-5000, 5000)
BEGIN;
UPDATE pgbench_accounts SET abalance = abalance + :delta WHERE aid = :aid;
SELECT abalance FROM pgbench_accounts WHERE aid = :aid;
`
	totals = `UPDATE pgbench_tellers SET tbalance = tbalance + :delta WHERE tid = :tid;
UPDATE pgbench_branches SET bbalance = bbalance + :delta WHERE bid = :bid;
`
	history = `INSERT INTO pgbench_history (tid, bid, aid, delta, mtime) VALUES (:tid, :bid, :aid, :delta, CURRENT_TIMESTAMP);
END;
`
)

var builtins = []struct{ name, text string }{
	{"tpcb-like", accounts + others + totals + history},
	{"simple-update", accounts + others + history},
	{"select-only", accounts + "SELECT abalance FROM pgbench_accounts WHERE aid = :aid;\n"},
}

// Builtin returns a script that pgbench has built in. name may be an unambiguous prefix.
func Builtin(name string) (*Script, error) {
	var names []string
	var found *Script
	for _, b := range builtins {
		names = append(names, b.name)
		if name == "" || !strings.HasPrefix(b.name, name) {
			continue
		}
		if found != nil {
			return nil, fmt.Errorf("%q begins the names of several scripts: expected one of %s", name, strings.Join(names, ", "))
		}
		var err error
		if found, err = Parse(b.name, b.text); err != nil {
			return nil, err
		}
	}
	if found == nil {
		return nil, fmt.Errorf("%q is not a built-in script: expected one of %s", name, strings.Join(names, ", "))
	}
	return found, nil
}

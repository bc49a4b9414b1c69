package function

import (
	"strings"

	"github.com/phantomdb/phantomdb/query/value"
)

// The functions of advisory locks, which the session computes. A lock is named by a bigint or by two integers.
const (
	advisoryPrefix = "pg_advisory_"
	tryPrefix      = "pg_try_advisory_"
	// AdvisoryUnlockAll releases all locks of the session.
	AdvisoryUnlockAll = advisoryPrefix + "unlock_all"
)

// typeVoid is the OID of PostgreSQL's type void.
const typeVoid = 2278

var advisoryFunctions = func() []Scalar {
	list := []Scalar{{Name: AdvisoryUnlockAll, Result: value.Text, OID: typeVoid, Volatile: true, Session: true}}
	add := func(name string, result value.Kind, oid uint32) {
		for _, args := range []kind{{value.Int8}, {value.Int4, value.Int4}} {
			list = append(list, Scalar{Name: name, Args: args, Result: result, OID: oid, Volatile: true, Session: true})
		}
	}
	for _, shared := range []string{"", "_shared"} {
		for _, scope := range []string{"lock", "xact_lock"} {
			add(advisoryPrefix+scope+shared, value.Text, typeVoid)
			add(tryPrefix+scope+shared, value.Bool, 0)
		}
		add(advisoryPrefix+"unlock"+shared, value.Bool, 0)
	}
	return list
}()

// An AdvisoryCall is what a function of advisory locks does with a lock.
type AdvisoryCall struct {
	Try, Unlock, Shared bool
	Block               bool // the lock ends with the transaction
}

// AdvisoryCallOf returns what a function does, and false if it is not an advisory lock function.
func AdvisoryCallOf(name string) (c AdvisoryCall, is bool) {
	rest, locks := strings.CutPrefix(name, advisoryPrefix)
	if !locks {
		rest, c.Try = strings.CutPrefix(name, tryPrefix)
	}
	rest, c.Shared = strings.CutSuffix(rest, "_shared")
	c.Unlock, c.Block = rest == "unlock", rest == "xact_lock"
	return c, locks || c.Try
}

package saga

import (
	"fmt"
	"net/url"
	"strings"
)

// reserved is part of the keys of all rows of sagas. It follows the home or the prefix from Step.At, and in the key of a
// lock the locked key.
const reserved = "\x00saga/"

// Kinds of rows, and what follows the kind in their keys.
const (
	kindHeader = "h/" // name of the saga; the value is its header
	kindOpen   = "o/" // name of the saga, which is unfinished; the value names its orchestrator
	kindStep   = "s/" // name of the saga, 0, index of the step, and for rows not at home 0 and the home; the value is a record
	kindLease  = "l/" // name of an orchestrator; the value is its lease
	kindSwept  = "w"  // nothing; the value is the timestamp of the last sweep
	kindLock   = "k"  // nothing; the value names the saga and the steps that hold the lock
)

const maxHome = 256 // bytes of a home or of a prefix from Step.At

func headerKey(id ID) string { return id.Home + reserved + kindHeader + id.Name }

// openKey returns the key of the row that marks a saga as unfinished.
func openKey(id ID) string { return id.Home + reserved + kindOpen + id.Name }

// stepKey returns the key of a step's record. at has the prefix of each step's row, or is nil if all rows are
// at home. A row elsewhere has the home in its key, because sagas of different homes can have the same name.
func stepKey(id ID, at []string, step int) string {
	home, of := id.Home, ""
	if at != nil && at[step] != id.Home {
		home, of = at[step], "\x00"+id.Home
	}
	return home + reserved + kindStep + id.Name + "\x00" + string([]byte{byte(step)}) + of
}

func leaseKey(home, name string) string { return home + reserved + kindLease + name }

// sweptKey returns the key of the row with the timestamp of the last sweep of a home.
func sweptKey(home string) string { return home + reserved + kindSwept }

func lockKey(key string) string { return key + reserved + kindLock }

// callKey returns the idempotency key of a step's call. Names are escaped, so no two steps have the same key.
func callKey(id ID, step string) string {
	return url.QueryEscape(id.Home) + ":" + url.QueryEscape(id.Name) + "/" + url.QueryEscape(step)
}

// spanOf returns the span of all rows of a kind at a home.
func spanOf(home, kind string) (start, end string) {
	start = home + reserved + kind
	return start, start[:len(start)-1] + "0" // '0' is the byte after '/'
}

// Reserved reports whether a key belongs to a row of package saga. Scans of the application return such rows
// too, because their keys begin with homes or with locked keys.
func Reserved(key string) bool { return strings.Contains(key, reserved) }

// validate returns an *InputError if the home or the name is invalid.
func (id ID) validate() error {
	switch {
	case len(id.Home) > maxHome:
		return &InputError{ID: id, Text: fmt.Sprintf("a home of %d bytes, expected at most %d", len(id.Home), maxHome)}
	case len(id.Name) == 0 || len(id.Name) > maxName || strings.Contains(id.Name, "\x00"):
		return &InputError{ID: id, Text: fmt.Sprintf("a name of %d bytes, expected 1 to %d and no zero", len(id.Name), maxName)}
	}
	return nil
}

package function

import "github.com/phantomdb/phantomdb/query/value"

// The functions of sequences, which the session computes. The first argument is the OID of the sequence.
const (
	Nextval       = "nextval"
	Currval       = "currval"
	Lastval       = "lastval"
	Setval        = "setval"
	SequenceLast  = "pg_sequence_last_value"
	SequenceState = "sequence state" // its last number and whether nextval has returned it: see the columns of a sequence in FROM
)

var sequenceFunctions = []Scalar{
	{Name: Nextval, Args: kind{value.Int8}, Result: value.Int8, Volatile: true, Session: true},
	{Name: Currval, Args: kind{value.Int8}, Result: value.Int8, Volatile: true, Session: true},
	{Name: Lastval, Result: value.Int8, Volatile: true, Session: true},
	{Name: Setval, Args: kind{value.Int8, value.Int8}, Result: value.Int8, Volatile: true, Session: true},
	{Name: Setval, Args: kind{value.Int8, value.Int8, value.Bool}, Result: value.Int8, Volatile: true, Session: true},
	{Name: SequenceLast, Args: kind{value.Int8}, Result: value.Int8, Volatile: true, Session: true},
	{Name: SequenceState, Args: kind{value.Int8, value.Bool}, Result: value.Int8, Volatile: true, Session: true},
}

// TakesClass reports whether the first argument of a function is a regclass, so that it can be the name of a relation.
func TakesClass(name string) bool {
	switch name {
	case Nextval, Currval, Setval, SequenceLast, "pg_relation_size", "pg_table_size", "pg_total_relation_size", "pg_indexes_size",
		"pg_relation_is_publishable", "phantom_sharding":
		return true
	}
	return false
}

// NextIdentity is nextval as the default of an identity column calls it, which needs no privilege on the sequence.
var NextIdentity = &Scalar{Name: Nextval, Args: kind{value.Int8}, Result: value.Int8, Volatile: true, Session: true}

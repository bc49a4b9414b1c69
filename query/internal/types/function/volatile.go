package function

import (
	"math/rand/v2"
	"time"

	"github.com/phantomdb/phantomdb/query/value"
)

// Sleep waits for some seconds. The session computes it, so that it can be cancelled.
const Sleep = "pg_sleep"

// The clock is that of the session's node, so that it does not go back within a statement.
var volatileFunctions = []Scalar{
	{Name: "random", Result: value.Float8, Volatile: true, call: func(args) (value.Value, error) { return value.NewFloat(rand.Float64()), nil }},
	{Name: Sleep, Args: kind{value.Float8}, Result: text, OID: typeVoid, Volatile: true, Session: true},
	{Name: "gen_random_uuid", Result: value.UUID, Volatile: true, call: func(args) (value.Value, error) { return value.RandomUUID(), nil }},
	{Name: "uuid_generate_v4", Result: value.UUID, Volatile: true, call: func(args) (value.Value, error) { return value.RandomUUID(), nil }},
	{Name: "clock_timestamp", Result: timestampTZ, Volatile: true, Local: true, call: func(args) (value.Value, error) { return MomentOf(time.Now()) }},
}

// MomentOf returns a time as a timestamp with time zone.
func MomentOf(t time.Time) (value.Value, error) {
	return value.Cast(value.NewTimestamp(t.UnixMicro()), value.Type{Kind: timestampTZ})
}

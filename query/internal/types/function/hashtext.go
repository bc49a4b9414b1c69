package function

import (
	"github.com/phantomdb/phantomdb/query/internal/base/lookup3"
	"github.com/phantomdb/phantomdb/query/value"
)

// Applications store these hashes and lock by them, so they are those of PostgreSQL.

func hashText(a args) (value.Value, error) {
	return value.NewInt(value.Int4, int64(int32(lookup3.Hash(a[0].Text(), 0)))), nil
}

func hashTextWithSeed(a args) (value.Value, error) {
	return value.NewInt(value.Int8, int64(lookup3.Hash(a[0].Text(), uint64(a[1].Int())))), nil
}

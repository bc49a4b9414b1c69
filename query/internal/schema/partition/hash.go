package partition

import (
	"encoding/binary"
	"math"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/base/lookup3"
	"github.com/phantomdb/phantomdb/query/value"
)

// The seed of PostgreSQL's partition hashes, and its epoch in days after ours.
const (
	hashSeed  = 0x7A5B22367996DCFD
	epochDays = 10_957
)

// hashes are PostgreSQL's extended hash functions on a little-endian machine. Stored rows depend on them.
var hashes = map[value.Kind]func(v value.Value) uint64{
	value.Bool: hashInteger, value.Int2: hashInteger, value.Int4: hashInteger, value.Int8: hashInteger, value.Time: hashInteger,
	value.Text: hashText, value.Bytea: hashText, value.UUID: hashText,
	value.Float4: hashFloat, value.Float8: hashFloat, value.Numeric: hashNumeric,
	value.Date:        hashSince(epochDays, math.MaxInt32),
	value.Timestamp:   hashSince(epochDays*86_400_000_000, math.MaxInt64),
	value.TimestampTZ: hashSince(epochDays*86_400_000_000, math.MaxInt64),
}

// CanHash reports whether a kind can be a part of the key of PARTITION BY HASH.
func CanHash(k value.Kind) bool { return hashes[k] != nil }

// HashOf returns the hash of a key. A partition has the keys with one remainder of it.
func HashOf(key []value.Value) (hash uint64) {
	for _, v := range key {
		if !v.IsNull() {
			hash ^= hashes[v.Kind()](v) + 0x49a0f4dd15e5a8e3 + hash<<54 + hash>>7
		}
	}
	return hash
}

func hashText(v value.Value) uint64 { return lookup3.Hash(v.Text(), hashSeed) }

// hashInteger folds the upper half into the lower one, so that a number has the same hash in all sizes.
func hashInteger(v value.Value) uint64 {
	n := v.Int()
	return lookup3.Hash(string(binary.LittleEndian.AppendUint32(nil, uint32(n^n>>32^n>>63))), hashSeed)
}

// hashSince returns the hash function of a date or a timestamp. infinity is how PostgreSQL stores that.
func hashSince(epoch, infinity int64) func(value.Value) uint64 {
	return func(v value.Value) uint64 {
		n := v.Int() - epoch
		if v.Infinite() {
			n = infinity ^ v.Int()>>63
		}
		return hashInteger(value.NewInt(value.Int8, n))
	}
}

func hashFloat(v value.Value) uint64 {
	bits := math.Float64bits(v.Float())
	if v.Float() == 0 {
		return hashSeed
	} else if math.IsNaN(v.Float()) {
		bits = 0x7ff8 << 48
	}
	return lookup3.Hash(string(binary.LittleEndian.AppendUint64(nil, bits)), hashSeed)
}

// hashNumeric hashes the significant digits of base 10,000 and the weight of the first, but not the sign.
func hashNumeric(v value.Value) uint64 {
	if !v.Finite() {
		return hashSeed
	}
	whole, fraction, _ := strings.Cut(strings.TrimPrefix(v.String(), "-"), ".")
	whole = "000"[:-len(whole)&3] + whole
	weight, text := len(whole)/4-1, strings.TrimRight(whole+fraction, "0")
	if text == "" {
		return hashSeed - 1
	}
	var digits []byte
	for text += "000"; len(text) >= 4; text = text[4:] {
		if digit, _ := strconv.Atoi(text[:4]); digit == 0 && digits == nil {
			weight--
		} else {
			digits = binary.LittleEndian.AppendUint16(digits, uint16(digit))
		}
	}
	return lookup3.Hash(string(digits), hashSeed) ^ uint64(weight)
}

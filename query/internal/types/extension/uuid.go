package extension

import (
	"crypto/md5"
	"crypto/sha1"
	"encoding/binary"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/query/value"
)

// The versions and the namespaces are those of RFC 9562.
var uuidMembers = []Member{
	{Signature: "uuid_nil() uuid", SQL: "'00000000-0000-0000-0000-000000000000'::uuid"},
	{Signature: "uuid_ns_dns() uuid", SQL: "'6ba7b810-9dad-11d1-80b4-00c04fd430c8'::uuid"},
	{Signature: "uuid_ns_url() uuid", SQL: "'6ba7b811-9dad-11d1-80b4-00c04fd430c8'::uuid"},
	{Signature: "uuid_ns_oid() uuid", SQL: "'6ba7b812-9dad-11d1-80b4-00c04fd430c8'::uuid"},
	{Signature: "uuid_ns_x500() uuid", SQL: "'6ba7b814-9dad-11d1-80b4-00c04fd430c8'::uuid"},
	{Signature: "uuid_generate_v1() uuid", Volatility: "volatile", Call: func(args) (value.Value, error) { return timeUUID(processUUID()), nil }},
	{Signature: "uuid_generate_v1mc() uuid", Volatility: "volatile", Call: func(args) (value.Value, error) { return timeUUID(value.RandomUUID()), nil }},
	{Signature: "uuid_generate_v3(namespace uuid, name text) uuid", Call: func(a args) (value.Value, error) {
		sum := md5.Sum([]byte(a[0].Text() + a[1].Text()))
		return withVersion(sum[:], 3), nil
	}},
	{Signature: "uuid_generate_v4() uuid", Volatility: "volatile", SQL: "uuid_generate_v4()"},
	{Signature: "uuid_generate_v5(namespace uuid, name text) uuid", Call: func(a args) (value.Value, error) {
		sum := sha1.Sum([]byte(a[0].Text() + a[1].Text()))
		return withVersion(sum[:], 5), nil
	}},
}

// processUUID stands for the MAC address, which several nodes on a machine would share.
var processUUID = sync.OnceValue(value.RandomUUID)

// uuidClock counts 100 ns since 1582-10-15, and never repeats a time.
var uuidClock struct {
	mu   sync.Mutex
	last int64
}

const ticksBefore1970 = 122_192_928_000_000_000

// timeUUID returns a uuid of version 1, with the clock sequence and the node of a random one.
func timeUUID(random value.Value) value.Value {
	uuidClock.mu.Lock()
	ticks := max(uuidClock.last+1, time.Now().UnixNano()/100+ticksBefore1970)
	uuidClock.last = ticks
	uuidClock.mu.Unlock()
	b := []byte(random.Text())
	binary.BigEndian.PutUint32(b, uint32(ticks))
	binary.BigEndian.PutUint16(b[4:], uint16(ticks>>32))
	binary.BigEndian.PutUint16(b[6:], uint16(ticks>>48))
	b[10] |= 3 // a local multicast address, which no card has
	return withVersion(b, 1)
}

func withVersion(b []byte, version byte) value.Value {
	b[6] = b[6]&0x0f | version<<4
	b[8] = b[8]&0x3f | 0x80
	return value.NewUUID(string(b[:value.UUIDBytes]))
}

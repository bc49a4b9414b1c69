package pgwire

import (
	"net/netip"

	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// The families of addresses in binary.
const (
	familyIPv4 = 2
	familyIPv6 = 3
)

// appendNetwork appends an inet or a cidr in binary: the family, the length of the netmask, whether it is a cidr, and the address
// with its size.
func appendNetwork(b []byte, v value.Value) []byte {
	addr, bits := v.Network()
	family, isCIDR := byte(familyIPv6), byte(0)
	if addr.Is4() {
		family = familyIPv4
	}
	if v.Kind() == value.CIDR {
		isCIDR = 1
	}
	b = append(b, family, byte(bits), isCIDR, byte(addr.BitLen()/8))
	return append(b, addr.AsSlice()...)
}

// parseNetwork decodes an inet or a cidr, as k says, from the binary format of appendNetwork.
func parseNetwork(data []byte, k value.Kind) (value.Value, error) {
	if len(data) < 4 || len(data) != 4+int(data[3]) {
		return value.Value{}, sqlstate.New(sqlstate.InvalidBinary, "invalid length in external %q value", k)
	}
	addr, ok := netip.AddrFromSlice(data[4:])
	bits := int(data[1])
	switch {
	case !ok || data[0] != familyIPv4 && data[0] != familyIPv6 || addr.Is4() != (data[0] == familyIPv4):
		return value.Value{}, sqlstate.New(sqlstate.InvalidBinary, "invalid address family in external %q value", k)
	case bits > addr.BitLen():
		return value.Value{}, sqlstate.New(sqlstate.InvalidBinary, "invalid bits in external %q value", k)
	case k == value.CIDR && netip.PrefixFrom(addr, bits).Masked().Addr() != addr:
		return value.Value{}, sqlstate.New(sqlstate.InvalidBinary, "invalid external %q value", k).With("Value has bits set to right of mask.", "")
	}
	return value.NewNetwork(k, addr, bits), nil
}

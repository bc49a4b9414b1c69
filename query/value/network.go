package value

import (
	"bytes"
	"net/netip"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/base/typeinfo"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// The bytes of an inet or a cidr have PostgreSQL's order:
//
//	family | address with its host bits cleared | bits of the network | address, if it has host bits
//
// So values are equal only if their bytes are. The families are numbered as in PostgreSQL's protocol.

// The families of addresses.
const (
	familyIPv4 = 2
	familyIPv6 = 3
)

func init() {
	d := descriptor{
		info:   info{Name: "cidr", OID: 650, Category: typeinfo.Network, Overloads: true, Class: 10009, Family: 1974},
		layout: LayoutTexts, parse: parseNetwork, send: sendNetwork, receive: receiveNetwork,
		append: func(b []byte, v Value) []byte { return appendNetwork(b, v, v.kind == CIDR) },
	}
	register(CIDR, d)
	d.info = info{Name: "inet", OID: 869, Category: typeinfo.Network, Preferred: true, Overloads: true, Class: 10015, Family: 1974}
	d.casts = []cast{
		{CIDR, Inet, implicit, relabel},
		{Inet, CIDR, assignment, func(v Value, to Kind) (Value, error) {
			addr, bits := v.Network()
			return NewNetwork(to, addr, bits), nil
		}},
		// With the netmask, which the output leaves out for a single address.
		{Inet, Text, assignment, func(v Value, _ Kind) (Value, error) { return NewText(string(appendNetwork(nil, v, true))), nil }},
	}
	register(Inet, d)
}

// NewNetwork returns an inet or a cidr from an address and the length of its netmask, which must fit. For a cidr it clears
// the host bits.
func NewNetwork(k Kind, addr netip.Addr, bits int) Value {
	family := byte(familyIPv6)
	if addr.Is4() {
		family = familyIPv4
	}
	whole := addr.AsSlice()
	masked := netip.PrefixFrom(addr, bits).Masked().Addr().AsSlice()
	b := append(append(make([]byte, 0, 2+2*len(whole)), family), masked...)
	if b = append(b, byte(bits)); k == Inet && !bytes.Equal(whole, masked) {
		b = append(b, whole...)
	}
	return Value{kind: k, s: string(b)}
}

// Network returns the address and the length of the netmask of an inet or a cidr.
func (v Value) Network() (addr netip.Addr, bits int) {
	size := 16
	if v.s != "" && v.s[0] == familyIPv4 {
		size = 4
	}
	if len(v.s) < 2+size {
		return netip.IPv6Unspecified(), 0
	}
	whole := v.s[1 : 1+size]
	if len(v.s) == 2+2*size {
		whole = v.s[2+size:]
	}
	addr, _ = netip.AddrFromSlice([]byte(whole))
	return addr, min(int(v.s[1+size]), 8*size)
}

// appendNetwork appends an inet or a cidr as text. The netmask of a single address is left out, unless masked is set.
func appendNetwork(b []byte, v Value, masked bool) []byte {
	addr, bits := v.Network()
	b = AppendAddress(b, addr)
	if masked || bits < addr.BitLen() {
		b = strconv.AppendInt(append(b, '/'), int64(bits), 10)
	}
	return b
}

// AppendAddress appends an address as PostgreSQL writes it.
func AppendAddress(b []byte, addr netip.Addr) []byte {
	if whole := addr.As16(); addr.Is6() && whole[12]|whole[13] != 0 && strings.Trim(string(whole[:12]), "\x00") == "" {
		return netip.AddrFrom4([4]byte(whole[12:])).AppendTo(append(b, "::"...))
	}
	return addr.AppendTo(b)
}

// parseNetwork parses an IPv4 or IPv6 address with an optional prefix length, as inet or cidr. A cidr must have no host
// bits.
func parseNetwork(text string, k Kind, _ Locale) (Value, error) {
	address, length, masked := strings.Cut(text, "/")
	bits := -1
	if masked {
		n, err := strconv.ParseUint(length, 10, 8)
		if err != nil || len(length) > 1 && length[0] == '0' {
			return Value{}, errInvalidText(text, k)
		}
		bits = int(n)
	}
	var addr netip.Addr
	var ok bool
	if strings.Contains(address, ":") {
		var err error
		addr, err = netip.ParseAddr(address)
		if ok = err == nil && addr.Zone() == "" && bits <= 128; bits < 0 {
			bits = 128
		}
	} else {
		addr, bits, ok = parseIPv4(address, bits, k)
	}
	if !ok {
		return Value{}, errInvalidText(text, k)
	}
	if k == CIDR && netip.PrefixFrom(addr, bits).Masked().Addr() != addr {
		return Value{}, sqlstate.New(sqlstate.InvalidText, "invalid cidr value: %q", text).With("Value has bits set to right of mask.", "")
	}
	return NewNetwork(k, addr, bits), nil
}

// parseIPv4 parses an address of up to four numbers. It returns the address, its prefix length and whether it is valid.
// bits is -1 without a netmask: the prefix length of a cidr then follows from its class.
func parseIPv4(text string, bits int, k Kind) (netip.Addr, int, bool) {
	var b [4]byte
	parts := strings.Split(text, ".")
	if len(parts) > len(b) || bits > 32 {
		return netip.Addr{}, 0, false
	}
	for i, p := range parts {
		n, err := strconv.ParseUint(p, 10, 8)
		if err != nil {
			return netip.Addr{}, 0, false
		}
		b[i] = byte(n)
	}
	written := 8 * len(parts)
	switch {
	case k == Inet && bits < 0 && written == 32:
		bits = 32
	case k == Inet:
		return netip.AddrFrom4(b), bits, bits >= 0 && bits/8 <= len(parts)
	case bits >= 0:
	case b[0] >= 240:
		bits = 32
	case b[0] >= 224 && written == 8 && b[0] == 224:
		bits = 4
	case b[0] >= 224:
		bits = max(8, written)
	case b[0] >= 192:
		bits = max(24, written)
	case b[0] >= 128:
		bits = max(16, written)
	default:
		bits = max(8, written)
	}
	return netip.AddrFrom4(b), bits, true
}

// sendNetwork appends an inet or a cidr in binary: the family, the length of the netmask, whether it is a cidr, and the address
// with its size.
func sendNetwork(b []byte, v Value) []byte {
	addr, bits := v.Network()
	family, isCIDR := byte(familyIPv6), byte(0)
	if addr.Is4() {
		family = familyIPv4
	}
	if v.Kind() == CIDR {
		isCIDR = 1
	}
	b = append(b, family, byte(bits), isCIDR, byte(addr.BitLen()/8))
	return append(b, addr.AsSlice()...)
}

// receiveNetwork decodes an inet or a cidr, as k says, from the binary format of sendNetwork.
func receiveNetwork(data []byte, k Kind) (Value, error) {
	if len(data) < 4 || len(data) != 4+int(data[3]) {
		return Value{}, sqlstate.New(sqlstate.InvalidBinary, "invalid length in external %q value", k)
	}
	addr, ok := netip.AddrFromSlice(data[4:])
	bits := int(data[1])
	switch {
	case !ok || (data[0] != familyIPv4 && data[0] != familyIPv6) || addr.Is4() != (data[0] == familyIPv4):
		return Value{}, sqlstate.New(sqlstate.InvalidBinary, "invalid address family in external %q value", k)
	case bits > addr.BitLen():
		return Value{}, sqlstate.New(sqlstate.InvalidBinary, "invalid bits in external %q value", k)
	case k == CIDR && netip.PrefixFrom(addr, bits).Masked().Addr() != addr:
		return Value{}, sqlstate.New(sqlstate.InvalidBinary, "invalid external %q value", k).With("Value has bits set to right of mask.", "")
	}
	return NewNetwork(k, addr, bits), nil
}

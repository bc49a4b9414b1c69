package function

import (
	"math/big"
	"net/netip"
	"strconv"

	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// AddToAddress and SubtractFromAddress are the operators + and - of an inet. Numbers have these under their own names.
const (
	AddToAddress        = "add to address"
	SubtractFromAddress = "subtract from address"
)

var networkFunctions = func() []Scalar {
	list := []Scalar{
		{Name: "host", Args: kind{value.Inet}, Result: text, call: func(a args) (value.Value, error) {
			addr, _ := a[0].Network()
			return value.NewText(string(value.AppendAddress(nil, addr))), nil
		}},
		{Name: "abbrev", Args: kind{value.Inet}, Result: text, call: func(a args) (value.Value, error) { return value.NewText(a[0].String()), nil }},
		{Name: "abbrev", Args: kind{value.CIDR}, Result: text, call: abbreviateNetwork},
		{Name: "family", Args: kind{value.Inet}, Result: int4, call: func(a args) (value.Value, error) {
			addr, _ := a[0].Network()
			return value.NewInt(int4, map[bool]int64{true: 4, false: 6}[addr.Is4()]), nil
		}},
		{Name: "masklen", Args: kind{value.Inet}, Result: int4, call: func(a args) (value.Value, error) {
			_, bits := a[0].Network()
			return value.NewInt(int4, int64(bits)), nil
		}},
		{Name: "network", Args: kind{value.Inet}, Result: value.CIDR, call: func(a args) (value.Value, error) {
			return value.Cast(a[0], value.Type{Kind: value.CIDR})
		}},
		{Name: "netmask", Args: kind{value.Inet}, Result: value.Inet, call: func(a args) (value.Value, error) {
			return mapAddressBytes(a[0], 128, func(_, mask byte) byte { return mask }), nil
		}},
		{Name: "hostmask", Args: kind{value.Inet}, Result: value.Inet, call: func(a args) (value.Value, error) {
			return mapAddressBytes(a[0], 128, func(_, mask byte) byte { return ^mask }), nil
		}},
		{Name: "broadcast", Args: kind{value.Inet}, Result: value.Inet, call: func(a args) (value.Value, error) {
			return mapAddressBytes(a[0], -1, func(b, mask byte) byte { return b | ^mask }), nil
		}},
		{Name: "inet_same_family", Args: kind{value.Inet, value.Inet}, Result: value.Bool, call: func(a args) (value.Value, error) {
			x, _ := a[0].Network()
			y, _ := a[1].Network()
			return value.NewBool(x.Is4() == y.Is4()), nil
		}},
		{Name: "inet_merge", Args: kind{value.Inet, value.Inet}, Result: value.CIDR, call: mergeNetworks},
		{Name: AddToAddress, Args: kind{value.Inet, value.Int8}, Result: value.Inet, call: func(a args) (value.Value, error) { return offsetAddress(a[0], a[1].Int(), 1) }},
		{Name: AddToAddress, Args: kind{value.Int8, value.Inet}, Result: value.Inet, call: func(a args) (value.Value, error) { return offsetAddress(a[1], a[0].Int(), 1) }},
		{Name: SubtractFromAddress, Args: kind{value.Inet, value.Int8}, Result: value.Inet, call: func(a args) (value.Value, error) { return offsetAddress(a[0], a[1].Int(), -1) }},
		{Name: SubtractFromAddress, Args: kind{value.Inet, value.Inet}, Result: value.Int8, call: subtractAddresses},
		{Name: "&", Args: kind{value.Inet, value.Inet}, Result: value.Inet, call: func(a args) (value.Value, error) {
			return combineAddresses(a, "AND", func(x, y byte) byte { return x & y })
		}},
		{Name: "|", Args: kind{value.Inet, value.Inet}, Result: value.Inet, call: func(a args) (value.Value, error) {
			return combineAddresses(a, "OR", func(x, y byte) byte { return x | y })
		}},
	}
	for _, k := range []value.Kind{value.Inet, value.CIDR} {
		list = append(list, Scalar{Name: "set_masklen", Args: kind{k, int4}, Result: k, call: setMaskLength})
	}
	for name, holds := range map[string]func(x, y network) bool{
		"<<": func(x, y network) bool { return y.contains(x) && x.bits > y.bits }, "<<=": func(x, y network) bool { return y.contains(x) },
		">>": func(x, y network) bool { return x.contains(y) && y.bits > x.bits }, ">>=": network.contains,
		"&&": func(x, y network) bool { return x.contains(y) || y.contains(x) },
	} {
		list = append(list, Scalar{Name: name, Args: kind{value.Inet, value.Inet}, Result: value.Bool, call: func(a args) (value.Value, error) {
			return value.NewBool(holds(networkOf(a[0]), networkOf(a[1]))), nil
		}})
	}
	return list
}()

// A network is the value of an inet or a cidr.
type network struct {
	addr netip.Addr
	bits int
}

func networkOf(v value.Value) network {
	addr, bits := v.Network()
	return network{addr, bits}
}

// contains reports whether a network has all addresses of another one.
func (n network) contains(other network) bool {
	return other.bits >= n.bits && netip.PrefixFrom(n.addr, n.bits).Contains(other.addr)
}

// abbreviateNetwork implements abbrev(cidr), which leaves out the bytes after the netmask. It supports only IPv4.
func abbreviateNetwork(a args) (value.Value, error) {
	addr, bits := a[0].Network()
	if !addr.Is4() {
		return value.Value{}, sqlstate.New(sqlstate.FeatureNotSupported, "abbrev of an IPv6 network is not supported")
	}
	b := strconv.AppendUint(nil, uint64(addr.As4()[0]), 10)
	for i := 1; i < (bits+7)/8; i++ {
		b = strconv.AppendUint(append(b, '.'), uint64(addr.As4()[i]), 10)
	}
	return value.NewText(string(strconv.AppendInt(append(b, '/'), int64(bits), 10))), nil
}

// mapAddressBytes returns an inet in which each byte is of(byte of v's address, byte of v's netmask). n is its prefix
// length, limited to the address's; a negative n keeps that of v.
func mapAddressBytes(v value.Value, n int, of func(b, mask byte) byte) value.Value {
	addr, bits := v.Network()
	b := addr.AsSlice()
	for i := range b {
		ones := min(max(bits-8*i, 0), 8)
		b[i] = of(b[i], ^byte(0xff>>ones))
	}
	if n < 0 {
		n = bits
	}
	addr, _ = netip.AddrFromSlice(b)
	return value.NewNetwork(value.Inet, addr, min(n, addr.BitLen()))
}

// setMaskLength implements set_masklen, where -1 is the full length. For a cidr it also clears the bits after the new netmask.
func setMaskLength(a args) (value.Value, error) {
	addr, _ := a[0].Network()
	bits := int(a[1].Int())
	if bits == -1 {
		bits = addr.BitLen()
	}
	if bits < 0 || bits > addr.BitLen() {
		return value.Value{}, sqlstate.New(sqlstate.InvalidParameterValue, "invalid mask length: %d", bits)
	}
	if a[0].Kind() == value.CIDR {
		addr = netip.PrefixFrom(addr, bits).Masked().Addr()
	}
	return value.NewNetwork(a[0].Kind(), addr, bits), nil
}

// mergeNetworks returns the smallest network that has both.
func mergeNetworks(a args) (value.Value, error) {
	x, y := networkOf(a[0]), networkOf(a[1])
	if x.addr.Is4() != y.addr.Is4() {
		return value.Value{}, sqlstate.New(sqlstate.InvalidParameterValue, "cannot merge addresses from different families")
	}
	bits := min(x.bits, y.bits)
	for !netip.PrefixFrom(x.addr, bits).Contains(y.addr) {
		bits--
	}
	return value.NewNetwork(value.CIDR, netip.PrefixFrom(x.addr, bits).Masked().Addr(), bits), nil
}

func errNetworkRange() error {
	return sqlstate.New(sqlstate.NumericOutOfRange, "result is out of range")
}

// offsetAddress adds sign * n to an address.
func offsetAddress(v value.Value, n int64, sign int64) (value.Value, error) {
	addr, bits := v.Network()
	sum := new(big.Int).SetBytes(addr.AsSlice())
	sum.Add(sum, new(big.Int).Mul(big.NewInt(n), big.NewInt(sign)))
	if sum.Sign() < 0 || sum.BitLen() > addr.BitLen() {
		return value.Value{}, errNetworkRange()
	}
	addr, _ = netip.AddrFromSlice(sum.FillBytes(make([]byte, addr.BitLen()/8)))
	return value.NewNetwork(value.Inet, addr, bits), nil
}

// subtractAddresses implements inet - inet: the distance between two addresses, as a bigint.
func subtractAddresses(a args) (value.Value, error) {
	x, _ := a[0].Network()
	y, _ := a[1].Network()
	if x.Is4() != y.Is4() {
		return value.Value{}, sqlstate.New(sqlstate.InvalidParameterValue, "cannot subtract inet values of different sizes")
	}
	n := new(big.Int).SetBytes(x.AsSlice())
	if n.Sub(n, new(big.Int).SetBytes(y.AsSlice())); !n.IsInt64() {
		return value.Value{}, errNetworkRange()
	}
	return value.NewInt(value.Int8, n.Int64()), nil
}

// combineAddresses implements & and | of two inets by applying of to each pair of bytes. name is for errors.
func combineAddresses(a args, name string, of func(x, y byte) byte) (value.Value, error) {
	x, y := networkOf(a[0]), networkOf(a[1])
	if x.addr.Is4() != y.addr.Is4() {
		return value.Value{}, sqlstate.New(sqlstate.InvalidParameterValue, "cannot %s inet values of different sizes", name)
	}
	b := x.addr.AsSlice()
	for i, c := range y.addr.AsSlice() {
		b[i] = of(b[i], c)
	}
	addr, _ := netip.AddrFromSlice(b)
	return value.NewNetwork(value.Inet, addr, max(x.bits, y.bits)), nil
}

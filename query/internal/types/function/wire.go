package function

import (
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/phantomdb/phantomdb/query/internal/base/released"
	"github.com/phantomdb/phantomdb/query/value"
)

// A function is encoded as its name and its index among the overloads. Released overloads come first, in the order of
// their release. The order in which overloads are tried can therefore change, but a released overload must remain.

// GobEncode implements gob.GobEncoder.
func (f *Scalar) GobEncode() ([]byte, error) { return encodeFunction(f, f.Name, wireScalars()[f.Name]) }

// GobDecode implements gob.GobDecoder.
func (f *Scalar) GobDecode(b []byte) error { return decodeFunction(f, b, wireScalars()) }

// GobEncode implements gob.GobEncoder.
func (a *Aggregate) GobEncode() ([]byte, error) {
	return encodeFunction(a, a.Name, wireAggregates()[a.Name])
}

// GobDecode implements gob.GobDecoder.
func (a *Aggregate) GobDecode(b []byte) error { return decodeFunction(a, b, wireAggregates()) }

// Wire returns the overload's identifier in the lists of package released: "scalar", its name and its signature.
func (f *Scalar) Wire() string { return "scalar " + f.Name + " " + signature(f.Args, f.Result, f.More) }

// Wire returns the overload's identifier in the lists of package released: "aggregate", its name and its signature.
func (a *Aggregate) Wire() string {
	return "aggregate " + a.Name + " " + signature(a.Args, a.Result, false)
}

var (
	wireScalars    = sync.OnceValue(func() map[string][]*Scalar { return wireOrder(scalars, (*Scalar).Wire) })
	wireAggregates = sync.OnceValue(func() map[string][]*Aggregate { return wireOrder(aggregates, (*Aggregate).Wire) })
)

// wireOrder returns the overloads of each function in the order of their encoding.
func wireOrder[F any](all map[string][]*F, wire func(*F) string) map[string][]*F {
	places := make(map[string][]*F, len(all))
	for name, list := range all {
		class, _, _ := strings.Cut(wire(list[0]), " ")
		prefix := class + " " + name + " "
		rest := slices.Clone(list)
		for _, signature := range released.Lines(prefix) {
			i := slices.IndexFunc(rest, func(f *F) bool { return f != nil && wire(f) == prefix+signature })
			if i < 0 {
				places[name] = append(places[name], nil) // a removed overload
				continue
			}
			places[name] = append(places[name], rest[i])
			rest = slices.Delete(rest, i, i+1)
		}
		places[name] = append(places[name], rest...)
	}
	return places
}

// signature returns the text that distinguishes an overload: the numbers of the kinds of its arguments and result, as in
// "3,3>4". more marks a variadic function.
func signature(args []value.Kind, result value.Kind, more bool) string {
	var b strings.Builder
	for i, k := range args {
		if i > 0 {
			b.WriteByte(',')
		}
		fmt.Fprint(&b, uint8(k))
	}
	if more {
		b.WriteString("...")
	}
	fmt.Fprint(&b, ">", uint8(result))
	return b.String()
}

// encodeFunction encodes f as its index among the overloads all, and its name.
func encodeFunction[F any](f *F, name string, all []*F) ([]byte, error) {
	if i := slices.Index(all, f); i >= 0 {
		return append(binary.AppendUvarint(nil, uint64(i)), name...), nil
	}
	return nil, fmt.Errorf("function: cannot encode %s: not a registered function", name)
}

// decodeFunction sets f to the overload that encodeFunction has encoded.
func decodeFunction[F any](f *F, b []byte, all map[string][]*F) error {
	i, n := binary.Uvarint(b)
	name := string(b[max(n, 0):])
	if n <= 0 || i >= uint64(len(all[name])) || all[name][i] == nil {
		return fmt.Errorf("function: unknown overload %d of function %q", i, name)
	}
	*f = *all[name][i]
	return nil
}

// WireIDs returns the identifiers of all functions, by name.
func WireIDs() (list []string) {
	for _, name := range slices.Sorted(maps.Keys(scalars)) {
		for _, f := range scalars[name] {
			if f.Name == name { // not an alias
				list = append(list, f.Wire())
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(aggregates)) {
		for _, a := range aggregates[name] {
			if a.Name == name {
				list = append(list, a.Wire())
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(windows)) {
		list = append(list, "window "+name)
	}
	return list
}

package inverted

import (
	"net/netip"

	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/row"
	"github.com/phantomdb/phantomdb/query/value"
)

// scalars has one term for a value: its key.
var scalars = scheme{
	terms: func(_ Column, v value.Value, add func(string)) { add(string(row.AppendKey(nil, v))) },
	operators: map[string][2]string{
		"=": {"=", "="}, "<": {"<", ">"}, "<=": {"<", ">"}, ">": {">", "<"}, ">=": {">", "<"}, function.AnyTest("=", false): {"=", ""},
	},
	query: func(c Column, operator string, operand, _ value.Value) *Query {
		return Or(eachElement(operand, func(v value.Value) *Query { return c.comparing("", operator, string(row.AppendKey(nil, v))) })...)
	},
}

// comparing selects the rows with a term that has a prefix, and is equal to another ("="), at most that ("<") or at least that (">").
func (c Column) comparing(prefix, comparison, term string) *Query {
	switch comparison {
	case "<":
		return c.between(prefix, prefix, term)
	case ">":
		return c.between(prefix, term, prefix)
	}
	return c.having(term)
}

// networks has one term for an inet: its network. The terms of the subnets of a network are adjacent.
var networks = scheme{
	terms: func(_ Column, v value.Value, add func(string)) { add(termOfNetwork(v.Network())) },
	operators: map[string][2]string{
		"=": {"=", "="}, "<<": {"<<", ">>"}, "<<=": {"<<", ">>"}, ">>": {">>", "<<"}, ">>=": {">>", "<<"}, "&&": {"&&", "&&"},
	},
	query: func(c Column, operator string, operand, _ value.Value) *Query {
		address, bits := operand.Network()
		term := termOfNetwork(address, bits)
		list := []*Query{c.having(term)}
		if operator == "<<" || operator == "&&" {
			last := []byte(term[:len(term)-1])
			for bit := bits; bit < address.BitLen(); bit++ {
				last[1+bit/8] |= 0x80 >> (bit % 8)
			}
			list[0] = c.between("", term, string(last))
		}
		for shorter := 0; shorter < bits && (operator == ">>" || operator == "&&"); shorter++ {
			list = append(list, c.having(termOfNetwork(address, shorter)))
		}
		return Or(list...)
	},
}

// termOfNetwork returns a byte for the family, the masked address, and a byte for the length of the mask.
func termOfNetwork(address netip.Addr, bits int) string {
	return value.NewNetwork(value.CIDR, address, bits).Text()
}

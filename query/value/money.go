package value

import (
	"encoding/binary"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/base/typeinfo"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A money is a number of cents. Its text is that of the locale C.
func init() {
	register(Money, descriptor{
		info: info{
			Name: "money", OID: 790, Format: 5, Category: typeinfo.Numeric, Overloads: true, BinaryBytes: 8, Class: 10047, Family: 2099,
			Samples: []string{"0", "12.5", "-0.01", "$1,234.565", "(7)", "92233720368547758.07", "-92233720368547758.08", "92233720368547758.08", "1e3"},
		},
		parse: parseMoney, append: appendMoney,
		send:    func(b []byte, v Value) []byte { return binary.BigEndian.AppendUint64(b, uint64(v.n)) },
		receive: func(data []byte, k Kind) (Value, error) { return NewInt(k, int64(binary.BigEndian.Uint64(data))), nil },
		casts: []cast{
			{Int4, Money, assignment, numberAsMoney}, {Int8, Money, assignment, numberAsMoney}, {Numeric, Money, assignment, numberAsMoney},
			{Money, Numeric, assignment, func(v Value, _ Kind) (Value, error) { return NewDecimal(DecimalOf(v.n, 2)), nil }},
		},
	})
}

var moneyPattern = regexp.MustCompile(`^\s*\$?\s*[-+(]?\s*\$?\s*([\d,]*)(?:\.((?:,*\d){0,2},*\d*))?[-+\s$)]*$`)

func parseMoney(text string, k Kind, _ Locale) (Value, error) {
	match := moneyPattern.FindStringSubmatch(text)
	if match == nil {
		return Value{}, errInvalidText(text, k)
	}
	digits := strings.ReplaceAll("0"+match[1]+"."+match[2], ",", "")
	if strings.ContainsAny(text, "-(") {
		digits = "-" + digits
	}
	v, err := parseNumeric(digits)
	if err == nil {
		v, err = numberAsMoney(v, k)
	}
	if err != nil {
		return Value{}, sqlstate.New(sqlstate.NumericOutOfRange, "value %q is out of range for type money", text)
	}
	return v, nil
}

func numberAsMoney(v Value, to Kind) (Value, error) {
	v, err := Cast(v, Type{Kind: Numeric})
	if err == nil {
		v, err = Calculate(Mul, v, NewDecimal(DecimalOf(100, 0)))
	}
	if err == nil {
		v, err = v.convertNumber(Int8)
	}
	return NewInt(to, v.n), err
}

func appendMoney(b []byte, v Value) []byte {
	cents := uint64(v.n)
	if v.n < 0 {
		b = append(b, '-')
		cents = -cents
	}
	b = append(b, '$')
	whole := strconv.FormatUint(cents/100, 10)
	for i := range len(whole) {
		if i > 0 && (len(whole)-i)%3 == 0 {
			b = append(b, ',')
		}
		b = append(b, whole[i])
	}
	return fmt.Appendf(b, ".%02d", cents%100)
}

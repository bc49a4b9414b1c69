package function

import (
	"strings"

	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// bitStringFunctions are the functions and operators of bit and bit varying, whose bytes are the digits 0 and 1.
var bitStringFunctions = func() []Scalar {
	const bit = value.Bit
	length := textToInt(func(s string) int { return len(s) })
	return []Scalar{
		{Name: "length", Args: kind{bit}, Result: int4, call: length},
		{Name: "bit_length", Args: kind{bit}, Result: int4, call: length},
		{Name: "octet_length", Args: kind{bit}, Result: int4, call: textToInt(func(s string) int { return (len(s) + 7) / 8 })},
		{Name: "bit_count", Args: kind{bit}, Result: value.Int8, call: func(a args) (value.Value, error) {
			return value.NewInt(value.Int8, int64(strings.Count(a[0].Text(), "1"))), nil
		}},
		{Name: "get_bit", Args: kind{bit, int4}, Result: int4, call: func(a args) (value.Value, error) {
			if err := checkBitIndex(a); err != nil {
				return value.Value{}, err
			}
			return value.NewInt(int4, int64(a[0].Text()[a[1].Int()]&1)), nil
		}},
		{Name: "substring", Args: kind{bit, int4}, Result: bit, call: ofBits(substringOfBytes)},
		{Name: "substring", Args: kind{bit, int4, int4}, Result: bit, call: ofBits(substringOfBytes)},
		{Name: "overlay", Args: kind{bit, bit, int4}, Result: bit, call: ofBits(overlayBytes)},
		{Name: "overlay", Args: kind{bit, bit, int4, int4}, Result: bit, call: ofBits(overlayBytes)},
		{Name: "position", Args: kind{bit, bit}, Result: int4, call: func(a args) (value.Value, error) {
			return value.NewInt(int4, int64(min(strings.Index(a[0].Text(), a[1].Text())+1, len(a[0].Text())))), nil // nothing is found in no bits
		}},
		{Name: "set_bit", Args: kind{bit, int4, int4}, Result: bit, call: setBitOfString},
		{Name: "||", Args: kind{value.VarBit, value.VarBit}, Result: value.VarBit, call: func(a args) (value.Value, error) {
			if len(a[0].Text())+len(a[1].Text()) > value.MaxBits {
				return value.Value{}, sqlstate.New(sqlstate.ProgramLimit, "bit string length exceeds the maximum allowed (%d)", value.MaxBits)
			}
			return value.NewString(value.VarBit, a[0].Text()+a[1].Text()), nil
		}},
		{Name: "&", Args: kind{bit, bit}, Result: bit, call: combineBits("AND", func(x, y byte) byte { return x & y })},
		{Name: "|", Args: kind{bit, bit}, Result: bit, call: combineBits("OR", func(x, y byte) byte { return x | y })},
		{Name: "#", Args: kind{bit, bit}, Result: bit, call: combineBits("XOR", func(x, y byte) byte { return x ^ y })},
		{Name: "<<", Args: kind{bit, int4}, Result: bit, call: func(a args) (value.Value, error) { return shiftBits(a[0].Text(), int(a[1].Int())), nil }},
		{Name: ">>", Args: kind{bit, int4}, Result: bit, call: func(a args) (value.Value, error) { return shiftBits(a[0].Text(), -int(a[1].Int())), nil }},
		{Name: "~", Args: kind{bit}, Result: bit, call: func(a args) (value.Value, error) {
			return value.NewString(bit, strings.Map(func(r rune) rune { return r ^ 1 }, a[0].Text())), nil
		}},
	}
}()

// ofBits converts a function that returns a bytea to the same one for bit strings.
func ofBits(f func(args) (value.Value, error)) func(args) (value.Value, error) {
	return func(a args) (value.Value, error) {
		v, err := f(a)
		return value.NewString(value.Bit, v.Text()), err
	}
}

// checkBitIndex returns an error unless the second argument is an index of the bit string in the first.
func checkBitIndex(a args) error {
	if n, size := a[1].Int(), int64(len(a[0].Text())); n < 0 || n >= size {
		return sqlstate.New(sqlstate.ArraySubscriptError, "bit index %d out of valid range (0..%d)", n, size-1)
	}
	return nil
}

// setBitOfString implements set_bit(bits, index, bit). The index counts from 0 at the left.
func setBitOfString(a args) (value.Value, error) {
	if err := checkBitIndex(a); err != nil {
		return value.Value{}, err
	}
	if a[2].Int()&^1 != 0 {
		return value.Value{}, sqlstate.New(sqlstate.InvalidParameterValue, "new bit must be 0 or 1")
	}
	b := []byte(a[0].Text())
	b[a[1].Int()] = '0' + byte(a[2].Int())
	return value.NewString(value.Bit, string(b)), nil
}

// combineBits returns a bitwise operator on two bit strings of equal length. name is the operator, for errors.
func combineBits(name string, f func(x, y byte) byte) func(args) (value.Value, error) {
	return func(a args) (value.Value, error) {
		b, other := []byte(a[0].Text()), a[1].Text()
		if len(b) != len(other) {
			return value.Value{}, sqlstate.New(sqlstate.StringLengthMismatch, "cannot %s bit strings of different sizes", name)
		}
		for i := range b {
			b[i] = '0' + f(b[i], other[i])&1
		}
		return value.NewString(value.Bit, string(b)), nil
	}
}

// shiftBits shifts to the left, or by a negative distance to the right. The length stays.
func shiftBits(s string, by int) value.Value {
	zeros := strings.Repeat("0", min(max(by, -by), len(s)))
	if by < 0 {
		return value.NewString(value.Bit, zeros+s[:len(s)-len(zeros)])
	}
	return value.NewString(value.Bit, s[len(zeros):]+zeros)
}

package value

import (
	"encoding/binary"
	"errors"
)

var errMalformed = errors.New("value: malformed")

// MarshalBinary implements encoding.BinaryMarshaler.
func (v Value) MarshalBinary() ([]byte, error) {
	b := binary.AppendVarint([]byte{byte(v.kind)}, v.n)
	b = binary.AppendUvarint(binary.AppendVarint(b, v.d.hi), v.d.lo)
	return append(append(b, v.d.scale), v.s...), nil
}

// UnmarshalBinary implements encoding.BinaryUnmarshaler.
func (v *Value) UnmarshalBinary(b []byte) error {
	if len(b) == 0 || !Kind(b[0]).Known() {
		return errMalformed
	}
	kind := Kind(b[0])
	n, i := binary.Varint(b[1:])
	b = b[1+max(i, 0):]
	hi, j := binary.Varint(b)
	b = b[max(j, 0):]
	lo, k := binary.Uvarint(b)
	b = b[max(k, 0):]
	if i <= 0 || j <= 0 || k <= 0 || len(b) == 0 {
		return errMalformed
	}
	if b[0] > MaxScale {
		var ok bool
		if *v, ok = ParseWide(string(b[1:])); !ok || kind != Numeric {
			return errMalformed
		}
		return nil
	}
	if kind == UUID && len(b) != 1+UUIDBytes {
		return errMalformed
	}
	*v = Value{kind: kind, n: n, d: Decimal{hi, lo, b[0]}, s: string(b[1:])}
	return nil
}

package forward

import (
	"encoding/binary"

	"github.com/phantomdb/phantomdb/query/internal/plan"
	"github.com/phantomdb/phantomdb/query/internal/wire"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/system"
	"github.com/phantomdb/phantomdb/query/value"
)

// A reader decodes the parts that requests and replies share. Lengths are bounded by the input.
type reader struct{ wire.Reader }

func appendNumbers(b []byte, list ...uint64) []byte {
	for _, n := range list {
		b = binary.AppendUvarint(b, n)
	}
	return b
}

func appendTexts(b []byte, list ...string) []byte {
	for _, s := range list {
		b = wire.AppendText(b, s)
	}
	return b
}

func appendList[T any](b []byte, list []T, appendOne func([]byte, T) []byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(list)))
	for _, e := range list {
		b = appendOne(b, e)
	}
	return b
}

// readList returns nil for an empty list.
func readList[T any](r *reader, readOne func(*reader) T) []T {
	n := r.Count()
	if n == 0 {
		return nil
	}
	list := make([]T, n)
	for i := 0; i < n && !r.HasFailed(); i++ {
		list[i] = readOne(r)
	}
	return list
}

func appendValue(b []byte, v value.Value) []byte {
	encoded, _ := v.MarshalBinary() // never fails
	return wire.AppendText(b, encoded)
}

func (r *reader) value() (v value.Value) {
	if v.UnmarshalBinary(r.Bytes()) != nil {
		r.Fail()
	}
	return v
}

func appendType(b []byte, t value.Type) []byte {
	b = wire.AppendBool(append(b, byte(t.Kind), byte(t.Element), byte(t.Collation)), t.Fixed)
	b = binary.AppendVarint(binary.AppendVarint(b, int64(t.Size)), int64(t.Scale))
	return wire.AppendText(appendNumbers(b, uint64(t.OID), uint64(t.Domain)), string(t.Definition))
}

func (r *reader) valueType() value.Type {
	return value.Type{
		Kind: value.Kind(r.Byte()), Element: value.Kind(r.Byte()), Collation: value.Collation(r.Byte()), Fixed: r.Bool(), Size: int32(r.Varint()),
		Scale: int32(r.Varint()), OID: uint32(r.Uvarint()), Domain: uint32(r.Uvarint()), Definition: value.Definition(r.Text()),
	}
}

// appendColumn leaves out the ID, which only the plan needs.
func appendColumn(b []byte, c plan.Output) []byte {
	return binary.AppendVarint(appendNumbers(appendType(wire.AppendText(b, c.Name), c.Type), uint64(c.From.Table)), int64(c.From.Column))
}

func (r *reader) column() plan.Output {
	return plan.Output{Name: r.Text(), Type: r.valueType(), From: system.Place{Table: uint32(r.Uvarint()), Column: int16(r.Varint())}}
}

func appendError(b []byte, e *sqlstate.Error) []byte {
	b = appendTexts(b, string(e.Code), e.Message, e.Detail, e.Hint, e.Context, e.Schema, e.Table, e.Column, e.Constraint, e.Severity)
	return appendNumbers(b, uint64(e.Position))
}

func (r *reader) sqlError() *sqlstate.Error {
	return &sqlstate.Error{
		Code: sqlstate.Code(r.Text()), Message: r.Text(), Detail: r.Text(), Hint: r.Text(), Context: r.Text(), Schema: r.Text(), Table: r.Text(),
		Column: r.Text(), Constraint: r.Text(), Severity: r.Text(), Position: int(r.Uvarint()),
	}
}

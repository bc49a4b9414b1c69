package forward

import (
	"encoding/binary"

	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A reader decodes the parts that requests and replies share. Lengths are bounded by the input.
type reader struct{ codec.Reader }

func (r *reader) text() string { return r.Text(len(r.Rest)) }

func appendNumbers(b []byte, list ...uint64) []byte {
	for _, n := range list {
		b = binary.AppendUvarint(b, n)
	}
	return b
}

func appendTexts(b []byte, list ...string) []byte {
	for _, s := range list {
		b = codec.AppendText(b, s)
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
	n := r.Count(len(r.Rest))
	if n == 0 {
		return nil
	}
	list := make([]T, n)
	for i := 0; i < n && !r.Bad; i++ {
		list[i] = readOne(r)
	}
	return list
}

func appendValue(b []byte, v value.Value) []byte {
	encoded, _ := v.MarshalBinary() // never fails
	return codec.AppendBytes(b, encoded)
}

func (r *reader) value() (v value.Value) {
	if v.UnmarshalBinary(r.Bytes(len(r.Rest))) != nil {
		r.Fail()
	}
	return v
}

func appendType(b []byte, t value.Type) []byte {
	b = codec.AppendBool(append(b, byte(t.Kind), byte(t.Element), byte(t.Collation)), t.Fixed)
	b = binary.AppendVarint(binary.AppendVarint(b, int64(t.Size)), int64(t.Scale))
	return codec.AppendText(appendNumbers(b, uint64(t.OID), uint64(t.Domain)), string(t.Definition))
}

func (r *reader) valueType() value.Type {
	return value.Type{
		Kind: value.Kind(r.Byte()), Element: value.Kind(r.Byte()), Collation: value.Collation(r.Byte()), Fixed: r.Bool(), Size: int32(r.Varint()),
		Scale: int32(r.Varint()), OID: uint32(r.Uvarint()), Domain: uint32(r.Uvarint()), Definition: value.Definition(r.text()),
	}
}

// appendColumn leaves out the ID, which only the plan needs.
func appendColumn(b []byte, c plan.Output) []byte {
	return binary.AppendVarint(appendNumbers(appendType(codec.AppendText(b, c.Name), c.Type), uint64(c.From.Table)), int64(c.From.Column))
}

func (r *reader) column() plan.Output {
	return plan.Output{Name: r.text(), Type: r.valueType(), From: system.Place{Table: uint32(r.Uvarint()), Column: int16(r.Varint())}}
}

func appendError(b []byte, e *sqlstate.Error) []byte {
	b = appendTexts(b, string(e.Code), e.Message, e.Detail, e.Hint, e.Context, e.Schema, e.Table, e.Column, e.Constraint, e.Severity)
	return appendNumbers(b, uint64(e.Position))
}

func (r *reader) sqlError() *sqlstate.Error {
	return &sqlstate.Error{
		Code: sqlstate.Code(r.text()), Message: r.text(), Detail: r.text(), Hint: r.text(), Context: r.text(), Schema: r.text(), Table: r.text(),
		Column: r.text(), Constraint: r.text(), Severity: r.text(), Position: int(r.Uvarint()),
	}
}

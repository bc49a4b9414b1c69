package histories

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/read/benchtext"
)

// A document is a JSON text that knows the line of each part.
type document struct {
	text string
	dec  *json.Decoder

	offset, line int // the last position looked up, since counting lines from the start is slow
}

// newDocument returns a document whose text begins in line firstLine of its file. It returns an error for invalid JSON,
// such as a truncated file.
func newDocument(text string, firstLine int) (*document, error) {
	d := &document{text: text, dec: json.NewDecoder(strings.NewReader(text)), line: firstLine}
	var whole json.RawMessage
	if err := json.Unmarshal([]byte(text), &whole); err != nil {
		return nil, d.errorAt(err, 0)
	}
	return d, nil
}

// lineAt returns the line of an offset. Offsets must ascend between calls.
func (d *document) lineAt(offset int) int {
	offset = min(max(offset, d.offset), len(d.text))
	d.line += strings.Count(d.text[d.offset:offset], "\n")
	d.offset = offset
	return d.line
}

// errorAt converts an error of decoding the value at offset begin to one with a line number.
func (d *document) errorAt(err error, begin int) *benchtext.Error {
	at := begin
	text := strings.TrimPrefix(err.Error(), "json: ")
	var syntax *json.SyntaxError
	var kind *json.UnmarshalTypeError
	switch {
	case errors.As(err, &syntax):
		at += int(syntax.Offset)
	case errors.As(err, &kind):
		at += int(kind.Offset)
		text = fmt.Sprintf("%s is of the JSON type %s: expected %s", kind.Field, kind.Value, jsonTypeName(kind.Type.Kind()))
	}
	return &benchtext.Error{Line: d.lineAt(at), Text: text}
}

// jsonTypeName names the JSON type for a kind of Go value, such as "an array". Kinds that it does not list are "a number".
func jsonTypeName(kind reflect.Kind) string {
	switch kind {
	case reflect.String:
		return "a string"
	case reflect.Slice:
		return "an array"
	case reflect.Struct, reflect.Map:
		return "an object"
	}
	return "a number"
}

// A part is a JSON value with its position.
type part struct {
	json.RawMessage
	begin int
}

// next reads the next JSON value.
func (d *document) next() (part, error) {
	var p part
	err := d.dec.Decode(&p.RawMessage)
	p.begin = int(d.dec.InputOffset()) - len(p.RawMessage)
	return p, err
}

// eachField calls f for each field of the next object. f must read its value.
func (d *document) eachField(f func(name string) error) error {
	return d.eachPart('{', func() error {
		name, err := d.dec.Token()
		if err != nil {
			return err
		}
		return f(fmt.Sprint(name))
	})
}

// eachElement calls f for each element of the next array.
func (d *document) eachElement(f func(part)) error {
	return d.eachPart('[', func() error {
		p, err := d.next()
		if err == nil {
			f(p)
		}
		return err
	})
}

// eachPart reads the opening delimiter begin, calls f for each field or element, and reads the closing delimiter. f
// must read the field or element.
func (d *document) eachPart(begin json.Delim, f func() error) error {
	t, err := d.dec.Token()
	if err != nil {
		return err
	}
	if t != begin {
		kind := map[json.Delim]string{'{': "an object", '[': "an array"}[begin]
		return &benchtext.Error{Line: d.lineAt(int(d.dec.InputOffset())), Text: fmt.Sprintf("%v: expected %s", t, kind)}
	}
	for d.dec.More() {
		if err := f(); err != nil {
			return err
		}
	}
	_, err = d.dec.Token()
	return err
}

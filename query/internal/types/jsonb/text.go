package jsonb

import (
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
)

// A Text is a json: the text of a document, which Check accepts.
type Text string

// Parts calls visit for each element or member, with its key, and returns the type of the document.
func (t Text) Parts(visit func(key string, value Text) error) (Type, error) {
	p := parser{lexer: lexer{text: string(t)}}
	if err := p.next(); err != nil {
		return Null, err
	}
	of := typeOf[p.token]
	if of != Object && of != Array {
		return of, nil
	}
	err := p.next()
	for err == nil && p.token != '}' && p.token != ']' {
		if p.token == ',' {
			if err = p.next(); err != nil {
				break
			}
		}
		key := ""
		if of == Object {
			raw := p.text[p.start:p.end]
			if _, err = p.key(); err != nil {
				break
			}
			if key, err = unquote(raw); err != nil {
				break
			}
		}
		from := p.start
		if _, err = p.value(); err == nil {
			err = visit(key, t[from:p.previous])
		}
	}
	return of, err
}

// unquote returns a string without its quotes and escapes.
func unquote(s string) (string, error) {
	if strings.IndexByte(s, '\\') < 0 {
		return s[1 : len(s)-1], nil
	}
	l := lexer{text: s, decode: true}
	err := l.next()
	return l.str, err
}

// Member returns the value of a key, the last one if there are several.
func (t Text) Member(key string) (found Text, ok bool, err error) {
	if err := t.checkEscapes(); err != nil {
		return "", false, err
	}
	of, err := t.Parts(func(k string, v Text) error {
		if k == key {
			found, ok = v, true
		}
		return nil
	})
	return found, ok && of == Object, err
}

// Element returns an element of an array. A negative index counts from the end.
func (t Text) Element(i int) (found Text, ok bool, err error) {
	if err := t.checkEscapes(); err != nil {
		return "", false, err
	}
	if i < 0 {
		if _, err := t.Parts(func(string, Text) error { i++; return nil }); err != nil {
			return "", false, err
		}
	}
	of, err := t.Parts(func(_ string, v Text) error {
		if i--; i == -1 {
			found, ok = v, true
		}
		return nil
	})
	if err != nil || of != Array {
		return "", false, err
	}
	return found, ok, nil
}

// Plain returns a string without quotes and escapes, and any other document as it is. It reports false for null.
func (t Text) Plain() (string, bool, error) {
	s := strings.Trim(string(t), " \t\n\r")
	if strings.HasPrefix(s, `"`) {
		s, err := unquote(s)
		return s, true, err
	}
	return string(t), s != "null", nil
}

// Plain returns the characters of a string, and any other document as it is printed. It reports false for null.
func (d Doc) Plain() (string, bool) {
	switch d.Type() {
	case Null:
		return "", false
	case String, Number:
		return d.Text(), true
	}
	return d.String(), true
}

// Path returns the value at a path of keys and indexes.
func (t Text) Path(p *interrupt.Poller, path []string) (_ Text, ok bool, err error) {
	for _, step := range path {
		p.Spend(len(t)) // each step parses the rest again
		if strings.HasPrefix(strings.TrimLeft(string(t), " \t\n\r"), "[") {
			i, bad := strconv.ParseInt(strings.TrimLeft(step, " "), 10, 32)
			if bad != nil {
				return "", false, nil
			}
			t, ok, err = t.Element(int(i))
		} else {
			t, ok, err = t.Member(step)
		}
		if !ok || err != nil {
			return "", false, err
		}
	}
	return t, true, nil
}

// Type returns the type of the document.
func (t Text) Type() (Type, error) {
	l := lexer{text: string(t)}
	err := l.next()
	return typeOf[l.token], err
}

// typeOf has the type of a document by its first token.
var typeOf = map[token]Type{'{': Object, '[': Array, stringToken: String, numberToken: Number, trueToken: True, falseToken: False}

// AppendWithoutNulls appends the document without spaces, and without the members whose value is null, at each level.
func (t Text) AppendWithoutNulls(p *interrupt.Poller, b []byte) ([]byte, error) {
	p.Spend(len(t)) // each level parses the rest again
	of, err := t.Type()
	if err != nil || of != Array && of != Object {
		return append(b, strings.Trim(string(t), " \t\n\r")...), err
	}
	ends := "[]"
	if of == Object {
		ends = "{}"
	}
	b = append(b, ends[0])
	first := true
	_, err = t.Parts(func(key string, v Text) (err error) {
		if of == Object && v == "null" {
			return nil
		}
		if !first {
			b = append(b, ',')
		}
		if first = false; of == Object {
			b = append(AppendQuoted(b, key), ':')
		}
		b, err = v.AppendWithoutNulls(p, b)
		return err
	})
	return append(b, ends[1]), err
}

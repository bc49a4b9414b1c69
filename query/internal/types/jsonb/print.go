package jsonb

import "strings"

// Append appends the document as PostgreSQL prints a jsonb.
func (d Doc) Append(b []byte) []byte {
	switch d.Type() {
	case String:
		return AppendQuoted(b, d.Text())
	case Number:
		return append(b, d.Text()...)
	case False:
		return append(b, "false"...)
	case True:
		return append(b, "true"...)
	case Array:
		b = append(b, '[')
		for i := range d.Len() {
			if i > 0 {
				b = append(b, ", "...)
			}
			b = d.Value(i).Append(b)
		}
		return append(b, ']')
	case Object:
		b = append(b, '{')
		for i := range d.Len() {
			if i > 0 {
				b = append(b, ", "...)
			}
			b = append(AppendQuoted(b, d.Key(i)), ": "...)
			b = d.Value(i).Append(b)
		}
		return append(b, '}')
	}
	return append(b, "null"...)
}

// String returns the document as PostgreSQL prints a jsonb.
func (d Doc) String() string { return string(d.Append(nil)) }

// AppendQuoted appends a string in quotes, with the escapes of PostgreSQL.
func AppendQuoted(b []byte, s string) []byte {
	const digits = "0123456789abcdef"
	b = append(b, '"')
	from := 0
	for i := range len(s) {
		c := s[i]
		if c >= ' ' && c != '"' && c != '\\' {
			continue
		}
		b = append(b, s[from:i]...)
		from = i + 1
		if e := strings.IndexByte(escaped, c); e >= 0 {
			b = append(b, '\\', escapes[e])
		} else {
			b = append(b, '\\', 'u', '0', '0', digits[c>>4], digits[c&15])
		}
	}
	return append(append(b, s[from:]...), '"')
}

// Pretty appends the document as jsonb_pretty does: a member or element each line, indented by its level. The indentation grows
// with the square of the depth, so Pretty stops once b has more than MaxBytes.
func (d Doc) Pretty(b []byte, level int) []byte {
	if !d.IsContainer() {
		return d.Append(b)
	}
	ends := "[]"
	if d.Type() == Object {
		ends = "{}"
	}
	newLine := func(level int) {
		b = append(b, '\n')
		for range level {
			b = append(b, "    "...)
		}
	}
	b = append(b, ends[0])
	for i := range d.Len() {
		if i > 0 {
			b = append(b, ',')
		}
		newLine(level + 1)
		if d.Type() == Object {
			b = append(AppendQuoted(b, d.Key(i)), ": "...)
		}
		b = d.Value(i).Pretty(b, level+1)
		if len(b) > MaxBytes {
			return b
		}
	}
	newLine(level)
	return append(b, ends[1])
}

package parse

import (
	"strconv"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"
)

// libpg_query returns syntax trees as protocol buffers, which takes ten times as long as parsing, or as JSON, which
// takes about as long as parsing. So this file decodes JSON. It supports the nodes of most statements; protocol
// buffers are used for the others.

// parseJSON decodes a syntax tree in JSON, and returns nil if it has unknown parts.
func parseJSON(text string) *pgquery.ParseResult {
	d := decoder{text: text}
	t := decodeObject(&d, decodeParseResultField)
	if d.bad || d.at != len(text) {
		return nil
	}
	return t
}

// A decoder decodes JSON without spaces, as the grammar's library writes it.
type decoder struct {
	text string
	at   int
	bad  bool // there was an unknown or malformed part; the result is invalid

	free        []pgquery.Node // allocated in advance
	freeStrings []stringNode   // likewise
}

// A stringNode has all parts of a String node in one allocation. Half of all nodes are String nodes.
type stringNode struct {
	node pgquery.Node
	is   pgquery.Node_String_
	text pgquery.String
}

// nodesPerAllocation is the number of nodes in one allocation.
const nodesPerAllocation = 8

// accept skips a character if it comes next, and reports whether it did.
func (d *decoder) accept(c byte) bool {
	if d.at < len(d.text) && d.text[d.at] == c {
		d.at++
		return true
	}
	return false
}

// more reports whether an object or a list has another element. If not it skips the end character.
func (d *decoder) more(first *bool, end byte) bool {
	if d.bad || d.accept(end) {
		return false
	}
	if !*first && !d.accept(',') {
		d.bad = true
	}
	*first = false
	return !d.bad
}

// decodeObject decodes an object. It calls field for each field, with its name, to decode the value.
func decodeObject[T any](d *decoder, field func(d *decoder, m *T, name string)) *T {
	m := new(T)
	d.bad = d.bad || !d.accept('{')
	for first := true; d.more(&first, '}'); {
		if name := d.rawString(); d.accept(':') {
			field(d, m, name)
		} else {
			d.bad = true
		}
	}
	return m
}

// rawString decodes a string without escapes. It shares memory with the input.
func (d *decoder) rawString() string {
	if !d.accept('"') {
		d.bad = true
		return ""
	}
	n := strings.IndexByte(d.text[d.at:], '"')
	if n < 0 || strings.IndexByte(d.text[d.at:d.at+n], '\\') >= 0 {
		d.bad = true
		return ""
	}
	s := d.text[d.at : d.at+n]
	d.at += n + 1
	return s
}

// string decodes a string and copies it, so that it does not keep the whole input in memory.
func (d *decoder) string() string {
	from := d.at + 1
	for i := from; i < len(d.text); i++ {
		switch d.text[i] {
		case '\\':
			return d.escapedString(i)
		case '"':
			return string([]byte(d.rawString())) // does not allocate for a single letter
		}
	}
	d.bad = true
	return ""
}

// escapedString decodes a string whose first backslash is at the index first.
func (d *decoder) escapedString(first int) string {
	end := first
	for ; end < len(d.text) && d.text[end] != '"'; end++ {
		if d.text[end] == '\\' {
			end++
		}
	}
	if end >= len(d.text) {
		d.bad = true
		return ""
	}
	// The escape sequences that the library uses have the same meaning in Go.
	s, err := strconv.Unquote(d.text[d.at : end+1])
	d.bad, d.at = d.bad || err != nil, end+1
	return s
}

// bool decodes true or false.
func (d *decoder) bool() bool {
	for _, word := range [...]string{"false", "true"} {
		if strings.HasPrefix(d.text[d.at:], word) {
			d.at += len(word)
			return word == "true"
		}
	}
	d.bad = true
	return false
}

// int decodes a 32-bit integer.
func (d *decoder) int() int32 {
	from := d.at
	d.accept('-')
	for d.at < len(d.text) && d.text[d.at]-'0' < 10 {
		d.at++
	}
	n, err := strconv.ParseInt(d.text[from:d.at], 10, 32)
	d.bad = d.bad || err != nil
	return int32(n)
}

// enum decodes an enum value by its name.
func (d *decoder) enum(values map[string]int32) int32 {
	n, ok := values[d.rawString()]
	d.bad = d.bad || !ok
	return n
}

// nodes decodes a list of nodes.
func (d *decoder) nodes() (list []*pgquery.Node) {
	d.bad = d.bad || !d.accept('[')
	for first := true; d.more(&first, ']'); {
		list = append(list, d.node())
	}
	return list
}

// node decodes a node: an object whose only field names its type, or an empty object.
func (d *decoder) node() *pgquery.Node {
	if strings.HasPrefix(d.text[d.at:], stringNodePrefix) {
		return d.decodeStringNode()
	}
	if len(d.free) == 0 {
		d.free = make([]pgquery.Node, nodesPerAllocation)
	}
	n := &d.free[0]
	d.free = d.free[1:]
	d.bad = d.bad || !d.accept('{')
	for first := true; d.more(&first, '}'); {
		if name := d.rawString(); d.accept(':') {
			d.decodeNodeBody(n, name)
		} else {
			d.bad = true
		}
	}
	return n
}

// stringNodePrefix is the beginning of a String node in JSON.
const stringNodePrefix = `{"String":{"sval":"`

// decodeStringNode decodes a String node.
func (d *decoder) decodeStringNode() *pgquery.Node {
	if len(d.freeStrings) == 0 {
		d.freeStrings = make([]stringNode, nodesPerAllocation)
	}
	n := &d.freeStrings[0]
	d.freeStrings = d.freeStrings[1:]
	d.at += len(stringNodePrefix) - 1
	n.text.Sval = d.string()
	n.is.String_, n.node.Node = &n.text, &n.is
	d.bad = d.bad || !d.accept('}') || !d.accept('}')
	return &n.node
}

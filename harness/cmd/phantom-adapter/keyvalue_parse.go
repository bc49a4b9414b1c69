package main

import (
	"strconv"
	"strings"
)

// An operation is a statement that a key-value store can run:
//
//	create table [if not exists] t (k type primary key, c type, ...)
//	drop table [if exists] t
//	comment on table t is v
//	select *|c, ... from t where k = v
//	select *|c, ... from t [where k >= v order by k] limit n
//	select count(*) [as name] from t
//	insert into t [(c, ...)] values (v, ...) [on conflict (k) do nothing]
//	update t set c = v, ... where k = v
//	delete from t where k = v
//
// Values are literals. They are stored as text, whatever the type of their column.
type operation struct {
	verb, table string
	columns     []string // none: all of the table
	values      row
	keyColumn   string // the column that the statement uses as the primary key
	key         string
	isRange     bool   // from key on
	limit       int    // of a scan; -1 for one row by its key
	countAs     string // the name of the column count(*); "" for other queries
	textKey     bool
	lenient     bool // IF EXISTS, IF NOT EXISTS or ON CONFLICT DO NOTHING
}

// A parser consumes the tokens of a statement. After the first mismatch its results are meaningless.
type parser struct {
	rest   statement
	failed bool
	op     operation
}

// parseOperation parses a statement of one of the forms listed at operation, and returns an error for any other.
func parseOperation(s statement) (*operation, error) {
	p := &parser{rest: s, op: operation{verb: s[0].name(), limit: -1}}
	switch {
	case p.accept("create", "table"):
		p.parseCreate()
	case p.accept("drop", "table"):
		p.op.lenient = p.accept("if", "exists")
		p.op.table = p.identifier()
	case p.accept("comment", "on", "table"):
		p.op.table = p.identifier()
		p.expect("is")
		p.op.values = row{p.literal()}
	case p.accept("select"):
		p.parseSelect()
	case p.accept("insert", "into"):
		p.parseInsert()
	case p.accept("update"):
		p.parseUpdate()
	case p.accept("delete", "from"):
		p.op.table = p.identifier()
		p.parseKeyCondition()
	}
	if p.failed || len(p.rest) > 0 {
		return nil, errorf(featureNotSupported, "a key-value store runs single statements by primary key, as those of ycsb, not: %.100s", s)
	}
	return &p.op, nil
}

// parseCreate parses the text after CREATE TABLE into p.op. It fails the parser unless a column is the primary key.
func (p *parser) parseCreate() {
	p.op.lenient = p.accept("if", "not", "exists")
	p.op.table = p.identifier()
	p.expect("(")
	for more := true; more; more = p.accept(",") {
		column, columnType := p.identifier(), p.identifier()
		if p.accept("(") { // a length
			p.literal()
			p.expect(")")
		}
		p.accept("not", "null")
		if p.accept("primary", "key") {
			p.op.keyColumn, p.op.textKey = column, columnType == "text" || columnType == "varchar"
		}
		p.op.columns = append(p.op.columns, column)
	}
	p.expect(")")
	p.failed = p.failed || p.op.keyColumn == ""
}

// parseSelect parses the text after SELECT into p.op: a count(*), a read by key or, with LIMIT, a range scan.
func (p *parser) parseSelect() {
	if p.accept("count", "(", "*", ")") {
		if p.op.countAs = "count"; p.accept("as") {
			p.op.countAs = p.identifier()
		}
	} else if !p.accept("*") {
		p.op.columns = p.identifiers()
	}
	p.expect("from")
	p.op.table = p.identifier()
	switch {
	case p.op.countAs != "":
	case p.rest.index("limit") < 0:
		p.parseKeyCondition()
	default:
		p.parseRange()
	}
}

// parseRange parses the optional lower bound and the limit of a scan.
func (p *parser) parseRange() {
	if p.op.isRange = p.accept("where"); p.op.isRange {
		p.op.keyColumn = p.identifier()
		p.expect(">", "=")
		p.op.key = p.keyLiteral()
		p.expect("order", "by", p.op.keyColumn)
	}
	p.expect("limit")
	n, err := strconv.ParseUint(string(p.literal()), 10, 31)
	p.op.limit, p.failed = int(n), p.failed || err != nil
}

// parseInsert parses the rest of an INSERT into p.op: one row of literals, and an optional ON CONFLICT DO NOTHING.
func (p *parser) parseInsert() {
	p.op.table = p.identifier()
	if p.accept("(") {
		p.op.columns = p.identifiers()
		p.expect(")")
	}
	p.expect("values", "(")
	for more := true; more; more = p.accept(",") {
		p.op.values = append(p.op.values, p.literal())
	}
	p.expect(")")
	if p.op.lenient = p.accept("on", "conflict", "("); p.op.lenient {
		p.op.keyColumn = p.identifier()
		p.expect(")", "do", "nothing")
	}
}

// parseUpdate parses the text after UPDATE into p.op: literals for some columns, and a condition on the key.
func (p *parser) parseUpdate() {
	p.op.table = p.identifier()
	p.expect("set")
	for more := true; more; more = p.accept(",") {
		p.op.columns = append(p.op.columns, p.identifier())
		p.expect("=")
		p.op.values = append(p.op.values, p.literal())
	}
	p.parseKeyCondition()
}

// parseKeyCondition parses "where k = v" into the operation's keyColumn and key.
func (p *parser) parseKeyCondition() {
	p.expect("where")
	p.op.keyColumn = p.identifier()
	p.expect("=")
	p.op.key = p.keyLiteral()
}

// accept consumes the words if they are next.
func (p *parser) accept(words ...string) bool {
	ok := p.rest.hasPrefix(words...)
	if ok {
		p.rest = p.rest[len(words):]
	}
	return ok
}

// expect consumes the words, or marks the parse as failed.
func (p *parser) expect(words ...string) { p.failed = !p.accept(words...) || p.failed }

// next consumes a token. At the end of the statement it marks the parse as failed.
func (p *parser) next() token {
	if len(p.rest) == 0 {
		p.failed = true
		return token{text: ";"}
	}
	t := p.rest[0]
	p.rest = p.rest[1:]
	return t
}

// identifier consumes an unquoted name and returns it in lower case. Any other token marks the parse as failed, so a
// name has no character that separates the parts of a key.
func (p *parser) identifier() string {
	t := p.next()
	p.failed = p.failed || !isWordByte(t.text[0]) || isDigit(t.text[0])
	return t.name()
}

// identifiers consumes a list of names with commas between them.
func (p *parser) identifiers() (names []string) {
	for more := true; more; more = p.accept(",") {
		names = append(names, p.identifier())
	}
	return names
}

// literal consumes a constant and returns it as text, nil for NULL. Any other token marks the parse as failed.
func (p *parser) literal() []byte {
	sign := ""
	if p.accept("-") {
		sign = "-"
	}
	switch t := p.next(); {
	case isDigit(t.text[0]):
		return []byte(sign + t.text)
	case sign != "":
	case t.text[0] == '\'':
		return []byte(t.unquote())
	case t.is("true"), t.is("false"):
		return []byte(strings.ToLower(t.text[:1]))
	case t.is("null"):
		return nil
	}
	p.failed = true
	return nil
}

// keyLiteral returns a constant that must not be NULL.
func (p *parser) keyLiteral() string {
	key := p.literal()
	p.failed = p.failed || key == nil
	return string(key)
}

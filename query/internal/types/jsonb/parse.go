package jsonb

import (
	"strconv"
	"strings"
	"sync"
	"unsafe"

	"github.com/phantomdb/phantomdb/query/internal/base/nesting"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// Parse parses a jsonb. The text must be valid UTF-8.
func Parse(text string) (Doc, error) {
	p := parsers.Get().(*parser) //nolint:forcetypeassert // the pool has nothing else
	defer func() {
		clear(p.open[:cap(p.open)])
		clear(p.closed[:cap(p.closed)])
		if cap(p.closed) <= maxPooled && cap(p.open) <= maxPooled {
			parsers.Put(p)
		}
	}()
	*p = parser{lexer: lexer{text: text, decode: true}, open: p.open[:0], closed: p.closed[:0]}
	n, err := p.document()
	if err != nil {
		return "", err
	}
	return n.encode()
}

// Check returns an error if a text is not valid JSON.
func Check(text string) error {
	p := parser{lexer: lexer{text: text}}
	_, err := p.document()
	return err
}

// A parser parses a document by recursive descent. It builds nodes if decode is set.
type parser struct {
	lexer
	depth  int
	digits int // of all numbers so far: an exponent expands to up to maxWhole
	// open has the members so far of the containers that are open, the innermost last. closed has those of closed ones.
	open, closed []Member
}

// maxPooled is the number of members up to which a parser is used again.
const maxPooled = 1 << 10

var parsers = sync.Pool{New: func() any { return new(parser) }}

// document parses the whole text as one value.
func (p *parser) document() (Node, error) {
	err := p.next()
	if err != nil {
		return Node{}, err
	}
	n, err := p.value()
	if err == nil && p.token != endToken {
		err = p.unexpected("end of input")
	}
	return n, err
}

// value parses the value that begins with the token, and reads the token after it.
func (p *parser) value() (n Node, err error) {
	switch p.token {
	case '{':
		return p.container(Object)
	case '[':
		return p.container(Array)
	case stringToken:
		n = StringOf(p.str)
	case numberToken:
		if p.decode {
			var text string
			text, err = plainNumber(p.text[p.start:p.end])
			n = NumberOf(text)
			if p.digits += len(text); p.digits > MaxBytes {
				err = errTooLarge(p.digits)
			}
		}
	case trueToken, falseToken:
		n = Bool(p.token == trueToken)
	case nullToken:
		n = Scalar(Null)
	default:
		return n, p.unexpected("JSON value")
	}
	if err != nil {
		return n, err
	}
	return n, p.next()
}

// container parses an array or an object.
func (p *parser) container(t Type) (n Node, err error) {
	p.depth++
	if err = nesting.JSON.Check(p.depth); err != nil {
		return n, err
	}
	end := token(']')
	if t == Object {
		end = '}'
	}
	if err = p.next(); err != nil {
		return n, err
	}
	if t == Object && p.token != end && p.token != stringToken {
		return n, p.unexpected(`string or "}"`)
	}
	from, array := len(p.open), openArray{open: len(p.open), closed: len(p.closed)}
	for more := p.token != end; more; {
		m := Member{}
		if t == Object {
			m.Key, err = p.key()
		}
		if err == nil {
			m.Value, err = p.value()
		}
		if err != nil {
			return n, err
		}
		if p.decode {
			if p.open = append(p.open, m); t == Array {
				p.pack(&array, m.Value.size)
			}
		}
		switch p.token {
		case ',':
			err = p.next()
		case end:
			more = false
		default:
			err = p.unexpected(`"," or "` + string(rune(end)) + `"`)
		}
		if err != nil {
			return n, err
		}
	}
	p.depth--
	if err = p.next(); err != nil || !p.decode {
		return n, err
	}
	p.closed = append(p.closed, p.open[from:]...)
	list := p.closed[len(p.closed)-len(p.open)+from : len(p.closed) : len(p.closed)]
	p.open = p.open[:from]
	if t == Object {
		return ObjectOf(list), nil
	}
	return arrayAfter(array.packed, list), nil
}

// An openArray is an array that is being parsed.
type openArray struct {
	open, closed int // where its members, and those of its containers, begin in the parser's lists
	bytes        int // of the encoding of these members
	packed       *packedElements
}

// An array is packed when it has minPacked members, at all levels, and they take more memory than their encoding. So a long
// element is not copied at each level around it.
const minPacked, memberBytes = 256, int(unsafe.Sizeof(Member{}))

// pack encodes the elements of an array so far, if they are many. The last one has that size.
func (p *parser) pack(a *openArray, size int) {
	n := len(p.open) - a.open + len(p.closed) - a.closed
	if a.bytes += size; n < minPacked || n*memberBytes < a.bytes {
		return
	}
	if a.packed == nil {
		a.packed = new(packedElements)
	}
	a.packed.add(p.open[a.open:])
	p.open, p.closed, a.bytes = p.open[:a.open], p.closed[:a.closed], 0
}

// key parses the key of a member with its colon.
func (p *parser) key() (string, error) {
	if p.token != stringToken {
		return "", p.unexpected("string")
	}
	key := p.str
	err := p.next()
	if err == nil && p.token != ':' {
		err = p.unexpected(`":"`)
	}
	if err != nil {
		return "", err
	}
	return key, p.next()
}

// The digits that a numeric of PostgreSQL can have before and after the decimal point.
const maxWhole, maxFraction = 131_072, 16_383

// maxExponent is the magnitude from which PostgreSQL refuses an exponent. It keeps sums with exponents from overflowing.
const maxExponent = 1<<30 - 1

// plainNumber returns a number as PostgreSQL writes a numeric: without an exponent, and 0 without a sign.
func plainNumber(text string) (string, error) {
	number, sign := text, ""
	if text[0] == '-' {
		number, sign = text[1:], "-"
	}
	mantissa, exponent := number, 0
	if at := strings.IndexAny(number, "eE"); at >= 0 {
		var err error
		if exponent, err = strconv.Atoi(number[at+1:]); err != nil || exponent >= maxExponent || exponent <= -maxExponent {
			return "", errOverflow()
		}
		mantissa = number[:at]
	}
	if sign != "" && strings.Trim(mantissa, "0.") == "" {
		sign = ""
	}
	whole, fraction, _ := strings.Cut(mantissa, ".")
	if exponent == 0 {
		if len(whole) > maxWhole || len(fraction) > maxFraction {
			return "", errOverflow()
		}
		return sign + mantissa, nil
	}
	return applyExponent(sign, whole, fraction, exponent)
}

// applyExponent returns whole.fraction times 10^exponent, with the sign and without an exponent.
func applyExponent(sign, whole, fraction string, exponent int) (string, error) {
	digits := strings.TrimLeft(whole+fraction, "0")
	scale := len(fraction) - exponent // digits after the decimal point
	if scale > maxFraction || digits != "" && len(digits)-scale > maxWhole {
		return "", errOverflow()
	}
	if digits == "" {
		digits = "0"
		scale = max(scale, 0)
	}
	if scale <= 0 {
		return sign + digits + strings.Repeat("0", -scale), nil
	}
	if missing := scale + 1 - len(digits); missing > 0 {
		digits = strings.Repeat("0", missing) + digits
	}
	return sign + digits[:len(digits)-scale] + "." + digits[len(digits)-scale:], nil
}

func errOverflow() error {
	return sqlstate.New(sqlstate.NumericOutOfRange, "value overflows numeric format")
}

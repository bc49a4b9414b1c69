package jsonpath

import (
	"strings"
	"unsafe"

	"github.com/phantomdb/phantomdb/query/internal/types/jsonb"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// idsPerDocument separates the identifiers of objects in different documents: the target, the variables, and each object that
// keyvalue() has made.
const idsPerDocument = 10_000_000_000

// objectIDs has the identifiers that keyvalue() reports. As in PostgreSQL, an identifier is the offset that the object has in
// PostgreSQL's encoding of its document. Equal objects differ in it, so the key is the address of the object's bytes.
type objectIDs struct {
	byAddress map[*byte]int64
	documents int64
}

func addressOf(d jsonb.Doc) *byte { return unsafe.StringData(string(d)) }

// addDocument numbers the objects of one more document.
func (o *objectIDs) addDocument(d jsonb.Doc) {
	o.add(d, o.documents*idsPerDocument)
	o.documents++
}

// add numbers the objects of a value that PostgreSQL stores at an offset or after padding, and returns the offset after it.
func (o *objectIDs) add(d jsonb.Doc, at int64) int64 {
	const word = 4 // the size of a header or an entry, and the alignment of numbers and containers
	aligned, n := (at+word-1)&^(word-1), int64(d.Len())
	switch d.Type() {
	case jsonb.String:
		return at + int64(len(d.Text()))
	case jsonb.Number:
		return aligned + numericBytes(d.Text())
	case jsonb.Array:
		at = aligned + word*(1+n)
	case jsonb.Object:
		o.byAddress[addressOf(d)], at = aligned, aligned+word*(1+2*n)
		for i := range d.Len() {
			at += int64(len(d.Key(i)))
		}
	}
	for i := range d.Len() {
		at = o.add(d.Value(i), at)
	}
	return at
}

// numericBytes returns the size of a number in PostgreSQL: a header, and two bytes for each significant digit of base 10,000.
func numericBytes(number string) int64 {
	const shortHeader, longHeader, maxShort = 6, 8, 63 // the short one holds a scale and a weight up to maxShort
	whole, fraction, _ := strings.Cut(strings.TrimPrefix(number, "-"), ".")
	digits := strings.Repeat("0", -len(whole)&3) + whole + fraction
	size := shortHeader
	if len(fraction) > maxShort || (len(whole)-1)/4 > maxShort {
		size = longHeader
	}
	if first := strings.IndexAny(digits, "123456789"); first >= 0 {
		size += 2 * (strings.LastIndexAny(digits, "123456789")/4 - first/4 + 1)
	}
	return int64(size)
}

// evalKeyValue implements the item method keyvalue: it calls next with an object of key, value and id for each member of d.
func (r *run) evalKeyValue(d jsonb.Doc, next emit) error {
	if d.Type() != jsonb.Object {
		return sqlstate.New(objectNotFound, "jsonpath item method .keyvalue() can only be applied to an object")
	}
	if r.ids.byAddress == nil {
		r.ids.byAddress = map[*byte]int64{}
		if r.ids.addDocument(r.root); r.Vars != "" {
			r.ids.addDocument(r.Vars)
		}
	}
	id := intToDoc(r.ids.byAddress[addressOf(d)]).Node()
	for i := range d.Len() {
		n := jsonb.ObjectOf([]jsonb.Member{{Key: "id", Value: id}, {Key: "key", Value: jsonb.StringOf(d.Key(i))}, {Key: "value", Value: d.Value(i).Node()}})
		pair, err := n.Encode()
		if err != nil {
			return err
		}
		r.Poller.Spend(len(pair))
		r.ids.addDocument(pair)
		if err := next(pair); err != nil {
			return err
		}
	}
	return nil
}

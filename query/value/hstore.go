package value

import (
	"github.com/phantomdb/phantomdb/query/internal/types/hstore"
	"github.com/phantomdb/phantomdb/query/internal/types/jsonb"
)

func init() {
	register(HStore, descriptor{
		info: info{
			Name: "hstore", Extension: "hstore", Format: 5,
			Samples: []string{"", "a=>1", "a=>NULL", `a=>"NULL"`, "bb=>2, a=>1", `"a b"=>"c\"d"`, `""=>""`, "a=>t,b=>-1.5,c=>01"},
		},
		layout: LayoutTexts,
		parse: func(text string, k Kind, _ Locale) (Value, error) {
			m, err := hstore.Parse(text)
			return NewString(k, string(m)), err
		},
		append: func(b []byte, v Value) []byte { return hstore.Map(v.s).Append(b) },
		send:   func(b []byte, v Value) []byte { return hstore.Map(v.s).Send(b) },
		receive: func(data []byte, k Kind) (Value, error) {
			m, err := hstore.Receive(data)
			return NewString(k, string(m)), err
		},
		casts: []cast{{HStore, JSON, explicit, hstoreAsDocument}, {HStore, JSONB, explicit, hstoreAsDocument}},
	})
}

func hstoreAsDocument(v Value, to Kind) (Value, error) {
	return parse(hstore.Map(v.s).JSON(jsonb.AppendQuoted, jsonb.AppendQuoted), to)
}

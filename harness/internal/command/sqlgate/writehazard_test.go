package sqlgate

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/phantomdb/phantomdb/harness/internal/explain/diagnosis"
)

func TestWriteHazards(t *testing.T) {
	table := &diagnosis.Table{TableName: diagnosis.TableName{SQL: "t"}}
	for name, base := range map[string]string{
		"id": "bigint", "at": "timestamp(3) without time zone", "code": "character varying(255)", "wide": "character varying(500)", "body": "text",
		"mail": "public.citext", "slug": "text", "price": "numeric(10,2)", "amount": "numeric", "doc": "json", "data": "jsonb", "tags": "text[]", "codes": "character varying(20)[]",
		"ids": "integer[]", "words": "tsvector", "during": "tstzrange", "path": "ltree", "a - b": "integer",
	} {
		table.Columns = append(table.Columns, diagnosis.Column{Name: name, BaseType: base})
	}
	table.Indexes = []diagnosis.Existing{{Index: diagnosis.Index{Keys: []string{"id", "slug"}}}}
	const long, raises = "may not fit", "may raise"
	for form, want := range map[string][2]string{ // on PostgreSQL and on PhantomDB
		`id DESC; at; price; "a - b"`: {}, "code text_pattern_ops; id": {}, "(lower((code)::text))": {}, "((at)::date)": {}, "(md5(body))": {},
		`("left"(body, 100))`: {}, "(COALESCE(code, ''::character varying))": {}, "(date_trunc('day'::text, at))": {},
		"id WHERE (((data ->> 'a'::text) = 'b / c'::text) AND (body IS NOT NULL) AND (code = ANY ('{a,b}'::text[])))": {},
		"gin: data": {}, "gin: words": {}, "gin: ids": {}, "gin: codes": {}, "gin: body gin_trgm_ops": {}, "gin: ((data -> 'a'::text))": {},
		"gin: (to_tsvector('english'::regconfig, (wide)::text))": {}, "gist: during": {},

		"hash: body": {"", long}, "hash: ((data ->> 'a'::text))": {"", long}, "slug": {"", long},

		"body": {long, long}, "mail": {long, long}, "amount": {long, long}, "ids": {long, long}, "code; wide": {long, long}, "slug; at": {long, long},
		"(upper((wide)::text))": {long, long}, `("left"(body, '-1'::integer))`: {long, long}, "((data ->> 'a'::text))": {long, long},
		"(COALESCE(code, body))": {long, long}, "(((code)::text || body))": {long, long}, "id INCLUDE body": {long, long},
		"gin: tags": {long, long}, "gin: (to_tsvector('english'::regconfig, body))": {long, long},
		"gist: body gist_trgm_ops": {long, long}, "gist: path": {long, long}, "brin: body": {long, long},

		"hash: ((doc ->> 'a'::text))": {raises, raises}, "id WHERE ((doc -> 'a'::text) IS NULL)": {raises, raises}, "gin: ((doc)::jsonb)": {raises, raises},
		"(((data ->> 'n'::text))::integer)": {raises, raises}, "((id / price))": {raises, raises}, "((id)::integer)": {raises, raises},
		"(mine(id))": {raises, raises}, "(app.lower(code))": {raises, raises}, "(length(during))": {raises, raises},
	} {
		x := diagnosis.Index{Table: table.TableName}
		keys := form
		if method, rest, ok := strings.Cut(form, ": "); ok {
			x.Method, keys = method, rest
		}
		keys, x.Where, _ = strings.Cut(keys, " WHERE ")
		keys, included, _ := strings.Cut(keys, " INCLUDE ")
		x.Keys = strings.Split(keys, "; ")
		x.Include = strings.Fields(included)
		for server, want := range want {
			if h := writeHazardOf(table, server == 1, x); want == "" {
				assert.Nil(t, h, "%s on server %d", form, server)
			} else if assert.NotNil(t, h, "%s on server %d", form, server) {
				assert.Contains(t, h.reason, want, form)
			}
		}
	}

	table.Indexes = []diagnosis.Existing{{IsPrimary: true, Index: diagnosis.Index{Keys: []string{"slug"}}}}
	assert.NotNil(t, writeHazardOf(table, true, diagnosis.Index{Table: table.TableName, Keys: []string{"id"}}), "an entry of PhantomDB has the primary key")
}

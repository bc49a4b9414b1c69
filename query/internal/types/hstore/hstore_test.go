package hstore_test

import (
	"testing"

	"github.com/phantomdb/phantomdb/query/internal/types/hstore"
)

func TestHstoreFormsRoundTrip(t *testing.T) {
	for text, want := range map[string]string{
		" ":                        "",
		`aa=>1, b => null, aa=>2,`: `"b"=>NULL, "aa"=>"1"`,
		`""=>"null",\"=>,`:         `""=>"null", "\""=>","`,
	} {
		m, err := hstore.Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		m, err = hstore.Receive(m.Send(nil))
		if err != nil || string(m.Append(nil)) != want {
			t.Errorf("%q: got %s, %v", text, m.Append(nil), err)
		}
		for _, p := range m.Pairs() {
			if got, found := m.Find(p.Key); !found || got != p {
				t.Errorf("%q: found %v, want %v", text, got, p)
			}
		}
	}
}

func TestHstoreDamageDoesNotPanic(*testing.T) {
	m := hstore.New([]hstore.Pair{{Key: "a", Value: "b"}, {Key: "c", IsNull: true}})
	for i := range len(m) {
		for _, damaged := range []hstore.Map{m[:i], m[i:], m[:i] + "\xff" + m[i+1:]} {
			damaged.Pairs()
			damaged.Find("c")
		}
	}
}

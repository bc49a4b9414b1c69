package hstore

import "testing"

func TestFormsRoundTrip(t *testing.T) {
	for text, want := range map[string]string{
		" ":                        "",
		`aa=>1, b => null, aa=>2,`: `"b"=>NULL, "aa"=>"1"`,
		`""=>"null",\"=>,`:         `""=>"null", "\""=>","`,
	} {
		m, err := Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		m, err = Receive(m.Send(nil))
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

func TestDamageDoesNotPanic(*testing.T) {
	m := New([]Pair{{Key: "a", Value: "b"}, {Key: "c", IsNull: true}})
	for i := range len(m) {
		for _, damaged := range []Map{m[:i], m[i:], m[:i] + "\xff" + m[i+1:]} {
			damaged.Pairs()
			damaged.Find("c")
		}
	}
}

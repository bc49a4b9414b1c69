package hstore

// JSON returns the map as a JSON object. The functions append a key, and a value that is not null.
func (m Map) JSON(appendKey, appendValue func(b []byte, s string) []byte) string {
	b := []byte{'{'}
	for i, p := range m.Pairs() {
		if i > 0 {
			b = append(b, ", "...)
		}
		b = append(appendKey(b, p.Key), ": "...)
		if p.IsNull {
			b = append(b, "null"...)
		} else {
			b = appendValue(b, p.Value)
		}
	}
	return string(append(b, '}'))
}

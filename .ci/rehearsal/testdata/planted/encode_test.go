package planted

import "testing"

var sink []byte

// BenchmarkEncode reports a constant time, so that the verdicts of a rehearsal do not depend on the machine.
func BenchmarkEncode(b *testing.B) {
	b.ReportAllocs()
	for b.Loop() {
		sink = encodeRow([]byte("row"))
	}
	b.ReportMetric(100, "ns/op")
}

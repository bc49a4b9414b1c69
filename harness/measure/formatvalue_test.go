package measure

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestHumanNumbers(t *testing.T) {
	for _, c := range []struct {
		v    float64
		unit string
		want string
	}{
		{0, "msgs/op", "0"}, {1234.4, "msgs/op", "1234"}, {12345, "ops/s", "12.35 k"}, {2.5e6, "ops/s", "2.5 M"},
		{0.12345, "fsyncs/op", "0.1235"}, {82.7, "ns/op", "82.7 ns"}, {1500, "avg-ns", "1.5 us"}, {2e6, "cpu-ns/op", "2 ms"}, {3e9, "p99-ns", "3 s"},
		{1.799e10, "instructions", "18.0 G"}, {999.99e6, "B/op", "1.00 G"}, {250e9, "ops/s", "250 G"}, {-3.21e12, "x", "-3.21 T"},
		{39960, "ns", "40 us"}, {1500, "us/op", "1.5 ms"}, {0.00002, "seconds", "20 us"}, {12345, "ops/ms", "12.35 k"},
		{999.7, "ns/op", "1 us"}, {999.4, "ns/op", "999 ns"}, {999.6e6, "ns/op", "1 s"}, {1234e9, "ns/op", "1234 s"},
	} {
		require.Equal(t, c.want, Human(c.v, c.unit), "%g %s", c.v, c.unit)
	}
}

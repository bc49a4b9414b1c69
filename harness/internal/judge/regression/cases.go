package regression

import (
	"bufio"
	"fmt"
	"io"
	"strings"
)

// Cases are the benchmarks that a module has selected for its gate.
type Cases struct {
	// Names are pairs of a package, as a path in the module, and a benchmark in it without
	// "Benchmark": consensus Propose/clients=64.
	Names [][2]string
	// Environment are environment variables for the benchmarks.
	Environment []string
}

// ReadCases reads a file with one name or variable per line. Lines that begin with # are comments.
func ReadCases(r io.Reader) (Cases, error) {
	var c Cases
	seen := map[[2]string]bool{}
	lines := bufio.NewScanner(r)
	for n := 1; lines.Scan(); n++ {
		f := strings.Fields(lines.Text())
		switch {
		case len(f) == 0 || f[0][0] == '#':
		case len(f) == 1 && strings.Index(f[0], "=") > 0:
			c.Environment = append(c.Environment, f[0])
		case len(f) != 2:
			return c, fmt.Errorf("line %d: %q: expected a directory and a benchmark, or a variable", n, lines.Text())
		case seen[[2]string(f)]:
			return c, fmt.Errorf("line %d: %s %s is listed twice", n, f[0], f[1])
		default:
			seen[[2]string(f)] = true
			c.Names = append(c.Names, [2]string(f))
		}
	}
	if err := lines.Err(); err != nil {
		return c, err
	}
	if len(c.Names) == 0 {
		return c, fmt.Errorf("no benchmark: expected at least one")
	}
	return c, nil
}

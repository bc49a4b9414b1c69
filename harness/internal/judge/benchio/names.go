package benchio

import (
	"fmt"
	"runtime"
	"strings"
	"time"
)

// Module is the module whose packages are named by their directories.
const Module = "github.com/phantomdb/phantomdb"

// ShortPackage returns a package path without this module's prefix and without a leading "harness/". Paths of other
// modules are unchanged.
func ShortPackage(pkg string) string {
	if rest, ok := strings.CutPrefix(pkg, Module); ok {
		return strings.TrimPrefix(strings.TrimPrefix(rest, "/"), "harness/")
	}
	return pkg
}

// ShortCommit abbreviates a hash as the gate does.
func ShortCommit(hash string) string { return hash[:min(len(hash), 12)] }

// ProcessorSuffix returns the GOMAXPROCS suffix of benchmark names, "" with one processor.
func ProcessorSuffix() string {
	if n := runtime.GOMAXPROCS(0); n > 1 {
		return fmt.Sprintf("-%d", n)
	}
	return ""
}

// FormatDuration formats a duration. Whole minutes have no seconds.
func FormatDuration(d time.Duration) string {
	text := d.String()
	if strings.HasSuffix(text, "m0s") {
		text = strings.TrimSuffix(text, "0s")
	}
	if strings.HasSuffix(text, "h0m") {
		text = strings.TrimSuffix(text, "0m")
	}
	return text
}

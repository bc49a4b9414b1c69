//go:build seeded

package mvcc

import "runtime"

func sometimes(name string) { runtime.SeededSometimes(name) }

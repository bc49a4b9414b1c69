//go:build seeded

package tablelock

import "runtime"

func sometimes(name string) { runtime.SeededSometimes(name) }

//go:build seeded

package clock

import "runtime"

func sometimes(name string) { runtime.SeededSometimes(name) }

//go:build seeded

package advisory

import "runtime"

func sometimes(name string) { runtime.SeededSometimes(name) }

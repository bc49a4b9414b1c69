//go:build seeded

package consensus

import "runtime"

func rarely(name string) bool { return runtime.SeededRarely(name) }

func sometimes(name string) { runtime.SeededSometimes(name) }

//go:build seeded

package cluster

import "runtime"

func rarely(name string) bool { return runtime.SeededRarely(name) }

func sometimes(name string) { runtime.SeededSometimes(name) }

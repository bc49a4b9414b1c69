//go:build race

package shortcuts

import "runtime"

func hideFromDetector() { runtime.RaceDisable() }
func showToDetector()   { runtime.RaceEnable() }

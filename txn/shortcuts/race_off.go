//go:build (seeded || shortcuts) && !race

package shortcuts

func hideFromDetector() {}
func showToDetector()   {}

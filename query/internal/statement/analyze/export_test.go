package analyze

import "testing"

// SetSampleSize makes small tables large enough for a sample of blocks, until the test ends.
func SetSampleSize(t *testing.T, blocks, versions int64) {
	usual := sampleSize
	t.Cleanup(func() { sampleSize = usual })
	sampleSize.Blocks, sampleSize.Versions = blocks, versions
}

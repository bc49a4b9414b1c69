//go:build !linux || !cgo

package serve

import "context"

// tuneMalloc and trimMalloc do nothing: only glibc needs them.
func tuneMalloc() {}

func trimMalloc(context.Context, int64) {}

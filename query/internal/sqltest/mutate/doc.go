// Package mutate derives the seeds of fuzz targets from a few valid inputs, so that go test tries malformed ones without -fuzz.
package mutate

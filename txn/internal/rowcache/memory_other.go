//go:build !linux

package rowcache

func preferHugePages([]byte) {}

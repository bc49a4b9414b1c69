// Package stream is the format of snapshots and checkpoints: a sequence of chunks with
// checksums.
//
// It is not meant for applications, and can change in any release.
//
//	magic, 8 bytes
//	chunk: payload length, bit 31 set on the last | crc32c | payload, at most 64 KiB
//
// The checksum of a chunk covers the whole stream up to the end of the chunk, except the checksums
// themselves. A lost, repeated or moved chunk is therefore detected. A reader returns only verified
// data, and needs the memory of one chunk.
//
// # Concurrency
//
// A Writer and a Reader must each be used by one goroutine at a time.
package stream

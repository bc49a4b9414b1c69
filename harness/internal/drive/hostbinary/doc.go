// Package hostbinary finds a binary of this program's version that runs on another host. It takes the first of:
//
//  1. OS_ARCH/phantom in the directory PHANTOM_BINARIES;
//  2. this binary, if the host has its platform and its C library;
//  3. the binary of the release, if this program is one: its archive must match the release's checksums;
//  4. a static build of this program's source.
//
// A controller and its agents share no stable protocol, so another binary must have the version and the commit of this one.
//
// # Concurrency
//
// A [Finder] is safe for concurrent use.
package hostbinary

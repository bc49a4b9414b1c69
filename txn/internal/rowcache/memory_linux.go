package rowcache

import "golang.org/x/sys/unix"

// preferHugePages spares the reads of random rows most misses of the TLB. Pages are used in their order, so at most one huge page is
// resident in vain.
func preferHugePages(memory []byte) {
	const minBytes = 32 << 20
	if len(memory) >= minBytes {
		_ = unix.Madvise(memory, unix.MADV_HUGEPAGE) // the kernel may lack them
	}
}

package protocol

import (
	"encoding/binary"

	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// AppendAttachment appends an attachment that precedes a response with its owner.
func AppendAttachment(b []byte, key string, value []byte) []byte {
	b = codec.AppendText(append(b, answerAttachment), key)
	return append(binary.AppendUvarint(b, uint64(len(value))), value...)
}

// CutAttachments calls visit for the attachments before a response, and returns the response. The values alias b. It leaves a malformed
// attachment for the parser of the response to refuse.
func CutAttachments(b []byte, service string, visit func(key string, value []byte)) []byte {
	for len(b) > 0 && b[0] == answerAttachment && returnsRows(service) {
		r := newReader(b[1:])
		key, value := r.key(), r.Bytes(mvcc.MaxValueBytes)
		if r.Bad {
			break
		}
		visit(key, value)
		b = r.Rest
	}
	return b
}

func returnsRows(service string) bool {
	switch service {
	case ServiceGet, ServiceGetClosing, ServiceGetMany, ServiceScan, ServiceScanClosing, ServiceLock, ServiceLockAndGetMany:
		return true
	}
	return false
}

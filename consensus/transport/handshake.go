package transport

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
)

// A connection starts with a hello from the client and a welcome in return:
//
//	hello    magic 4 | version u16 | purpose u8 | 0 | cluster u64 | from u64 | to u64 | crc32c u32
//	welcome  magic 4 | version u16 | status u8 | 0 | cluster u64 | node u64 | crc32c u32
//
// Magic and version keep their place in all versions, so that any two versions can report why they
// cannot communicate.
const (
	helloMagic   = "PhDB"
	helloBytes   = 36
	welcomeBytes = 28
)

// A purpose is the use of a connection.
type purpose uint8

const (
	purposeControl purpose = iota
	purposeData
	purposeCalls
	purposeStream
	purposeIdentify // only the handshake, see Identify
	numPurposes
)

func (p purpose) String() string {
	return [...]string{"control", "data", "calls", "stream", "who"}[p]
}

// A handshakeStatus is the server's response to a hello.
type handshakeStatus uint8

const (
	handshakeOK handshakeStatus = iota
	wrongVersion
	wrongCluster
	wrongNode
	tooManyConns
	wrongIdentity
	nodeIsAlone
)

type hello struct {
	version  uint16
	purpose  purpose
	cluster  uint64
	from, to NodeID
}

// append appends the encoded hello, with its checksum, to dst.
func (h hello) append(dst []byte) []byte {
	at := len(dst)
	dst = append(dst, helloMagic...)
	dst = binary.LittleEndian.AppendUint16(dst, h.version)
	dst = append(dst, byte(h.purpose), 0)
	dst = binary.LittleEndian.AppendUint64(dst, h.cluster)
	dst = binary.LittleEndian.AppendUint64(dst, uint64(h.from))
	dst = binary.LittleEndian.AppendUint64(dst, uint64(h.to))
	return binary.LittleEndian.AppendUint32(dst, crc32.Checksum(dst[at:], castagnoli))
}

// readHandshake reads a hello or welcome of size bytes, verifies it, and returns it with its
// version. For another protocol version it stops after the version and returns no bytes and no
// error.
func readHandshake(r io.Reader, size int) ([]byte, uint16, error) {
	b := make([]byte, size)
	if _, err := io.ReadFull(r, b[:6]); errors.Is(err, io.EOF) {
		return nil, 0, fmt.Errorf("no handshake received: %w; check that both sides or neither have certificates", err)
	} else if err != nil {
		return nil, 0, fmt.Errorf("no handshake received: %w", err)
	}
	if string(b[:4]) != helloMagic {
		return nil, 0, fmt.Errorf("%w: handshake begins with %q, expected %q: the peer is not a node; check that the address is the port for nodes, and that both sides or neither use TLS", errFormat, b[:4], helloMagic)
	}
	version := binary.LittleEndian.Uint16(b[4:])
	if version != protocolVersion {
		return nil, version, nil
	}
	if _, err := io.ReadFull(r, b[6:]); err != nil {
		return nil, version, fmt.Errorf("incomplete handshake: %w", err)
	}
	sum := binary.LittleEndian.Uint32(b[size-4:])
	if got := crc32.Checksum(b[:size-4], castagnoli); got != sum {
		return nil, version, fmt.Errorf("%w: handshake has checksum %#08x, expected %#08x", errFormat, got, sum)
	}
	return b, version, nil
}

// readHello returns a hello of any version. For another version only the version is set.
func readHello(r io.Reader) (hello, error) {
	b, version, err := readHandshake(r, helloBytes)
	h := hello{version: version}
	if err != nil || b == nil {
		return h, err
	}
	h.purpose = purpose(b[6])
	h.cluster = binary.LittleEndian.Uint64(b[8:])
	h.from = NodeID(binary.LittleEndian.Uint64(b[16:]))
	h.to = NodeID(binary.LittleEndian.Uint64(b[24:]))
	if h.purpose >= numPurposes {
		return h, fmt.Errorf("%w: connection for purpose %d, expected below %d", errFormat, h.purpose, numPurposes)
	}
	if h.from == 0 && h.purpose != purposeIdentify {
		return h, fmt.Errorf("%w: connection from node 0", errFormat)
	}
	return h, nil
}

// validate returns the status with which a node of the cluster responds to h, and the reason if it
// rejects h.
func (h hello) validate(cluster uint64, node NodeID) (handshakeStatus, error) {
	switch {
	case h.version != protocolVersion:
		return wrongVersion, fmt.Errorf("%w: version %d, expected %d", errFormat, h.version, protocolVersion)
	case h.purpose == purposeIdentify:
	case h.cluster != cluster:
		return wrongCluster, fmt.Errorf("node %d belongs to cluster %#x, expected %#x", h.from, h.cluster, cluster)
	case h.to != node:
		return wrongNode, fmt.Errorf("node %d dialled node %d at this address, but this is node %d", h.from, h.to, node)
	}
	return handshakeOK, nil
}

// appendWelcome appends the server's reply to a hello: protocol version, status, cluster and node, with a checksum.
func appendWelcome(dst []byte, v handshakeStatus, cluster uint64, node NodeID) []byte {
	at := len(dst)
	dst = append(dst, helloMagic...)
	dst = binary.LittleEndian.AppendUint16(dst, protocolVersion)
	dst = append(dst, byte(v), 0)
	dst = binary.LittleEndian.AppendUint64(dst, cluster)
	dst = binary.LittleEndian.AppendUint64(dst, uint64(node))
	return binary.LittleEndian.AppendUint32(dst, crc32.Checksum(dst[at:], castagnoli))
}

// A welcome is the server's decoded reply to a hello.
type welcome struct {
	status  handshakeStatus
	cluster uint64
	node    NodeID
}

// readWelcome reads and verifies the server's reply to a hello. Another protocol version is an errFormat.
func readWelcome(r io.Reader) (welcome, error) {
	b, version, err := readHandshake(r, welcomeBytes)
	if err != nil {
		return welcome{}, err
	}
	if b == nil {
		return welcome{}, fmt.Errorf("%w: version %d, expected %d", errFormat, version, protocolVersion)
	}
	return welcome{handshakeStatus(b[6]), binary.LittleEndian.Uint64(b[8:]), NodeID(binary.LittleEndian.Uint64(b[16:]))}, nil
}

// checkAccepted returns an error unless w accepts h and comes from the cluster and node that h
// dialled.
func (w welcome) checkAccepted(h hello) error {
	switch v := w.status; {
	case v == wrongCluster || w.cluster != h.cluster:
		return fmt.Errorf("node belongs to cluster %#x, expected %#x", w.cluster, h.cluster)
	case v == wrongNode || w.node != h.to:
		return fmt.Errorf("this address belongs to node %d, expected node %d", w.node, h.to)
	case v == tooManyConns:
		return fmt.Errorf("node %d has too many connections", w.node)
	case v == wrongIdentity:
		return fmt.Errorf("node %d rejected the certificate: it does not belong to node %d", w.node, h.from)
	case v == nodeIsAlone:
		return fmt.Errorf("node %d admits no other node, because it has passwords and no certificate: give all nodes certificates", w.node)
	case v != handshakeOK:
		return fmt.Errorf("%w: node %d sent handshake status %d, expected %d", errFormat, w.node, v, handshakeOK)
	}
	return nil
}

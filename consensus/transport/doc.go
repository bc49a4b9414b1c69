// Package transport sends messages, calls and streams between nodes, over TCP or a simulated
// network.
//
// It is not meant for applications, and can change in any release.
//
// The three kinds of communication give different guarantees:
//
//	Send    one-way messages; never blocks, may lose messages; keeps the order
//	        per (node, class) while a connection lives
//	Call    request and response; the error tells whether the request may have run
//	Stream  bytes in both directions with flow control; an end differs from a break
//
// A [Network] connects simulated nodes ([Sim]). Its links have delay, jitter, loss, duplication,
// reordering, bandwidth and partitions, all drawn from a seed. [ListenTCP] opens a node on a
// socket. Both implement [Transport].
//
// Over a perfect simulated link Send calls the receiver on the sender's goroutine with the sender's
// own messages, without copying or encoding. The counted bytes are those of a TCP frame with the
// same messages. NetworkOptions.Marshal encodes the messages nevertheless, to prove that nodes
// share nothing.
//
// # Format
//
// A TCP connection serves one purpose: control messages, other messages, calls or one stream. It
// starts with a handshake that exchanges magic, version, cluster and nodes, and continues with
// frames:
//
//	length u32 | crc32c u32 | version u8 | class u8 | kind u8 | stamp u64 | body
//
// The stamp is set by the caller, see Transport.Stamp. Requests, responses and the opening of
// streams carry it too. Raft messages have their own encoding, with a bit for each field that is
// present and a varint for each value; the flags of an entry can say "same term" and "next index".
// A decoded message equals the sent one in the sense of proto.Equal.
//
// # Invalid peers
//
// Invalid data from a peer closes the connection it arrived on, and logs a warning with the
// address, the data and what was expected. Lengths and counts are validated against limits before
// memory is allocated. Connections, pending calls, outboxes and frames are limited. A peer that
// does not read loses its messages, and after a timeout its connection.
//
// With TLS the certificate determines the node: each side checks the other's for the URI of
// [NodeURI]. The client expects the node it dialled, the server the node named in the handshake. On
// a mismatch the connection is closed and the client backs off. Without TLS a node's identity is
// not verified.
//
// # Concurrency
//
// A Transport and a Network are safe for concurrent use. They start goroutines as they need them,
// and Close waits for all of them. They use the time of package time, so a Network can run in a
// synctest bubble.
package transport

// Package protocol has the messages between the clients and the servers of package txn, and the errors and limits that both know.
//
// Each file has some services with their requests and replies, and each encoder stands beside its decoder. A reply that begins with a
// status byte can carry a [Refusal] or a [TooOldError] instead: see [EncodeRefusal]. Its decoder returns these as errors. A reply that
// grows with the keys of its request is built in its encoded form, so that it is not copied.
//
// Nodes of different releases exchange these bytes. A message may only grow at its end, and only once the cluster's format says that all
// nodes know the addition. TestMessagesKeepTheirBytes in package txn pins each service.
//
// A call to a leaseholder on the same node passes the same structs, without encoding them.
package protocol

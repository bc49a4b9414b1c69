// Package admission makes work wait for its turn: transactions at the [Gate] while more of them would complete fewer, and large statements
// in the [Queue] while the node lacks their memory. Neither allocates unless work has to wait. The node's own work does not ask.
//
// The queue counts two kinds of memory:
//
//   - Reserved memory is what a running statement needs for its next step. A statement asks only when it begins to grow, and again before
//     each batch of rows. A statement that waits, for whatever reason, is paused: it loses its reservation.
//   - Kept memory exists already: locks, write buffers, read sets, unread rows, and what paused statements really use.
//
// Reservations therefore always come back, and a wait for them is in no deadlock. Kept memory may never come back. Too much of it shuts
// out the statements that would add to it. If the [WaitGraph] shows that another session waits for such a statement, on any node, the
// statement overdraws the budget or is refused at once. Every cycle through locks and memory has such an edge. The queue itself finds the
// cycles through memory alone.
package admission

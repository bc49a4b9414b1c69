// Package livepage serves a web page with the live charts of a run: rates, latencies and queues, with faults, phases and missed service
// levels as marks on the same time axis. Written to a file, the page is the report of the run. A later run can show its values as a
// range behind its own lines.
//
// # Promises
//
//   - Updating a Page never blocks on a browser. Each tab receives all changes since its last update in one message, so a slow tab gets fewer
//     and larger messages. A tab that reads nothing for ten seconds is disconnected, and reloads everything when it reconnects.
//   - A Page has a few thousand points at most, however long the run is: adjacent points are merged.
//   - All texts are escaped. The page loads no external resources.
//   - A page on the loopback interface only accepts requests from this machine.
//   - Finish does not wait for open tabs. They keep their data.
//
// # Concurrency
//
// All methods of a Page can be called from many goroutines.
package livepage

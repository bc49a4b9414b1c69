// Package agent runs processes on this machine, on hosts that ssh reaches, and in Kubernetes pods.
//
// A controller calls [Start] for each host. That sends it a binary for its platform, and starts it as "phantom agent", which serves
// calls on its standard input and output. So a host needs no Go, no daemon and no open port. The calls are HTTP/2 streams, for their flow
// control and their pings. Under [KeepConnections] each agent of a remote host is a session of one such process.
//
// # Promises
//
//   - When its input ends, or the controller has not answered for a minute, an agent kills its processes and removes its directory.
//   - It removes nothing else, and writes files only below that directory.
//   - Names of hosts and directories never pass through a shell.
//
// # Concurrency
//
// The methods of a [Host] and of a [Process] are safe for concurrent use.
package agent

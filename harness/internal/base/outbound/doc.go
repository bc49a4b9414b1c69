// Package outbound limits the connections that other programs open. It needs no privilege, and prevents accidents. It is no sandbox for
// hostile code, which can still write files.
//
// A PostgreSQL server, and the programs that it starts, may open none. The server still accepts them. There are two layers: FilterThread
// on Linux, and everywhere an environment in which libpq refuses.
//
// With Confine a user's command reaches only some addresses, whatever its driver. A seccomp filter hands each connect and bind of the
// command and its descendants to this process, which reads the address and decides. That covers hosts, ports and Unix sockets, and tells
// the caller what was refused. From Linux 6.7 on, Landlock also enforces the TCP ports in the kernel, where a program cannot change an
// address after its check.
package outbound

// Package sqladdress reads the addresses of SQL servers as people write them on a command line, and connects to them.
package sqladdress

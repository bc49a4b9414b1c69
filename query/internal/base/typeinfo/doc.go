// Package typeinfo has the form in which package value describes a kind to the binder, the catalog and the protocol.
package typeinfo

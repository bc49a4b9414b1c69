// Package statementtimes adds up how long the statements of a load take, as its clients see them.
//
// # Concurrency
//
// The methods of a Table can be called from many goroutines.
package statementtimes

// Package nesting has the limits of the recursions whose depth a client controls.
//
// A stack overflow ends a Go process, and cannot be recovered from. So a recursion over a client's input either checks a [Limit],
// or walks a structure whose construction has checked one. Input that is long rather than nested counts too if it yields a deep
// tree, as a+a+a does. The limits keep a stack within some tens of MiB.
package nesting

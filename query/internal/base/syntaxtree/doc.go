// Package syntaxtree traverses the parser's syntax trees in a fixed order, and compares them.
//
// The trees are protobuf messages. protoreflect.Message.Range deliberately swaps fields, depending on a hash of the binary.
// With it, the first error found in a statement, and the cost of a search that stops early, would differ between builds.
package syntaxtree

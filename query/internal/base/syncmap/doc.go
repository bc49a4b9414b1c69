// Package syncmap is sync.Map in a form that compiles once. Each package that can reach a sync.Map compiles its hash trie again, which
// has about a hundred functions: see docs/contributing.md#build-time.
package syncmap

package parse

import (
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/phantomdb/phantomdb/query/internal/base/syntaxtree"
)

// Walk calls visit for a node of a syntax tree and all nodes below it, from the top down. It leaves out those below a node for which
// visit returns false.
func Walk(m protoreflect.Message, visit func(n any) bool) {
	if !visit(m.Interface()) {
		return
	}
	for _, child := range syntaxtree.Children(m) {
		Walk(child, visit)
	}
}

package syntaxtree_test

import (
	"testing"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"github.com/phantomdb/phantomdb/query/internal/base/syntaxtree"
)

// For every kind of node, and every alternative of a oneof, Children yields all fields in the order of their declaration.
func TestSyntaxTreeChildrenAreInDeclarationOrder(t *testing.T) {
	kinds := new(pgquery.Node).ProtoReflect().Descriptor().ParentFile().Messages()
	for i := range kinds.Len() {
		kind, err := protoregistry.GlobalTypes.FindMessageByName(kinds.Get(i).FullName())
		require.NoError(t, err)
		fields := kind.Descriptor().Fields()
		for chosen := range fields.Len() {
			parent := kind.New()
			var want, got []protoreflect.Name
			for j := range fields.Len() {
				switch f := fields.Get(j); {
				case f.Message() == nil || f.IsMap() || f.ContainingOneof() != nil && j != chosen:
				case f.IsList():
					parent.Mutable(f).List().AppendMutable()
					parent.Mutable(f).List().AppendMutable()
					want = append(want, f.Name(), f.Name())
				default:
					parent.Mutable(f)
					want = append(want, f.Name())
				}
			}
			for field := range syntaxtree.Children(parent) {
				got = append(got, field)
			}
			require.Equal(t, want, got, kind.Descriptor().Name())
		}
	}
}

func TestSyntaxTreeChildrenOfList(t *testing.T) {
	a, b := pgquery.MakeStrNode("a"), pgquery.MakeStrNode("b")
	var got []protoreflect.ProtoMessage
	for _, child := range syntaxtree.Children((&pgquery.List{Items: []*pgquery.Node{a, b, a}}).ProtoReflect()) {
		if got = append(got, child.Interface()); len(got) == 2 {
			break
		}
	}
	require.Equal(t, []protoreflect.ProtoMessage{a, b}, got)
	for range syntaxtree.Children((*pgquery.Node)(nil).ProtoReflect()) {
		t.Error("a nil node has a child")
	}
}

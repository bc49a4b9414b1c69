package syntaxtree

import (
	"iter"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// Children yields the direct children of a node, each with the field that holds it. Fields come in the order of their
// declaration, and the elements of a list in theirs.
func Children(parent protoreflect.Message) iter.Seq2[protoreflect.Name, protoreflect.Message] {
	return func(yield func(protoreflect.Name, protoreflect.Message) bool) {
		fields := parent.Descriptor().Fields()
		for i := 0; i < fields.Len(); i++ {
			field := fields.Get(i)
			// Node is a oneof of about 270 fields, so one lookup replaces a test of each.
			if oneof := field.ContainingOneof(); oneof != nil {
				i += oneof.Fields().Len() - 1
				field = parent.WhichOneof(oneof)
			}
			if field == nil || field.Kind() != protoreflect.MessageKind || field.IsMap() || !parent.Has(field) {
				continue
			}
			if !yieldField(field, parent.Get(field), yield) {
				return
			}
		}
	}
}

func yieldField(field protoreflect.FieldDescriptor, v protoreflect.Value, yield func(protoreflect.Name, protoreflect.Message) bool) bool {
	if !field.IsList() {
		return yield(field.Name(), v.Message())
	}
	list := v.List()
	for i := range list.Len() {
		if !yield(field.Name(), list.Get(i).Message()) {
			return false
		}
	}
	return true
}

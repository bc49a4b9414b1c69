package exec

import (
	"fmt"
	"reflect"
	"strings"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/internal/base/released"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/value"
)

// A wireNamed value knows its name in the lists of package released.
type wireNamed interface{ Wire() string }

// minFormat returns the least cluster format in which a node can run the fragment, and the part that needs
// it. Zero values are not encoded, so they need none.
func (f *fragment) minFormat() (format uint64, what string) {
	format = meta.MinFormat
	note := func(line string) {
		if since := released.Since(line); since > format {
			format, what = since, line
		}
	}
	visitSent(reflect.ValueOf(f), note)
	return format, what
}

// visitSent calls note for every type, field and enumerator in the encoding of v. It skips fields with the tag
// wire:"optional", without which the result is the same.
func visitSent(v reflect.Value, note func(line string)) {
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		if v.IsNil() {
			return
		}
		if w, ok := v.Interface().(wireNamed); ok {
			note(w.Wire())
			return
		}
		visitSent(v.Elem(), note)
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			visitSent(v.Index(i), note)
		}
	case reflect.Struct:
		if x, ok := v.Interface().(value.Value); ok {
			note(enumeratorLine(reflect.ValueOf(x.Kind())))
			return
		}
		note("type " + wireType(v.Type()))
		if w, ok := v.Interface().(plan.Windowed); ok && w.Agg == nil {
			note("window " + w.Name)
		}
		for i := range v.NumField() {
			if f := v.Type().Field(i); f.IsExported() && !v.Field(i).IsZero() && f.Tag.Get("wire") != "optional" {
				note(fieldLine(v.Type(), f))
				visitSent(v.Field(i), note)
			}
		}
	case reflect.Uint8:
		if v.Type().PkgPath() != "" {
			note(enumeratorLine(v))
		}
	}
}

// wireTypes replaces the names of types that were renamed by those in the lists of package released.
var wireTypes = strings.NewReplacer("plan.BloomProbe", "plan.Sifted")

// wireType returns the name of a type in the lists of package released.
func wireType(t reflect.Type) string { return wireTypes.Replace(t.String()) }

// fieldLine returns the line for a struct field in the lists of package released.
func fieldLine(of reflect.Type, f reflect.StructField) string {
	return fmt.Sprintf("field %s.%s %s", wireType(of), f.Name, wireType(f.Type))
}

// enumeratorLine returns the line for an enumerator in the lists of package released.
func enumeratorLine(v reflect.Value) string {
	return fmt.Sprintf("enumerator %v %d", v.Type(), v.Uint())
}

var (
	_ wireNamed = (*function.Scalar)(nil)
	_ wireNamed = (*function.Aggregate)(nil)
)

package function

import (
	"context"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/internal/types/jsonb"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// texts is the kind of an array of texts.
const texts = value.Array

// elementTexts returns the elements of an array of texts. If one is null, it returns those before it, and false.
func elementTexts(list value.Value) ([]string, bool) {
	items := list.Elements()
	all := make([]string, len(items))
	for i, v := range items {
		if v.IsNull() {
			return all[:i], false
		}
		all[i] = v.Text()
	}
	return all, true
}

var jsonOperators = []Scalar{
	{Name: "#>", Args: kind{value.JSONB, texts}, Result: value.JSONB, call: func(a args) (value.Value, error) { return jsonbOrNull(jsonbAtPath(a)) }},
	{Name: "#>>", Args: kind{value.JSONB, texts}, Result: text, call: func(a args) (value.Value, error) { return jsonbAsText(jsonbAtPath(a)) }},
	{Name: "#>", Args: kind{value.JSON, texts}, Result: value.JSON, slowCall: func(ctx context.Context, a args) (value.Value, error) {
		return jsonOrNull(jsonAtPath(ctx, a))
	}},
	{Name: "#>>", Args: kind{value.JSON, texts}, Result: text, slowCall: func(ctx context.Context, a args) (value.Value, error) {
		return jsonAsText(jsonAtPath(ctx, a))
	}},
	{Name: "@>", Args: kind{value.JSONB, value.JSONB}, Result: value.Bool, slowCall: func(ctx context.Context, a args) (value.Value, error) {
		p := interrupt.NewPoller(ctx)
		return value.NewBool(a[0].Document().Contains(&p, a[1].Document())), nil
	}},
	{Name: "<@", Args: kind{value.JSONB, value.JSONB}, Result: value.Bool, slowCall: func(ctx context.Context, a args) (value.Value, error) {
		p := interrupt.NewPoller(ctx)
		return value.NewBool(a[1].Document().Contains(&p, a[0].Document())), nil
	}},
	{Name: "?", Args: kind{value.JSONB, text}, Result: value.Bool, call: func(a args) (value.Value, error) {
		return value.NewBool(a[0].Document().Has(a[1].Text())), nil
	}},
	{Name: "?|", Args: kind{value.JSONB, texts}, Result: value.Bool, slowCall: func(ctx context.Context, a args) (value.Value, error) { return hasKeys(ctx, a, false) }},
	{Name: "?&", Args: kind{value.JSONB, texts}, Result: value.Bool, slowCall: func(ctx context.Context, a args) (value.Value, error) { return hasKeys(ctx, a, true) }},
	{Name: "||", Args: kind{value.JSONB, value.JSONB}, Result: value.JSONB, call: func(a args) (value.Value, error) {
		return jsonbOrError(jsonb.Concat(a[0].Document(), a[1].Document()))
	}},
	{Name: Without, Args: kind{value.JSONB, text}, Result: value.JSONB, call: func(a args) (value.Value, error) {
		return jsonbOrError(a[0].Document().Without(a[1].Text()))
	}},
	{Name: Without, Args: kind{value.JSONB, int4}, Result: value.JSONB, call: func(a args) (value.Value, error) {
		return jsonbOrError(a[0].Document().WithoutElement(int(a[1].Int())))
	}},
	{Name: WithoutKeys, Args: kind{value.JSONB, texts}, Result: value.JSONB, call: func(a args) (value.Value, error) {
		keys := nonNullTexts(a[1])
		return jsonbOrError(a[0].Document().Without(keys...))
	}},
	{Name: WithMember, Args: kind{value.JSONB, value.JSONB, text}, More: true, Result: value.JSONB, Nulls: true, call: withMember},
	{Name: "#-", Args: kind{value.JSONB, texts}, Result: value.JSONB, call: func(a args) (value.Value, error) {
		return editPath(a[0].Document(), a[1], jsonb.Delete, jsonb.Node{})
	}},
}

// jsonOperatorNames has the functions that do the same as an operator. Clients that treat ? as a parameter call them.
var jsonOperatorNames = map[string]string{
	"@>": "jsonb_contains", "<@": "jsonb_contained", "?": "jsonb_exists", "?|": "jsonb_exists_any", "?&": "jsonb_exists_all",
	"||": "jsonb_concat", Without: "jsonb_delete", "#-": "jsonb_delete_path",
}

var jsonOperatorFunctions = func() (list []Scalar) {
	for _, f := range jsonOperators {
		if name := jsonOperatorNames[f.Name]; name != "" {
			f.Name = name
			list = append(list, f)
		}
	}
	return list
}()

// Without is the operator - of a jsonb and a key or an index, and WithoutKeys that with an array of keys. Numbers have the operator
// under its own name.
const (
	Without     = "without member"
	WithoutKeys = "without keys"
)

// jsonbOrError returns d as a jsonb, unless err is set.
func jsonbOrError(d jsonb.Doc, err error) (value.Value, error) {
	if err != nil {
		return value.Value{}, err
	}
	return value.NewJSONB(d), nil
}

// jsonbAtPath returns the part of the jsonb a[0] at the path a[1], and false if there is none or the path has a null.
func jsonbAtPath(a args) (jsonb.Doc, bool) {
	path, ok := elementTexts(a[1])
	if !ok {
		return "", false
	}
	return a[0].Document().Path(path)
}

// jsonAtPath returns the part of the json a[0] at the path a[1], and false if there is none.
func jsonAtPath(ctx context.Context, a args) (t jsonb.Text, ok bool, err error) {
	path, ok := elementTexts(a[1])
	if !ok {
		return "", false, nil
	}
	return jsonPart(ctx, a[0], path)
}

// jsonPart returns the part of a json at a path, and false if there is none.
func jsonPart(ctx context.Context, document value.Value, path []string) (jsonb.Text, bool, error) {
	p := interrupt.NewPoller(ctx)
	return jsonb.Text(document.Text()).Path(&p, path)
}

// nonNullTexts returns the elements of an array of texts that are not null.
func nonNullTexts(list value.Value) (all []string) {
	for _, v := range list.Elements() {
		if !v.IsNull() {
			all = append(all, v.Text())
		}
	}
	return all
}

// hasKeys implements ?| and ?&, which ignore nulls.
func hasKeys(ctx context.Context, a args, all bool) (value.Value, error) {
	keys := nonNullTexts(a[1])
	p := interrupt.NewPoller(ctx)
	for _, k := range keys {
		p.Spend(a[0].Document().Len())
		if a[0].Document().Has(k) != all {
			return value.NewBool(!all), nil
		}
	}
	return value.NewBool(all), nil
}

// editPath returns d with an edit, such as a deletion, applied at path, an array of texts. v is the new value, if the
// edit has one.
func editPath(d jsonb.Doc, path value.Value, edit jsonb.Edit, v jsonb.Node) (value.Value, error) {
	steps, ok := elementTexts(path)
	if !ok {
		return jsonbOrError(d, checkPathToNull(d, steps, edit, v))
	}
	return jsonbOrError(d.Edit(steps, edit, v))
}

// checkPathToNull returns the error of an edit whose path has a null after some steps. There is none if the edit does not get there.
func checkPathToNull(d jsonb.Doc, steps []string, edit jsonb.Edit, v jsonb.Node) error {
	creates := edit != jsonb.Replace && edit != jsonb.Delete
	if creates {
		edit = jsonb.Set // which an existing key does not fail
	}
	if _, err := d.Edit(steps, edit, v); err != nil {
		return err
	}
	if _, reached := d.Path(steps); !reached || d.Len() == 0 && !creates {
		return nil
	}
	return sqlstate.New(sqlstate.NullNotAllowed, "path element at position %d is null", len(steps)+1)
}

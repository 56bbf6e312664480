// SPDX-License-Identifier: Apache-2.0

package config

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// value is the value of one attribute after decoding.
type value struct {
	// data is a string, json.Number, bool, int64 (nanoseconds or bytes), []string or
	// map[string]string.
	data any
	// at is the place of the expression. For a default, it is the place of the block's header.
	at hcl.Range
	// items contains the places of the elements: by index for a list, by key for an object.
	items map[string]hcl.Range
	// explicit is true if the value is written in a file. It is false for a default.
	explicit  bool
	sensitive bool
	// null is true if the value is null: then the attribute counts as missing.
	null bool
}

// evaluateAttribute evaluates an attribute and converts the result to the type in the schema. If
// loose is true, a string may also be written as a number or a boolean. Null counts as a missing
// attribute.
func (d *decoder) evaluateAttribute(known *Attribute, a *hclsyntax.Attribute, loose bool) (value, bool) {
	if d.reportUnquotedWord(known, a) {
		return value{}, false
	}
	out := value{at: a.Expr.Range(), items: itemRanges(a.Expr), explicit: true, sensitive: known.Sensitive}
	d.reportRepeatedKeys(a.Expr)
	evaluated, found := a.Expr.Value(d.contexts[a.NameRange.Filename])
	d.diags.appendHCL(found)
	if found.HasErrors() {
		return value{}, false
	}
	plain, marks := evaluated.UnmarkDeep()
	if len(marks) > 0 {
		out.sensitive = true
	}
	if !plain.IsWhollyKnown() {
		d.diags.errorf(out.at, fmt.Sprintf("%q has no value", known.Name), "The expression cannot be computed.")
		return value{}, false
	}
	if plain.IsNull() {
		return value{null: true}, false
	}
	d.protectSecret(known, a)
	c := conversion{decoder: d, attribute: known, out: &out, loose: loose}
	return out, c.convertValue(plain) && d.checkBounds(known, out)
}

// reportUnquotedWord reports whether the value is a word without quotes, and adds an error if so.
// HCL would take such a word for a variable, and there are no variables here.
func (d *decoder) reportUnquotedWord(known *Attribute, a *hclsyntax.Attribute) bool {
	word := hcl.ExprAsKeyword(a.Expr)
	if word == "" || word == "true" || word == "false" || word == "null" {
		return false
	}
	hint := fmt.Sprintf("Write it in quotes: %s = %q.", known.Name, word)
	if known.Type == Bool {
		hint = fmt.Sprintf("%q must be true or false.", known.Name)
	} else if len(known.OneOf) > 0 {
		hint = fmt.Sprintf("%q must be %s, in quotes.", known.Name, quoteOr(known.OneOf))
	}
	if known.Sensitive {
		hint = "Write it in quotes."
	}
	d.diags.errorf(a.Expr.Range(), "Word without quotes", hint)
	return true
}

// protectSecret ensures that a sensitive value is not printed. It warns if every user can read the
// file with the value.
func (d *decoder) protectSecret(known *Attribute, a *hclsyntax.Attribute) {
	src := d.sources.findFile(a.NameRange.Filename)
	if !known.Sensitive || src == nil || !isLiteral(a.Expr) {
		return
	}
	src.secrets = append(src.secrets, a.Expr.Range())
	if src.public {
		d.diags.warnf(
			a.NameRange,
			"Secret in a file that everybody can read",
			"The value of %q is in this file, and every user can read the file. Remove this "+
				"permission with chmod o-r, or read the value with file(\"…\"), credential(\"…\") or "+
				"env(\"…\").",
			known.Name,
		)
	}
}

// checkBounds reports whether a value is allowed by OneOf, Minimum and Maximum. If not, it adds an
// error to the diagnostics.
func (d *decoder) checkBounds(known *Attribute, v value) bool {
	if text, ok := v.data.(string); ok && len(known.OneOf) > 0 {
		return d.checkOneOf(known, v, text)
	}
	n, ok := v.asNumber()
	if !ok {
		return true
	}
	switch {
	case known.Minimum != nil && n < *known.Minimum:
		d.diags.errorf(v.at, fmt.Sprintf("%q is too small", known.Name), joinSentences(
			fmt.Sprintf(
				"It must be at least %s, not %s.",
				formatNumber(known.Type, *known.Minimum),
				v.describeNumber(known.Type),
			),
			known.Description,
		))
		return false
	case known.Maximum != nil && n > *known.Maximum:
		d.diags.errorf(v.at, fmt.Sprintf("%q is too large", known.Name), joinSentences(
			fmt.Sprintf(
				"It must be at most %s, not %s.",
				formatNumber(known.Type, *known.Maximum),
				v.describeNumber(known.Type),
			),
			known.Description,
		))
		return false
	}
	return true
}

func (d *decoder) checkOneOf(known *Attribute, v value, text string) bool {
	if slices.Contains(known.OneOf, text) {
		return true
	}
	shown := fmt.Sprintf("%q", text)
	hint := didYouMean(text, known.OneOf)
	if v.sensitive {
		shown, hint = "(sensitive)", ""
	}
	d.diags.errorf(v.at, fmt.Sprintf("Unknown value of %q", known.Name), joinSentences(
		fmt.Sprintf("It must be %s, not %s.", quoteOr(known.OneOf), shown), hint))
	return false
}

// asNumber returns the value as a number. It returns false if the value is not a number.
func (v value) asNumber() (float64, bool) {
	switch n := v.data.(type) {
	case int64:
		return float64(n), true
	case json.Number:
		f, _ := n.Float64() // a number that is out of range becomes ±Inf, which exceeds every limit
		return f, true
	}
	return 0, false
}

// describeNumber returns a number as text for a message.
func (v value) describeNumber(t Type) string {
	if v.sensitive {
		return "(sensitive)"
	}
	n, _ := v.asNumber()
	return formatNumber(t, n)
}

func formatNumber(t Type, n float64) string {
	switch t {
	case Duration:
		return time.Duration(n).String()
	case Size:
		return FormatSize(int64(n))
	}
	return strconv.FormatFloat(n, 'f', -1, 64)
}

// itemRanges returns the places of the elements in a list or an object, as they are written in the
// file.
func itemRanges(expr hclsyntax.Expression) map[string]hcl.Range {
	switch e := expr.(type) {
	case *hclsyntax.ParenthesesExpr:
		return itemRanges(e.Expression)
	case *hclsyntax.TupleConsExpr:
		out := make(map[string]hcl.Range, len(e.Exprs))
		for i, x := range e.Exprs {
			out[strconv.Itoa(i)] = x.Range()
		}
		return out
	case *hclsyntax.ObjectConsExpr:
		out := make(map[string]hcl.Range, len(e.Items))
		for _, item := range e.Items {
			if key, ok := literalKey(item.KeyExpr); ok {
				out[key] = hcl.RangeBetween(item.KeyExpr.Range(), item.ValueExpr.Range())
			}
		}
		return out
	}
	return nil
}

// literalKey returns the key of an object's item if the key is a word or a plain string.
func literalKey(expr hclsyntax.Expression) (string, bool) {
	if word := hcl.ExprAsKeyword(expr); word != "" {
		return word, true
	}
	v, diags := expr.Value(nil)
	if diags.HasErrors() || v.IsNull() || !v.IsKnown() || v.IsMarked() || v.Type() != cty.String {
		return "", false
	}
	return v.AsString(), true
}

// reportRepeatedKeys reports keys that are set twice in an object. HCL itself would use the later
// value without a message.
func (d *decoder) reportRepeatedKeys(expr hclsyntax.Expression) {
	object, ok := expr.(*hclsyntax.ObjectConsExpr)
	if !ok {
		return
	}
	first := map[string]hcl.Range{}
	for _, item := range object.Items {
		key, ok := literalKey(item.KeyExpr)
		if !ok {
			continue
		}
		if before, again := first[key]; again {
			d.diags.errorf(
				item.KeyExpr.Range(),
				fmt.Sprintf("Key %q set twice", key),
				"It is already set at %s.",
				formatPlace(before),
			)
			continue
		}
		first[key] = item.KeyExpr.Range()
	}
}

// checkAbsolute reports attributes that are set to a relative path.
func (d *decoder) checkAbsolute(b *decoded, attributes ...string) {
	for _, name := range attributes {
		if b.isSet(name) && !filepath.IsAbs(b.text(name)) {
			d.diags.errorf(b.placeOf(name), fmt.Sprintf("%q must be an absolute path", name),
				"A relative path would depend on the directory in which the supervisor is started.")
		}
	}
}

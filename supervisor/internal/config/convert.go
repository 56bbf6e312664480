// SPDX-License-Identifier: Apache-2.0

package config

import (
	"encoding/json"
	"fmt"
	"math/big"
	"strconv"

	"github.com/hashicorp/hcl/v2"
	"github.com/zclconf/go-cty/cty"
)

// conversion converts the value of one expression to the type of its attribute. Each convert method
// returns false if it refuses the value, and then it has already reported why.
type conversion struct {
	*decoder
	attribute *Attribute
	out       *value
	loose     bool
}

func (c conversion) convertValue(v cty.Value) bool {
	switch c.attribute.Type {
	case String:
		return c.convertString(v)
	case Number:
		return c.convertNumber(v)
	case Bool:
		return c.convertBool(v)
	case Duration:
		return c.convertDuration(v)
	case Size:
		return c.convertSize(v)
	case StringList:
		return c.convertList(v)
	case StringMap:
		return c.convertMap(v)
	}
	return c.refuseValue(c.out.at, "a type that this version knows", "The plugin is newer than this supervisor.")
}

// refuseValue reports which kind of value was expected. It does not show the value, because the
// value may be a secret. The message shows the source line anyway, without secrets.
func (c conversion) refuseValue(at hcl.Range, expected, hint string) bool {
	c.diags.errorf(at, fmt.Sprintf("Wrong value for %q", c.attribute.Name), joinSentences("It must be "+expected+".", hint))
	return false
}

func (c conversion) convertString(v cty.Value) bool {
	if v.Type() == cty.String {
		c.out.data = v.AsString()
		return true
	}
	if text, ok := scalarText(v); ok && c.loose {
		c.out.data = text
		return true
	}
	if text, ok := scalarText(v); ok && !c.out.sensitive {
		return c.refuseValue(c.out.at, "a string", fmt.Sprintf("Write %q in quotes.", text))
	}
	return c.refuseValue(c.out.at, "a string", "")
}

func (c conversion) convertNumber(v cty.Value) bool {
	if v.Type() == cty.Number {
		c.out.data = json.Number(formatDecimal(v.AsBigFloat()))
		return true
	}
	hint := ""
	if v.Type() == cty.String && !c.out.sensitive {
		if _, err := strconv.ParseFloat(v.AsString(), 64); err == nil {
			hint = "Write it without quotes: " + v.AsString() + "."
		}
	}
	return c.refuseValue(c.out.at, "a number", hint)
}

func (c conversion) convertBool(v cty.Value) bool {
	if v.Type() == cty.Bool {
		c.out.data = v.True()
		return true
	}
	hint := ""
	if v.Type() == cty.String {
		hint = "Write it without quotes."
	}
	return c.refuseValue(c.out.at, "true or false", hint)
}

func (c conversion) convertDuration(v cty.Value) bool {
	if v.Type() == cty.Number {
		return c.refuseValue(
			c.out.at,
			"a duration",
			fmt.Sprintf("A duration needs a unit: write \"%ss\" for seconds.", formatDecimal(v.AsBigFloat())),
		)
	}
	if v.Type() != cty.String {
		return c.refuseValue(c.out.at, `a duration such as "10s"`, "")
	}
	parsed, complaint := parseDuration(v.AsString())
	if complaint != "" {
		return c.refuseValue(c.out.at, `a duration such as "10s"`, c.hideIfSensitive(complaint))
	}
	c.out.data = int64(parsed)
	if parsed < 0 && c.attribute.Minimum == nil {
		return c.refuseValue(c.out.at, "a duration", "It must not be negative.")
	}
	return true
}

func (c conversion) convertSize(v cty.Value) bool {
	text, ok := scalarText(v)
	if !ok || v.Type() == cty.Bool {
		return c.refuseValue(c.out.at, `a size such as "16MB"`, "")
	}
	parsed, complaint := parseSize(text)
	if complaint != "" {
		return c.refuseValue(c.out.at, `a size such as "16MB"`, c.hideIfSensitive(complaint))
	}
	c.out.data = parsed
	return true
}

// hideIfSensitive returns the complaint, or nothing if the value is sensitive: the complaint could
// quote the value.
func (c conversion) hideIfSensitive(complaint string) string {
	if c.out.sensitive {
		return ""
	}
	return complaint
}

func (c conversion) convertList(v cty.Value) bool {
	if !v.CanIterateElements() || v.Type().IsObjectType() || v.Type().IsMapType() {
		return c.refuseValue(c.out.at, "a list of strings", "Write it in square brackets: [\"…\"].")
	}
	texts := []string{}
	for it := v.ElementIterator(); it.Next(); {
		_, element := it.Element()
		if element.IsNull() || element.Type() != cty.String {
			return c.refuseValue(
				c.itemRange(strconv.Itoa(len(texts))),
				"a list of strings",
				fmt.Sprintf("Element %d is not a string.", len(texts)+1),
			)
		}
		texts = append(texts, element.AsString())
	}
	c.out.data = texts
	return true
}

func (c conversion) convertMap(v cty.Value) bool {
	if !v.Type().IsObjectType() && !v.Type().IsMapType() {
		return c.refuseValue(c.out.at, "an object", "Write it in braces: { name = \"value\" }.")
	}
	texts := map[string]string{}
	for it := v.ElementIterator(); it.Next(); {
		key, element := it.Element()
		text, ok := scalarText(element)
		if !ok {
			return c.refuseValue(
				c.itemRange(key.AsString()),
				"an object of strings, numbers and booleans",
				fmt.Sprintf("The value of %q is none of these.", key.AsString()),
			)
		}
		texts[key.AsString()] = text
	}
	c.out.data = texts
	return true
}

func (c conversion) itemRange(key string) hcl.Range {
	if r, ok := c.out.items[key]; ok {
		return r
	}
	return c.out.at
}

// scalarText returns a string, number or boolean as text.
func scalarText(v cty.Value) (string, bool) {
	if v.IsNull() || !v.IsKnown() {
		return "", false
	}
	switch v.Type() {
	case cty.String:
		return v.AsString(), true
	case cty.Number:
		return formatDecimal(v.AsBigFloat()), true
	case cty.Bool:
		return strconv.FormatBool(v.True()), true
	}
	return "", false
}

// formatDecimal writes a number so that JSON and people can read it. If the exponent is huge, it
// stays an exponent.
func formatDecimal(f *big.Float) string {
	const maxExponent = 4096
	if f.IsInf() {
		return "1e999"
	}
	if e := f.MantExp(nil); e > maxExponent || e < -maxExponent {
		return f.Text('g', -1)
	}
	return f.Text('f', -1)
}

// decodeDefault converts the JSON of a default to the type that value.data has.
func decodeDefault(t Type, text []byte) (any, error) {
	switch t {
	case String:
		return unmarshalAs[string](text)
	case Number:
		return unmarshalAs[json.Number](text)
	case Bool:
		return unmarshalAs[bool](text)
	case Duration, Size:
		return unmarshalAs[int64](text)
	case StringList:
		return unmarshalAs[[]string](text)
	case StringMap:
		return unmarshalAs[map[string]string](text)
	}
	return nil, fmt.Errorf("unknown type %d", t)
}

func unmarshalAs[T any](text []byte) (any, error) {
	var v T
	if err := json.Unmarshal(text, &v); err != nil {
		return nil, fmt.Errorf("decode %s: %w", text, err)
	}
	return v, nil
}

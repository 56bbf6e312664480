// SPDX-License-Identifier: Apache-2.0

package config

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/hashicorp/hcl/v2"
)

// Severity says how serious a diagnostic is.
type Severity int

// The severities. The zero Severity is never valid.
const (
	// Error means that the configuration cannot be used.
	Error Severity = iota + 1
	// Warning means that the configuration can be used, but that somebody should look at it.
	Warning
)

// String returns "error" or "warning".
func (s Severity) String() string {
	switch s {
	case Error:
		return "error"
	case Warning:
		return "warning"
	}
	return fmt.Sprintf("severity(%d)", int(s))
}

// Pos is a place in a file. Line and Column count from 1, Byte from 0.
type Pos struct {
	Line   int `json:"line"`
	Column int `json:"column"`
	Byte   int `json:"byte"`
}

// Range is a part of a file. End is exclusive. The zero Range means that there is no place.
type Range struct {
	File  string `json:"file"`
	Start Pos    `json:"start"`
	End   Pos    `json:"end"`
}

// String returns "file:line:column", or "" for the zero Range.
func (r Range) String() string {
	switch {
	case r.File == "":
		return ""
	case r.Start.Line == 0:
		return r.File
	}
	return fmt.Sprintf("%s:%d:%d", r.File, r.Start.Line, r.Start.Column)
}

func rangeOf(r hcl.Range) Range {
	return Range{
		File:  r.Filename,
		Start: Pos{r.Start.Line, r.Start.Column, r.Start.Byte},
		End:   Pos{r.End.Line, r.End.Column, r.End.Byte},
	}
}

// Diagnostic is one finding.
type Diagnostic struct {
	Severity Severity
	// Summary is a few words without a full stop.
	Summary string
	// Detail contains sentences that say why this is a problem, and what to change.
	Detail string
	// Range is the place that the diagnostic is about.
	Range Range
}

// Diagnostics contains the findings of one pass, in the order of the files. A nil *Diagnostics is
// empty.
type Diagnostics struct {
	List []Diagnostic

	sources sources
}

// HasErrors reports whether there is an error, so that the configuration cannot be used.
func (d *Diagnostics) HasErrors() bool { return d.countSeverity(Error) > 0 }

func (d *Diagnostics) countSeverity(s Severity) int {
	if d == nil {
		return 0
	}
	n := 0
	for _, x := range d.List {
		if x.Severity == s {
			n++
		}
	}
	return n
}

// maxFindings is the number of findings after which one finding stands for all others.
const maxFindings = 100

// Append adds findings that are not there yet. A plugin reports the same finding when it checks its
// configuration and again when it begins to use the configuration.
func (d *Diagnostics) Append(more ...Diagnostic) {
	for _, m := range more {
		if len(d.List) >= maxFindings { // the severity stays, so that an error is never lost
			m = Diagnostic{Severity: m.Severity, Summary: "Too many findings", Detail: "Correct the others first."}
		}
		if !slices.Contains(d.List, m) {
			d.List = append(d.List, m)
		}
	}
}

// Merge adds the findings of other, which may be nil. If d has no source files yet, it also takes
// those of other.
func (d *Diagnostics) Merge(other *Diagnostics) {
	if other == nil {
		return
	}
	d.List = append(d.List, other.List...)
	if d.sources == nil {
		d.sources = other.sources
	}
}

// Err returns nil if there are no errors. Otherwise it returns an error of one line: the first
// finding and the number of other errors.
func (d *Diagnostics) Err() error {
	n := d.countSeverity(Error)
	if n == 0 {
		return nil
	}
	first := d.List[slices.IndexFunc(d.List, func(x Diagnostic) bool { return x.Severity == Error })]
	if n == 1 {
		return fmt.Errorf("configuration: %s", first.singleLine())
	}
	return fmt.Errorf("configuration: %s (and %d more)", first.singleLine(), n-1)
}

func (d *Diagnostics) errorf(r hcl.Range, summary, format string, args ...any) {
	d.Append(Diagnostic{Error, summary, formatDetail(format, args), rangeOf(r)})
}

func (d *Diagnostics) warnf(r hcl.Range, summary, format string, args ...any) {
	d.Append(Diagnostic{Warning, summary, formatDetail(format, args), rangeOf(r)})
}

func formatDetail(format string, args []any) string {
	if len(args) == 0 {
		return format
	}
	return fmt.Sprintf(format, args...)
}

// appendHCL adds the findings of the HCL library. It leaves out the values that the library quotes,
// because they could be secrets.
func (d *Diagnostics) appendHCL(diags hcl.Diagnostics) {
	for _, x := range diags {
		out := Diagnostic{Severity: Error, Summary: x.Summary, Detail: x.Detail}
		if x.Severity == hcl.DiagWarning {
			out.Severity = Warning
		}
		if x.Subject != nil {
			out.Range = rangeOf(*x.Subject)
		}
		d.Append(out)
	}
}

// sortByPlace sorts the findings by file, in the order of loading, and by their place in the file.
func (d *Diagnostics) sortByPlace() *Diagnostics {
	slices.SortStableFunc(d.List, func(a, b Diagnostic) int {
		return cmp.Or(
			cmp.Compare(d.sources.loadOrder(a.Range.File), d.sources.loadOrder(b.Range.File)),
			cmp.Compare(a.Range.Start.Byte, b.Range.Start.Byte),
		)
	})
	return d
}

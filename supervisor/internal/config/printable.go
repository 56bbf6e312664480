// SPDX-License-Identifier: Apache-2.0

package config

import (
	"bytes"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/secretfile"
	"github.com/pgvigil/pgvigil/supervisor/internal/text/secrets"
)

// Printable contains configuration files for people outside the site. The files may be broken.
type Printable struct {
	// Files contains the text of each file by its name, without comments and without secrets.
	Files map[string]string
	// Settings contains texts that are no secrets, by their paths, such as "postgres.data_dir". The
	// path of a block has its label.
	Settings map[string]string
	// Secrets contains what was removed, and the content of the files with secrets that the caller
	// may read. Commands contains the command lines, from which HideInCommand removed parts.
	Secrets, Commands []string
}

// ReadPrintable reads files and directories in the same way as Load. It reads every file that it
// can, and reports the others.
func ReadPrintable(paths ...string) (Printable, *Diagnostics) {
	diags := &Diagnostics{}
	p := Printable{Files: map[string]string{}, Settings: map[string]string{}}
	names := sensitiveNames()
	for _, s := range readSources(paths, diags) {
		w := printer{Printable: &p, file: s.name, sensitive: names, around: make([]bracket, 1)}
		w.print(s.bytes)
		p.Files[s.name] = w.out.String()
	}
	return p, diags
}

// sensitiveNames returns the names of all attributes that a schema marks as sensitive.
func sensitiveNames() []string {
	names := rootSchema().SensitiveNames()
	entries, err := pluginSchemas.ReadDir("schemas")
	if err != nil {
		panic(err) // the directory is a part of this program
	}
	for _, e := range entries {
		block := PluginSchema(strings.TrimSuffix(e.Name(), ".json"))
		names = append(names, block.SensitiveNames()...)
	}
	return names
}

// printer copies the tokens of one file. It needs no valid syntax.
type printer struct {
	*Printable
	file      string
	sensitive []string
	out       bytes.Buffer
	// around contains the brackets around the current token. The first one stands for the file.
	around []bracket
}

// bracket is a pair of brackets that is open: a block, an object, a list or a call.
type bracket struct {
	open hclsyntax.TokenType
	// key is the name of the current attribute or block between the brackets. isValue says that the
	// value of the attribute has begun. items is the number of elements before the current one.
	key     string
	isValue bool
	items   int
}

// hasNames reports whether there are attributes between the brackets. Otherwise there are only
// values.
func (b *bracket) hasNames() bool {
	return b.open != hclsyntax.TokenOBrack && b.open != hclsyntax.TokenOParen
}

func (p *printer) inner() *bracket { return &p.around[len(p.around)-1] }

// print copies a text. A quoted text without its second quote ends with its line, so that the rest
// of the file keeps its meaning.
func (p *printer) print(text []byte) {
	for len(text) > 0 {
		tokens, _ := hclsyntax.LexConfig(text, p.file, hcl.Pos{Line: 1, Column: 1})
		cut := slices.IndexFunc(tokens, func(t hclsyntax.Token) bool { return t.Type == hclsyntax.TokenQuotedNewline })
		if cut < 0 {
			p.printTokens(text, tokens)
			return
		}
		p.printTokens(text, tokens[:cut+1])
		text = text[tokens[cut].Range.End.Byte:]
	}
}

func (p *printer) printTokens(text []byte, tokens []hclsyntax.Token) {
	end := 0
	for i := 0; i < len(tokens); i++ {
		t := tokens[i]
		p.out.Write(text[end:t.Range.Start.Byte])
		end = t.Range.End.Byte
		switch t.Type {
		case hclsyntax.TokenOQuote, hclsyntax.TokenOHeredoc:
			last, closed := findEnd(tokens, i)
			from := end
			end = tokens[last].Range.Start.Byte
			p.out.WriteString(p.printText(string(t.Bytes), string(text[from:end]), closed))
			i = last - 1
		case hclsyntax.TokenCQuote, hclsyntax.TokenCHeredoc: // printText has written them
		case hclsyntax.TokenComment:
			p.out.WriteString(strings.Repeat("\n", bytes.Count(t.Bytes, []byte("\n"))))
			if !bytes.HasPrefix(t.Bytes, []byte("/*")) {
				p.follow(hclsyntax.TokenNewline)
			}
		case hclsyntax.TokenIdent, hclsyntax.TokenNumberLit:
			next := tokens[min(i+1, len(tokens)-1)].Type
			if t.Range.Start.Column == 1 && isTopLevel(string(t.Bytes), next) {
				p.around = make([]bracket, 1) // a bracket above may have no end
			}
			p.out.WriteString(p.printWord(string(t.Bytes), next == hclsyntax.TokenOParen))
		default:
			p.out.Write(t.Bytes)
			p.follow(t.Type)
		}
	}
}

// isTopLevel reports whether a word at the beginning of a line begins a block or an attribute at
// the top level of the configuration.
func isTopLevel(word string, next hclsyntax.TokenType) bool {
	root := rootSchema()
	if next == hclsyntax.TokenEqual {
		return root.FindAttribute(word) != nil
	}
	return (next == hclsyntax.TokenOBrace || next == hclsyntax.TokenOQuote) && root.FindBlock(word) != nil
}

// findEnd returns the index of the token after the text that begins at i, and whether this token
// closes the text.
func findEnd(tokens []hclsyntax.Token, i int) (int, bool) {
	depth := 0
	for ; i < len(tokens); i++ {
		switch tokens[i].Type {
		case hclsyntax.TokenOQuote, hclsyntax.TokenOHeredoc:
			depth++
		case hclsyntax.TokenCQuote, hclsyntax.TokenCHeredoc:
			if depth--; depth == 0 {
				return i, true
			}
		}
	}
	return len(tokens) - 1, false
}

// follow keeps track of brackets, names and values.
func (p *printer) follow(t hclsyntax.TokenType) {
	b := p.inner()
	switch t {
	case hclsyntax.TokenEqual, hclsyntax.TokenColon:
		b.isValue = true
	case hclsyntax.TokenOBrace, hclsyntax.TokenOBrack, hclsyntax.TokenOParen:
		p.around = append(p.around, bracket{open: t})
	case hclsyntax.TokenCBrace, hclsyntax.TokenCBrack, hclsyntax.TokenCParen:
		if len(p.around) > 1 {
			p.around = p.around[:len(p.around)-1]
		}
	case hclsyntax.TokenComma:
		b.items++
		if b.open == hclsyntax.TokenOBrace {
			b.key, b.isValue = "", false
		}
	case hclsyntax.TokenNewline, hclsyntax.TokenQuotedNewline:
		if b.hasNames() {
			b.key, b.isValue = "", false
		}
	}
}

// readsValue reports whether the next token is a part of a value.
func (p *printer) readsValue() bool { return p.inner().isValue || !p.inner().hasNames() }

// path returns the names of the blocks and attributes around the current token.
func (p *printer) path() []string {
	var names []string
	for _, b := range p.around {
		if b.key != "" {
			names = append(names, b.key)
		}
	}
	return names
}

// printWord returns a word without quotes. In a value, the word is a number, a constant, a function
// or a mistake.
func (p *printer) printWord(word string, isFunction bool) string {
	switch b := p.inner(); {
	case !p.readsValue() && b.key == "":
		b.key = word
	case !isFunction && word != "true" && word != "false" && word != "null" && p.useOfValue() != plainValue:
		return secrets.Hidden
	}
	return word
}

// printText returns a quoted text or a heredoc without its secrets.
func (p *printer) printText(quote, text string, closed bool) string {
	content, end := text, `"`
	if quote != end {
		end = strings.Trim(quote, "<-~ \r\n")
	} else if plain, err := strconv.Unquote(quote + text + end); err == nil {
		content = plain
	}
	b := p.inner()
	switch {
	case !closed && quote != `"`: // a heredoc without its end contains the rest of the file
		return strconv.Quote(secrets.Hidden) + "\n"
	case p.readsValue():
		if shown := p.showValue(content); shown != content {
			return strconv.Quote(shown)
		}
	case b.key == "":
		b.key = content // a quoted key of an object
	case p.useOfValue() != plainValue: // an attribute without its equals sign
		p.Secrets = append(p.Secrets, content)
		return strconv.Quote(secrets.Hidden)
	default:
		p.Settings[strings.Join(p.path(), ".")] = content
	}
	if !closed {
		end = ""
	}
	return quote + text + end
}

// valueUse says what a value is good for.
type valueUse int

const (
	plainValue valueUse = iota
	secretValue
	commandLine
	argument
)

// publicVariable matches the environment variables that contain no secret. All others may contain
// one.
var publicVariable = regexp.MustCompile(`^(?:LANG|LC_[A-Z]+|TZ|PATH|LD_LIBRARY_PATH)$`)

// useOfValue returns the use of the current value, by the names around it.
func (p *printer) useOfValue() valueUse {
	path := append(p.path(), "")
	last := path[max(0, len(path)-2)]
	isSecret := func(name string) bool {
		isVariable := strings.HasPrefix(name, "env") && !publicVariable.MatchString(last)
		return isVariable || slices.Contains(p.sensitive, name) || secrets.IsName(name)
	}
	inList := p.inner().open == hclsyntax.TokenOBrack
	switch {
	case slices.ContainsFunc(path, isSecret):
		return secretValue
	case strings.HasSuffix(last, "_command"):
		return commandLine
	case last == "args", path[0] == blockRouter && p.Settings[blockRouter] == "exec" && inList:
		return argument
	}
	return plainValue
}

// showValue returns the content of a value without its secrets.
func (p *printer) showValue(content string) string {
	use := p.useOfValue()
	if p.inner().open == hclsyntax.TokenOParen { // the argument of a function, such as file("/etc/password")
		if use != plainValue {
			p.learnFile(content)
		}
		return content
	}
	shown := content
	switch use {
	case secretValue:
		shown = secrets.Hidden
	case commandLine:
		p.Commands = append(p.Commands, content)
		return secrets.HideInCommand(content)
	case argument:
		if p.inner().items > 0 {
			shown = secrets.HideInArgument(content)
		}
	case plainValue:
		p.learnPlain(content)
	}
	if shown != content {
		p.Secrets = append(p.Secrets, content)
	}
	return shown
}

// learnPlain notes what a value says: a setting, secrets inside a longer text, or a file with
// secrets.
func (p *printer) learnPlain(content string) {
	path := strings.Join(p.path(), ".")
	name := path[strings.LastIndex(path, ".")+1:]
	p.Settings[path] = content
	for _, place := range secrets.Find([]byte(content)) {
		p.Secrets = append(p.Secrets, content[place[0]:place[1]])
	}
	if stem, isFile := strings.CutSuffix(name, "_file"); isFile && (secrets.IsName(stem) || stem == "signature") {
		p.learnFile(content)
	}
}

// learnFile adds the content of a file with a secret, if the caller may read the file.
func (p *printer) learnFile(path string) {
	if !filepath.IsAbs(path) {
		path = filepath.Join(filepath.Dir(p.file), path)
	}
	text, err := secretfile.Read(path)
	if err != nil {
		return // then a secret is only recognized by what stands around it
	}
	p.Secrets = append(p.Secrets, text)
	for _, line := range secretfile.Lines(text) {
		if clean := secretfile.Clean(line); clean != text {
			p.Secrets = append(p.Secrets, clean)
		}
	}
}

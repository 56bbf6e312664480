// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"image"
	"image/color"
	"image/draw"
	"image/png"
	"io"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// browser is a Chromium without a window, with one page. The test fails if a script of the page
// fails.
type browser struct {
	*testing.T
	page context.Context
}

// startBrowser starts a browser that ends with the test.
func startBrowser(t *testing.T, more ...chromedp.ExecAllocatorOption) *browser {
	t.Helper()
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.Flag("no-proxy-server", true))
	options = append(options, more...)
	if os.Geteuid() == 0 {
		options = append(options, chromedp.NoSandbox) // Chromium refuses to start as root with its sandbox
	}
	process, end := chromedp.NewExecAllocator(context.Background(), options...)
	t.Cleanup(end)
	page, closePage := chromedp.NewContext(process)
	t.Cleanup(closePage)
	b := &browser{t, page}
	err := chromedp.Listen(page, func(event any) {
		if failed, is := event.(*runtime.EventExceptionThrown); is {
			t.Errorf("a script of the page failed: %+v", failed.ExceptionDetails)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	b.show(1280, 900, "light")
	return b
}

func (b *browser) do(actions ...chromedp.Action[chromedp.Void]) {
	b.Helper()
	run(b, chromedp.Steps(actions...))
}

// run runs an action and returns its value.
func run[T any](b *browser, action chromedp.Action[T]) T {
	b.Helper()
	ctx, cancel := context.WithTimeout(b.page, patience)
	defer cancel()
	value, err := chromedp.Run(ctx, action)
	if err != nil {
		b.Fatal(err)
	}
	return value
}

// show sets the size of the window, and whether the reader prefers "light" or "dark" pages.
func (b *browser) show(width, height int64, colours string) {
	b.Helper()
	preference := emulation.SetEmulatedMediaParams{
		Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: colours}},
	}
	if _, err := chromedp.Call(b.page, emulation.SetEmulatedMedia, preference); err != nil {
		b.Fatal(err)
	}
	b.do(chromedp.EmulateViewport(width, height))
}

// evaluate returns the value of an expression on the page, as text.
func (b *browser) evaluate(expression string) string {
	b.Helper()
	return fmt.Sprint(run(b, chromedp.Evaluate[any](expression, chromedp.EvalAwaitPromise)))
}

// read returns the text of the first element that matches a selector, or "" if there is none.
func (b *browser) read(selector string) string {
	b.Helper()
	return b.evaluate(fmt.Sprintf("document.querySelector(%q)?.innerText ?? ''", selector))
}

// sees waits until an element contains a text.
func (b *browser) sees(selector, text string) {
	b.Helper()
	ticker := time.NewTicker(50 * time.Millisecond)
	defer ticker.Stop()
	deadline := time.After(patience)
	for {
		now := b.read(selector)
		if now != "" && strings.Contains(now, text) {
			return
		}
		select {
		case <-ticker.C:
		case <-deadline:
			b.Fatalf("%s does not contain %q, but %q", selector, text, now)
		}
	}
}

// photograph writes what the window shows into a file for docs/console.md. It does so only if
// PGVIGIL_SCREENSHOTS names a directory.
func (b *browser) photograph(name string) {
	b.Helper()
	dir := os.Getenv("PGVIGIL_SCREENSHOTS")
	if dir == "" {
		return
	}
	picture, err := withFewColours(run(b, chromedp.CaptureScreenshot()))
	if err != nil {
		b.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, name+".png"), picture, 0o644); err != nil {
		b.Fatal(err)
	}
}

// withFewColours reduces a picture in the format PNG to its 256 most frequent colours. The file is
// then less than half as large.
func withFewColours(picture []byte) ([]byte, error) {
	full, err := png.Decode(bytes.NewReader(picture))
	if err != nil {
		return nil, err
	}
	count := map[color.Color]int{}
	for y := range full.Bounds().Dy() {
		for x := range full.Bounds().Dx() {
			count[full.At(x, y)]++
		}
	}
	palette := slices.SortedFunc(maps.Keys(count), func(a, b color.Color) int { return cmp.Compare(count[b], count[a]) })
	out := image.NewPaletted(full.Bounds(), palette[:min(len(palette), 256)])
	draw.Draw(out, out.Bounds(), full, image.Point{}, draw.Src)
	var text bytes.Buffer
	err = (&png.Encoder{CompressionLevel: png.BestCompression}).Encode(&text, out)
	return text.Bytes(), err
}

// redirectHosts makes the browser connect to other addresses for some hosts. Apart from these, the
// browser reaches only localhost.
func redirectHosts(addresses map[string]string) chromedp.ExecAllocatorOption {
	rules := ""
	for from, to := range addresses {
		rules += "MAP " + from + " " + to + ", "
	}
	return chromedp.Flag("host-resolver-rules", rules+"MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost")
}

// trusting gives the browser a home directory of its own, into which it imports the certificate of
// an authority as docs/console.md describes.
func trusting(t *testing.T, certificate string) chromedp.ExecAllocatorOption {
	t.Helper()
	home := t.TempDir()
	database := filepath.Join(home, ".pki", "nssdb")
	if err := os.MkdirAll(database, 0o700); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{{"-N", "--empty-password"}, {"-A", "-t", "C,,", "-n", "pgvigil", "-a"}} {
		certutil := exec.Command("certutil", append([]string{"-d", "sql:" + database}, args...)...)
		certutil.Stdin = strings.NewReader(certificate)
		if told, err := certutil.CombinedOutput(); err != nil {
			t.Fatalf("certutil: %v: %s", err, told)
		}
	}
	return chromedp.Env("HOME=" + home)
}

// tunnelTo returns an address on this host that leads to the REST interface of a node, as a tunnel
// of SSH does.
func tunnelTo(t *testing.T, n *lab.Node) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			near, err := l.Accept()
			if err != nil {
				return
			}
			go forward(near, n)
		}
	}()
	return l.Addr().String()
}

func forward(near net.Conn, n *lab.Node) {
	defer near.Close()
	far, err := n.Dial(context.Background(), n.APIAddress())
	if err != nil {
		return
	}
	defer far.Close()
	go func() {
		defer far.Close()
		_, _ = io.Copy(far, near)
	}()
	_, _ = io.Copy(near, far)
}

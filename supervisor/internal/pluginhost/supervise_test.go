// SPDX-License-Identifier: Apache-2.0

package pluginhost

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/pgvigil/pgvigil/supervisor/internal/config/schema"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs/dcsdata"
)

func TestPluginIsStartedAndStopped(t *testing.T) {
	for _, transport := range []Transport{AutoMTLS, InsecureLocal} {
		t.Run(string(transport), func(t *testing.T) {
			spec := fakeSpec(t, "good")
			spec.Transport = transport
			log := &record{}
			h := New(log.logger(), spec)
			if err := h.Open(t.Context()); err != nil {
				t.Fatal(err)
			}
			if _, err := h.DCS().Read(t.Context(), ""); !errors.Is(err, ErrDown) {
				t.Errorf("read before configuration: %v, want ErrDown", err)
			}
			if _, err := h.DCS().plugin.Configure(t.Context(), []byte(`{"x":1}`)); err != nil {
				t.Fatal(err)
			}
			view, err := h.DCS().Read(t.Context(), "")
			if err != nil || string(view.Keys[0].Value) != `{"x":1}` {
				t.Errorf("read: %+v, %v", view, err)
			}
			pid := h.Status()[0].PID
			if err := h.Close(); err != nil {
				t.Fatal(err)
			}
			if !gone(pid) {
				t.Error("plugin process is left")
			}
			if _, err := h.DCS().Read(t.Context(), ""); !errors.Is(err, ErrDown) {
				t.Errorf("read after close: %v, want ErrDown", err)
			}
		})
	}
}

func TestSchemaAndDiagnosticsArriveWhole(t *testing.T) {
	h, _ := openHost(t, fakeSpec(t, "good"))
	got, err := h.Plugin("fake").Schema()
	if err != nil {
		t.Fatal(err)
	}
	least := 1.0
	want := schema.Block{
		Attributes: []schema.Attribute{{Name: "size", Type: schema.Size, Default: "8", Minimum: &least}},
		Blocks: []schema.NestedBlock{{Type: "tls", Body: schema.Block{
			Attributes: []schema.Attribute{{Name: "ca_file", Type: schema.String, Required: true}},
		}}},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	found, err := h.Plugin("fake").Configure(t.Context(), []byte(`"bad"`))
	if diff := cmp.Diff([]Diagnostic{{Severity: SeverityError, Summary: "bad body", Path: []string{"tls", "ca_file"}}}, found); err != nil ||
		diff != "" {
		t.Error(err, diff)
	}
}

func TestKilledPluginIsRestartedAndReconfigured(t *testing.T) {
	h, _ := openHost(t, fakeSpec(t, "good"))
	if _, err := h.Plugin("fake").Configure(t.Context(), []byte(`"bad"`)); err != nil {
		t.Fatal(err)
	}
	first := h.Status()[0]
	if err := syscall.Kill(first.PID, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	eventually(t, "restart", func() bool { s := h.Status()[0]; return s.Up && s.PID != first.PID })
	if s := h.Status()[0]; s.Restarts != 1 || !s.Configured {
		t.Errorf("status after restart: %+v", s)
	}
	view, err := h.DCS().Read(t.Context(), "")
	if err != nil || string(view.Keys[0].Value) != "{}" {
		t.Errorf("read after restart: %+v, %v; want the last body that was accepted", view, err)
	}
}

// TestRestartedPluginThatRefusesItsBodyIsDown ensures that a plugin does not run without its
// current configuration.
func TestRestartedPluginThatRefusesItsBodyIsDown(t *testing.T) {
	h, _ := openHost(t, fakeSpec(t, "good"))
	p := h.Plugin("fake")
	p.mu.Lock()
	p.body = []byte(`"bad"`)
	p.mu.Unlock()
	must(t, syscall.Kill(h.Status()[0].PID, syscall.SIGKILL))
	eventually(t, "refusal", func() bool {
		return strings.Contains(h.Status()[0].Message, "no longer accepts its configuration: bad body")
	})
	if _, err := h.DCS().Read(t.Context(), ""); !errors.Is(err, ErrDown) {
		t.Errorf("read: %v, want ErrDown", err)
	}
}

// TestHealthBeforeConfigurationIsNotKept ensures that the status of a configured plugin never shows
// what the plugin said before it had its body.
func TestHealthBeforeConfigurationIsNotKept(t *testing.T) {
	h := New(new(record).logger(), fakeSpec(t, "good"))
	must(t, h.Open(t.Context()))
	defer h.Close()
	p := h.Plugin("fake")
	s, err := p.currentSession()
	must(t, err)
	must(t, p.checkHealth(t.Context(), s, false))
	_, err = p.Configure(t.Context(), []byte("{}"))
	must(t, err)
	eventually(t, "health", func() bool {
		message := p.Status().Message
		if message != "" && message != "body {}" {
			t.Fatalf("the status says %q", message)
		}
		return message != ""
	})
}

func TestFrozenPluginIsKilledAndRestarted(t *testing.T) {
	t.Run("noticed by a call", func(t *testing.T) {
		h, _ := openHost(t, fakeSpec(t, "good"))
		first := h.Status()[0].PID
		began := time.Now()
		if _, err := readWithin(t, h, "stop", 300*time.Millisecond); err == nil {
			t.Fatal("read of a frozen plugin succeeded")
		}
		eventually(t, "restart", func() bool { s := h.Status()[0]; return s.Up && s.PID != first })
		// Without the missed deadline, the first health check would begin after five seconds, and
		// the plugin would be restarted after the third one.
		if took := time.Since(began); took > 7*time.Second {
			t.Errorf("took %s, as if the missed deadline had not been noticed", took)
		}
	})
	t.Run("noticed by health", func(t *testing.T) {
		h, _ := openHost(t, fakeSpec(t, "good"))
		first := h.Status()[0].PID
		if err := syscall.Kill(first, syscall.SIGSTOP); err != nil {
			t.Fatal(err)
		}
		eventually(t, "restart", func() bool { s := h.Status()[0]; return s.Up && s.PID != first })
	})
}

func TestSlowCallHitsItsDeadlineAndThePluginStays(t *testing.T) {
	h, _ := openHost(t, fakeSpec(t, "good"))
	first := h.Status()[0].PID
	began := time.Now()
	if _, err := readWithin(t, h, "slow", 200*time.Millisecond); err == nil || time.Since(began) > defaultDeadline/2 {
		t.Fatalf("slow read: %v after %s", err, time.Since(began))
	}
	eventually(t, "health after the suspicion", func() bool { return h.Status()[0].Message == "body {}" })
	if s := h.Status()[0]; s.Servers != 3 || s.ServersAnswering != 2 {
		t.Errorf("%d of %d servers answer, want 2 of 3", s.ServersAnswering, s.Servers)
	}
	if _, err := readWithin(t, h, "", time.Minute); err != nil || h.Status()[0].PID != first {
		t.Errorf("plugin after a slow call: %v, %+v", err, h.Status()[0])
	}
}

func TestCommitCutOffIsUnknown(t *testing.T) {
	h, _ := openHost(t, fakeSpec(t, "good"))
	result := h.DCS().Commit(t.Context(), nil, []dcsdata.KeyValue{{Key: "k"}})
	if result.Outcome != core.OutcomeUnknown {
		t.Errorf("commit of a plugin that died meanwhile: %+v, want unknown", result)
	}
}

func TestCrashAtStartLoopsWithBackOff(t *testing.T) {
	spec := fakeSpec(t, "crash")
	spec.Optional = true
	log := &record{}
	h := New(log.logger(), spec)
	if err := h.Open(t.Context()); err != nil {
		t.Fatal(err)
	}
	eventually(t, "three failures", func() bool { return strings.Count(log.String(), `"plugin is down"`) >= 3 })
	ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	err := h.Plugin("fake").WaitUntilReady(ctx)
	for _, want := range []string{"exit status 7", "cannot open the flux capacitor"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error %v does not tell %q", err, want)
		}
	}
	if message := h.Status()[0].Message; strings.Contains(message, "\n") ||
		!strings.Contains(message, "exit status 7") {
		t.Errorf("status says %q", message)
	}
	if err := h.Close(); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{`"restart_in":100000000`, `"restart_in":200000000`, `"restart_in":400000000`} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("log lacks %s", want)
		}
	}
}

// TestProbesLeaveNothingOpen opens and closes so many probes that a leak of one file descriptor per
// probe becomes visible.
func TestProbesLeaveNothingOpen(t *testing.T) {
	spec := fakeSpec(t, "good")
	spec.Transport = InsecureLocal
	probe := func() {
		p := NewProbe((&record{}).logger(), spec)
		must(t, p.Open(t.Context()))
		must(t, p.Close())
	}
	probe()
	before := openFiles(t)
	for range 10 {
		probe()
	}
	eventually(t, "as many open files as before", func() bool { return openFiles(t) <= before+2 })
}

func openFiles(t *testing.T) int {
	t.Helper()
	files, err := os.ReadDir("/proc/self/fd")
	must(t, err)
	return len(files)
}

func TestPluginsOfOneDirectoryBelongToOneHost(t *testing.T) {
	spec := fakeSpec(t, "good")
	h, _ := openHost(t, spec)
	err := New((&record{}).logger(), spec).Open(t.Context())
	if err == nil || !strings.Contains(err.Error(), "another supervisor uses") {
		t.Errorf("second host: %v", err)
	}
	if _, err := h.DCS().Read(t.Context(), ""); err != nil {
		t.Errorf("first host after that: %v", err)
	}
}

func TestWhatAPluginStartedDiesWithIt(t *testing.T) {
	spec := fakeSpec(t, "children")
	file := filepath.Join(filepath.Dir(spec.Command), "child")
	spec.Env = append(spec.Env, "PGVIGIL_TEST_CHILD="+file)
	h, _ := openHost(t, spec)
	child, first := readPID(t, file), h.Status()[0].PID
	if err := syscall.Kill(first, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	eventually(t, "end of the child", func() bool { return gone(child) })
}

func readPID(t *testing.T, file string) int {
	t.Helper()
	raw, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	pid, err := strconv.Atoi(string(raw))
	if err != nil {
		t.Fatal(err)
	}
	return pid
}

// TestPluginsAreNotSpared ensures that the OOM killer treats plugins like ordinary processes, even
// if the supervisor is protected. The test raises its own value instead of lowering it, because
// only root may lower it.
func TestPluginsAreNotSpared(t *testing.T) {
	before, err := oomScoreAdj("self")
	must(t, err)
	must(t, os.WriteFile("/proc/self/oom_score_adj", []byte("300"), 0))
	defer func() { must(t, os.WriteFile("/proc/self/oom_score_adj", fmt.Append(nil, before), 0)) }()
	h, _ := openHost(t, fakeSpec(t, "good"))
	if score, err := oomScoreAdj(strconv.Itoa(h.Status()[0].PID)); err != nil || score != 0 {
		t.Errorf("oom_score_adj of the plugin is %d (%v)", score, err)
	}
}

// TestPluginThatGrowsIsRestarted ensures that a plugin that uses too much memory is restarted, and
// that its status gives the reason.
func TestPluginThatGrowsIsRestarted(t *testing.T) {
	spec := fakeSpec(t, "good")
	spec.Memory = 1 << 20
	log := &record{}
	h := New(log.logger(), spec)
	must(t, h.Open(t.Context()))
	t.Cleanup(func() { must(t, h.Close()) })
	eventually(t, "restart", func() bool {
		return strings.Contains(log.String(), "more than the 1 MB it may have") && h.Status()[0].Restarts > 0
	})
}

func TestHostileOutputHarmsNobody(t *testing.T) {
	h, log := openHost(t, fakeSpec(t, "hostile"))
	eventually(t, "suppressed lines", func() bool { return strings.Contains(log.String(), "plugin output suppressed") })
	if _, err := readWithin(t, h, "", time.Minute); err != nil {
		t.Errorf("read of a flooding plugin: %v", err)
	}
	if n := strings.Count(log.String(), "another line of noise"); n > 5000 {
		t.Errorf("%d lines of noise were logged", n)
	}
	for _, want := range []string{`"survived"`, `"cut_bytes":3080192`, fmt.Sprintf(`"pid":%d`, h.Status()[0].PID), `"plugin":"fake"`} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("log lacks %s", want)
		}
	}
	eventually(t, "remark", func() bool { return strings.Contains(h.Status()[0].Remark, "prints more than") })
	if len(log.String()) > 8<<20 {
		t.Errorf("log has %d bytes", len(log.String()))
	}
}

func oomScoreAdj(process string) (int, error) {
	text, err := os.ReadFile("/proc/" + process + "/oom_score_adj")
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(string(bytes.TrimSpace(text)))
}

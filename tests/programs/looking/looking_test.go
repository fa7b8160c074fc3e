// Tests that fail in some seeds. Each prints a mark of its whole schedule, and each uses another source of chance.
package looking

import (
	"bytes"
	"encoding/gob"
	"fmt"
	"hash/fnv"
	"io"
	"math/rand"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"
)

// A trace fails its test for half of all orders of events.
type trace struct {
	sync.Mutex
	events []string
}

func (tr *trace) add(values ...any) {
	hot(values...)
	tr.Lock()
	defer tr.Unlock()
	tr.events = append(tr.events, fmt.Sprint(values...))
}

// together runs four workers, and judges their trace.
func together(t *testing.T, work func(tr *trace, worker int)) {
	var tr trace
	var group sync.WaitGroup
	for worker := range 4 {
		group.Go(func() { work(&tr, worker) })
	}
	group.Wait()
	t.Log(len(tr.events), "events")
	sum := fnv.New64()
	_, _ = fmt.Fprint(sum, tr.events, time.Now().UnixMicro())
	if sum.Sum64()>>32&1 == 0 {
		t.Errorf("order %x", sum.Sum64())
	}
}

func TestTimers(t *testing.T) {
	together(t, func(tr *trace, worker int) {
		for range 20 {
			hot(worker)
			seeded := rand.New(rand.NewSource(time.Now().UnixNano()))
			time.Sleep(time.Duration(seeded.Intn(50)+rand.Intn(50)) * time.Microsecond)
			tr.add(worker)
		}
	})
}

func TestSelects(t *testing.T) {
	left, right := make(chan int, 80), make(chan int, 80)
	together(t, func(tr *trace, worker int) {
		for range 20 {
			select {
			case left <- worker:
			case right <- worker:
			case other := <-left:
				tr.add(worker, other)
			}
		}
	})
}

func TestMaps(t *testing.T) {
	together(t, func(tr *trace, worker int) {
		for round := range 10 {
			peers := map[int]int{}
			for peer := range 3 * round {
				peers[peer] = worker
			}
			hot(peers)
			for peer := range peers {
				tr.add(peer)
			}
		}
	})
}

// TestGarbage needs several collections, and leaves files to their finalizers.
func TestGarbage(t *testing.T) {
	together(t, func(tr *trace, worker int) {
		for round := range 30 {
			var buffer bytes.Buffer
			_ = gob.NewEncoder(&buffer).Encode(make([]byte, 100_000))
			_, _ = os.Open(os.DevNull)
			done := make(chan int)
			go func() { done <- buffer.Len() }()
			tr.add(worker, round, <-done)
		}
	})
}

func TestNetwork(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		hot(r.Header)
		_, port, _ := net.SplitHostPort(r.RemoteAddr)
		_, _ = io.WriteString(w, port)
	}))
	defer server.Close()
	together(t, func(tr *trace, worker int) {
		for range 3 {
			if response, err := http.Get(server.URL); err == nil {
				port, _ := io.ReadAll(response.Body)
				tr.add(worker, string(port), response.Body.Close())
			}
		}
	})
}

// TestLate fails only if a goroutine stands still while a timer runs out.
func TestLate(t *testing.T) {
	order := make(chan string, 2)
	go func() { order <- "at once" }()
	time.AfterFunc(2*time.Millisecond, func() { order <- "later" })
	if first := <-order; first != "at once" {
		t.Error("the timer has overtaken the goroutine")
	}
}

var isPrepared bool

func TestOrderFirst(*testing.T) { isPrepared = true }

// TestOrderSecond passes in `go test`, and fails alone.
func TestOrderSecond(t *testing.T) {
	if !isPrepared {
		t.Error("not prepared")
	}
}

func TestWritesFiles(t *testing.T) {
	for _, folder := range []string{os.TempDir(), t.TempDir()} {
		_ = os.WriteFile(filepath.Join(folder, "report.html"), []byte("<p>what happened"), 0o600)
	}
	t.Error("see report.html")
}

// TestNeverEnds prints a line, and then works for a long time.
func TestNeverEnds(t *testing.T) {
	if testing.Short() {
		t.Log("has started")
		for start := time.Now(); time.Since(start) < time.Hour; {
			hot()
		}
	}
}

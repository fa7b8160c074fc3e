// Tests that fail only as `go test` runs them: at the same time, or in one process.

package looking

import (
	"flag"
	"sync/atomic"
	"testing"
	"time"
)

var (
	inside atomic.Int32
	word   = flag.String("word", "", "a flag of the test's own")
)

func enter(t *testing.T) {
	t.Parallel()
	defer inside.Add(-1)
	if inside.Add(1) > 1 {
		t.Error("two at once")
	}
	time.Sleep(time.Second)
}

func TestOverlapOfSubtests(t *testing.T) {
	t.Run("a", enter)
	t.Run("b", enter)
}

func TestPairFirst(t *testing.T)  { enter(t) }
func TestPairSecond(t *testing.T) { enter(t) }

func TestLeakFirst(t *testing.T)  { time.AfterFunc(time.Second, func() { t.Error("too late") }) }
func TestLeakSecond(t *testing.T) { time.Sleep(2 * time.Second) }

func TestSlowFirst(t *testing.T)  { time.Sleep(2 * time.Second) }
func TestSlowSecond(t *testing.T) { time.Sleep(2 * time.Second) }

func TestWord(t *testing.T) {
	if *word != "given" {
		t.Fatalf("the word is %q", *word)
	}
}

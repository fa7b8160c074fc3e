// Flaky tests that need a race on files, an unusual choice or a second run, and their correct twins.

package looking

import (
	"fmt"
	"net"
	"os"
	"slices"
	"testing"
)

func check(t *testing.T, err error) {
	if err != nil {
		t.Fatal(err)
	}
}

func readWhileWritten(t *testing.T, draft string) {
	t.Chdir(t.TempDir())
	written := make(chan error)
	go func() {
		_ = os.WriteFile(draft, []byte("text"), 0o600)
		written <- os.Rename(draft, "note")
	}()
	if text, err := os.ReadFile("note"); err == nil && len(text) == 0 {
		t.Error("the file is half written")
	}
	check(t, <-written)
}

func TestFlakyFile(t *testing.T) { readWhileWritten(t, "note") }
func TestTwinFile(t *testing.T)  { readWhileWritten(t, "draft") }

func listTwice(t *testing.T) (listings [2][]string) {
	t.Chdir(t.TempDir())
	for number := range 9 {
		check(t, os.Mkdir(fmt.Sprint(number), 0o700))
	}
	for place := range listings {
		folder, err := os.Open(".")
		check(t, err)
		listings[place], _ = folder.Readdirnames(-1)
	}
	return listings
}

func TestFlakyListing(t *testing.T) {
	if !slices.IsSorted(listTwice(t)[0]) {
		t.Error("not sorted")
	}
}

func TestTwinListing(t *testing.T) {
	if both := listTwice(t); len(both[0]) != 9 || !slices.Equal(both[0], both[1]) {
		t.Error(both)
	}
}

func takePorts(t *testing.T, closes bool) {
	taken := map[string]bool{}
	for range 3 {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		check(t, err)
		taken[listener.Addr().String()] = true
		t.Cleanup(func() { _ = listener.Close() })
		if closes {
			check(t, listener.Close())
		}
	}
	if len(taken) < 3 {
		t.Error("the same port twice")
	}
}

func TestFlakyPort(t *testing.T) { takePorts(t, true) }
func TestTwinPort(t *testing.T)  { takePorts(t, false) }

func TestFlakyUDP(t *testing.T) {
	var addresses [2]string
	for place := range addresses {
		socket, err := net.ListenPacket("udp", "127.0.0.1:0")
		check(t, err)
		addresses[place] = socket.LocalAddr().String()
		check(t, socket.Close())
	}
	if addresses[0] == addresses[1] {
		t.Error("the same port twice")
	}
}

var hasRun bool

func TestOnlyOnce(t *testing.T) {
	if hasRun {
		t.Error("state of the last run")
	}
	hasRun = true
}

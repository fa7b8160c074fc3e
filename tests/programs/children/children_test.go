// Tests that start themselves as child processes. They pass in plain Go on Linux too.
package children

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// changed shows whether a child shares the variables of its parent.
var changed bool

func TestMain(m *testing.M) {
	switch os.Getenv("ROLE") {
	case "":
		os.Exit(m.Run())
	case "echo":
		io.Copy(os.Stdout, os.Stdin)
		fmt.Fprint(os.Stderr, os.Args[1:], changed)
		os.Exit(7)
	case "calm":
		signal.Ignore(syscall.SIGHUP)
		fmt.Println("ready")
		io.Copy(os.Stdout, os.Stdin)
	case "write":
		os.WriteFile("written", fmt.Append(nil, os.Getpid()), 0o600)
	case "serve":
		signals := make(chan os.Signal, 1)
		signal.Notify(signals, os.Interrupt)
		listener, _ := net.Listen("tcp", "127.0.0.1:0")
		fmt.Println(listener.Addr())
		connection, _ := listener.Accept()
		fmt.Fprintln(connection, "hello")
		fmt.Fprintln(connection, <-signals)
	}
}

func child(role string, args ...string) *exec.Cmd {
	path, _ := os.Executable()
	command := exec.Command(path, args...)
	command.Env = append(os.Environ(), "ROLE="+role)
	return command
}

func same(t *testing.T, got, want any) {
	t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Fatalf("got %.80v, want %.80v", got, want)
	}
}

func TestPipesArgumentsAndExitCode(t *testing.T) {
	changed = true
	command, input := child("echo", "a b", ""), strings.Repeat("more than a pipe holds\n", 10_000)
	command.Stdin = strings.NewReader(input)
	output, err := command.CombinedOutput()
	same(t, string(output), input+"[a b ] false")
	same(t, err, "exit status 7")
}

func TestFilesAreShared(t *testing.T) {
	command := child("write")
	command.Dir = t.TempDir()
	same(t, command.Run(), nil)
	written, _ := os.ReadFile(filepath.Join(command.Dir, "written"))
	same(t, string(written), command.Process.Pid)
	same(t, command.Process.Kill(), os.ErrProcessDone)
}

func TestSignalsEndAServer(t *testing.T) {
	for _, end := range []struct {
		signal       syscall.Signal
		rest, status string
	}{{syscall.SIGINT, "interrupt\n", "exit status 0"}, {syscall.SIGKILL, "", "signal: killed"}, {syscall.SIGTERM, "", "signal: terminated"}} {
		command := child("serve")
		output, _ := command.StdoutPipe()
		same(t, command.Start(), nil)
		address, _ := bufio.NewReader(output).ReadString('\n')
		connection, err := net.Dial("tcp", strings.TrimSpace(address))
		same(t, err, nil)
		reader := bufio.NewReader(connection)
		greeting, _ := reader.ReadString('\n')
		same(t, greeting, "hello\n")
		time.Sleep(10 * time.Millisecond)
		same(t, command.Process.Signal(end.signal), nil)
		rest, _ := io.ReadAll(reader)
		same(t, string(rest), end.rest)
		command.Wait()
		same(t, command.ProcessState, end.status)
	}
}

func TestAChildStopsAndContinues(t *testing.T) {
	command := child("calm")
	input, _ := command.StdinPipe()
	output, _ := command.StdoutPipe()
	same(t, command.Start(), nil)
	lines := make(chan string, 2)
	go func() {
		for scanner := bufio.NewScanner(output); scanner.Scan(); {
			lines <- scanner.Text()
		}
		close(lines)
	}()
	same(t, <-lines, "ready")
	for _, one := range []os.Signal{syscall.SIGUSR1, syscall.SIGHUP, syscall.SIGSTOP} {
		same(t, command.Process.Signal(one), nil)
	}
	time.Sleep(200 * time.Millisecond)
	fmt.Fprintln(input, "awake")
	time.Sleep(50 * time.Millisecond)
	same(t, len(lines), 0)
	same(t, command.Process.Signal(syscall.SIGCONT), nil)
	same(t, <-lines, "awake")
	input.Close()
	same(t, command.Wait(), nil)
}

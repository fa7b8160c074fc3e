// Tests that start themselves as child processes. They pass in plain Go on Linux too.
package standard

import (
	"bufio"
	"errors"
	"flag"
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
	case "extra":
		fmt.Fprint(os.NewFile(3, "extra"), os.Getppid())
	case "flood":
		for {
			fmt.Println("line")
		}
	case "lead":
		inner := child("wait")
		inner.Stdout = os.Stdout
		inner.Run()
	case "wait":
		fmt.Println("ready")
		time.Sleep(time.Hour)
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

func TestACopyOfTheTestSharesAnOpenFileWithItsParent(t *testing.T) {
	folder := t.TempDir()
	program, _ := os.ReadFile(os.Args[0])
	file, _ := os.Create(filepath.Join(folder, "file"))
	run := func(mode os.FileMode) error {
		path := filepath.Join(folder, mode.String())
		os.WriteFile(path, program, mode)
		command := child("extra")
		command.Path, command.ExtraFiles = path, []*os.File{file}
		return command.Run()
	}
	same(t, errors.Unwrap(run(0o600)), syscall.EACCES)
	fmt.Fprint(file, "<")
	same(t, run(0o700), nil)
	fmt.Fprint(file, ">")
	written, _ := os.ReadFile(file.Name())
	same(t, string(written), fmt.Sprint("<", os.Getpid(), ">"))
}

func TestASignalEndsAWholeGroup(t *testing.T) {
	ended := make(chan os.Signal, 1)
	signal.Notify(ended, syscall.SIGCHLD)
	defer signal.Stop(ended)
	command := child("lead")
	command.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	output, _ := command.StdoutPipe()
	same(t, command.Start(), nil)
	reader := bufio.NewReader(output)
	reader.ReadString('\n')
	same(t, syscall.Kill(-command.Process.Pid, syscall.SIGKILL), nil)
	_, err := reader.ReadByte()
	same(t, err, io.EOF)
	same(t, <-ended, syscall.SIGCHLD)
	same(t, command.Wait(), "signal: killed")
}

func TestAChildWithoutAReaderEnds(t *testing.T) {
	command := child("flood")
	output, _ := command.StdoutPipe()
	same(t, command.Start(), nil)
	output.Close()
	same(t, command.Wait(), "signal: broken pipe")
}

func TestABenchmarkEnds(t *testing.T) {
	flag.Set("test.benchtime", "10ms")
	same(t, testing.Benchmark(func(b *testing.B) {
		for b.Loop() {
			_ = strings.Repeat("x", 10_000)
		}
	}).N > 1, true)
}

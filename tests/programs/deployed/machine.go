package main

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/signal"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"time"
)

// checkMachine prints the result of each step by which etcd, Consul, Vault, NATS or rqlite prepare their machine.
func checkMachine() {
	folder := must(os.MkdirTemp("", ""))
	defer func() { _ = os.RemoveAll(folder) }()

	report := func(step string, err error) { fmt.Printf("step %s: %v\n", step, err) }
	for _, path := range []string{
		"/dev/null", "/dev/shm", "/dev/stderr", "/dev/urandom", "/etc/group", "/etc/hostname", "/etc/hosts", "/etc/passwd",
		"/etc/resolv.conf", "/opt", "/proc/meminfo", "/proc/self/limits", "/proc/self/mountinfo", "/run", "/srv", "/usr/sbin",
		"/var/lib", "/var/log", "/var/run",
	} {
		_, err := os.Stat(path)
		report("find "+path, err)
	}

	report("raise the limit of files", raiseLimit())
	report("create a private folder", createPrivateFolder(filepath.Join(folder, "data")))
	report("lock a file with the process ID", lockFile(filepath.Join(folder, "pid")))
	report("ask for the free space", askForSpace(folder))
	report("find the user and the group", findUser())
	report("resolve the own name", resolveOwnName())
	report("find an interface", findInterface())
	report("notify the supervisor", notify(filepath.Join(folder, "notify")))
	for _, kind := range []syscall.Signal{syscall.SIGHUP, syscall.SIGINT, syscall.SIGTERM, syscall.SIGUSR2} {
		report("handle "+kind.String(), handle(kind))
	}

	// Without the right for it, Linux refuses. Vault accepts ENOSYS as well.
	err := syscall.Mlockall(syscall.MCL_FUTURE)
	report("lock the memory", check(err == nil || errors.Is(err, syscall.EPERM) || errors.Is(err, syscall.ENOSYS), nil))
}

func check(isTrue bool, err error) error {
	if err == nil && !isTrue {
		return errors.New("wrong result")
	}
	return err
}

func raiseLimit() error {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return err
	}
	limit.Cur = limit.Max
	return check(limit.Max >= 1024, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit))
}

func createPrivateFolder(path string) error {
	defer syscall.Umask(syscall.Umask(0o077))
	if err := errors.Join(os.Mkdir(path, 0o777), os.Chown(path, os.Getuid(), os.Getgid())); err != nil {
		return err
	}
	info := must(os.Stat(path))
	return check(info.Mode().Perm() == 0o700 && int(info.Sys().(*syscall.Stat_t).Uid) == os.Getuid(), nil)
}

func lockFile(path string) error {
	if err := os.WriteFile(path, []byte(strconv.Itoa(os.Getpid())), 0o600); err != nil {
		return err
	}
	lock := func() error { return syscall.Flock(must(syscall.Open(path, 0, 0)), syscall.LOCK_EX|syscall.LOCK_NB) }
	return check(lock() == nil && errors.Is(lock(), syscall.EWOULDBLOCK), syscall.Kill(os.Getpid(), 0))
}

func askForSpace(path string) error {
	var space syscall.Statfs_t
	err := syscall.Statfs(path, &space)
	return check(space.Bavail > 0 && space.Bavail <= space.Blocks, err)
}

func findUser() error {
	own, err := user.LookupId(strconv.Itoa(os.Getuid()))
	if err != nil {
		return err
	}
	_, err = user.LookupGroupId(own.Gid)
	return check(own.Username != "" && own.HomeDir != "", err)
}

func resolveOwnName() error {
	name, err := os.Hostname()
	if err != nil {
		return err
	}

	// This reads no DNS: a machine for tests need not know its own name there.
	_, err = net.LookupHost("localhost")
	return check(name != "", err)
}

func findInterface() error {
	interfaces, err := net.Interfaces()
	hasAddress := func(one net.Interface) bool { return one.Flags&net.FlagUp != 0 && len(must(one.Addrs())) > 0 }
	return check(slices.ContainsFunc(interfaces, hasAddress), err)
}

func notify(path string) error {
	supervisor, err := net.ListenPacket("unixgram", path)
	if err != nil {
		return err
	}
	must(must(net.Dial("unixgram", path)).Write([]byte("READY=1")))

	message := make([]byte, 64)
	size, _, err := supervisor.ReadFrom(message)
	return check(string(message[:size]) == "READY=1", err)
}

func handle(kind syscall.Signal) error {
	received := make(chan os.Signal, 1)
	signal.Notify(received, kind)
	if err := syscall.Kill(os.Getpid(), kind); err != nil {
		return err
	}

	select {
	case <-received:
		return nil
	case <-time.After(time.Minute):
		return errors.New("no signal")
	}
}

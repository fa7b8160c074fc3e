// The command linux prints what a program can see of its machine. A test runs it in plain Go and in raftbox, and compares the
// lines. So no line may depend on the machine, the time or the user.
//
//	linux                 runs all topics
//	linux exit NAME       ends in one of several ways
//	linux ROLE            is a program of a cluster
//	linux KIND FROM TO    makes random calls on files or sockets, for a range of seeds
package main

import (
	"fmt"
	"os"
	"strings"
)

var topics = []struct {
	name string
	run  func()
}{
	{"texts", texts},
	{"open", open},
	{"names", names},
	{"links", links},
	{"folders", folders},
	{"rights", rights},
	{"times", times},
	{"devices", devices},
	{"streams", streams},
	{"pipes", pipes},
	{"identity", identity},
	{"environment", environment},
	{"signals", signals},
	{"stack", stack},
	{"network", network},
	{"options", options},
	{"fairness", fairness},
	{"processes", processes},
	{"calls", calls},
	{"paths", paths},
	{"space", space},
	{"locks", locks},
	{"mappings", mappings},
	{"offsets", offsets},
	{"raw pipes", rawPipes},
	{"copies", copies},
	{"named pipes", namedPipes},
	{"transfers", transfers},
	{"current folder", currentFolder},
	{"access times", accessTimes},
	{"events", events},
	{"sockets", rawSockets},
	{"unix sockets", unixSockets},
	{"sent descriptors", descriptors},
	{"own sockets", ownSockets},
	{"endless stream", endless},
	{"versions of IP", versions},
	{"system", system},
}

// topic is the name of the topic that runs, and folder is its own folder.
var topic, folder string

// show prints a line about something. The temporary folder is left out.
func show(what string, values ...any) {
	line := strings.TrimSpace(fmt.Sprintln(values...))
	line = strings.NewReplacer(folder, "FOLDER", strings.Repeat("n", 256), "LONG", "<nil>", "nil", "\n", " ", "\x00", "·").Replace(line)
	fmt.Printf("%s: %s: %s\n", topic, what, line)
}

// must returns a value, and panics with an error that is no result of interest.
func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func main() {
	if len(os.Args) == 3 && os.Args[1] == "exit" {
		exits[os.Args[2]]()
		return
	}
	if len(os.Args) == 4 {
		sequences(os.Args[1], os.Args[2], os.Args[3])
		return
	}
	if len(os.Args) == 2 {
		roles[os.Args[1]]()
		return
	}
	for _, one := range topics {
		topic = one.name
		func() {
			defer func() {
				if failure := recover(); failure != nil {
					show("panic", failure)
				}
			}()
			folder = must(os.MkdirTemp("", "linux"))
			check(os.Chdir(folder))
			one.run()
			check(os.Chdir("/"))
			check(os.RemoveAll(folder))
		}()
	}
}

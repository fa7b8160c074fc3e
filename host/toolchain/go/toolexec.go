// Go starts each of its tools through this program, in a build for the debugger. The program replaces the compiler
// and the linker by those in its own folder, which emit DWARF for WebAssembly.
//
// Its first argument says which packages get that compiler: "all", or only the "marked" ones. A marked package has a
// flag with the name of the folder. The others then come from Go's cache, where the usual build has left them.
package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

func main() {
	err := run(os.Args[1] == "all", os.Args[2], os.Args[3:])

	var exit *exec.ExitError
	if errors.As(err, &exit) {
		os.Exit(exit.ExitCode())
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(replacesAll bool, tool string, args []string) error {
	folder := filepath.Dir(os.Args[0])
	name := strings.TrimSuffix(filepath.Base(tool), ".exe")
	isMarked := slices.Contains(args, "-env=RAFTBOX_TOOLS="+filepath.Base(folder))
	isReplaced := name == "link" || name == "compile" && (replacesAll || isMarked)
	if !isReplaced {
		return pass(tool, args)
	}

	// Go's cache tells tools apart by this answer. The name of the folder has a hash of the edits.
	if len(args) == 1 && args[0] == "-V=full" {
		version, err := exec.Command(tool, args...).Output()
		fmt.Println(strings.TrimSpace(string(version)), filepath.Base(folder))
		return err
	}

	var kept []string
	for _, arg := range args {
		omitsDwarf := arg == "-dwarf=false" || name == "link" && (arg == "-s" || arg == "-w")
		if !omitsDwarf {
			kept = append(kept, arg)
		}
	}
	if name == "compile" {
		kept = append([]string{"-dwarf=true"}, kept...)
	}
	return pass(filepath.Join(folder, filepath.Base(tool)), kept)
}

// pass runs a tool with the streams of this process.
func pass(tool string, args []string) error {
	command := exec.Command(tool, args...)
	command.Stdin = os.Stdin
	command.Stdout = os.Stdout
	command.Stderr = os.Stderr
	return command.Run()
}

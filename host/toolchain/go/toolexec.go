// Go starts each of its tools through this program, in a build for the debugger. The program replaces the compiler
// and the linker by those in its own folder, which emit DWARF for WebAssembly.
package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

func main() {
	err := run(os.Args[1], os.Args[2:])

	var exit *exec.ExitError
	if errors.As(err, &exit) {
		os.Exit(exit.ExitCode())
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(tool string, args []string) error {
	name := strings.TrimSuffix(filepath.Base(tool), ".exe")
	if name != "compile" && name != "link" {
		return pass(tool, args)
	}

	// Go's cache tells tools apart by this answer. The name of the folder has a hash of the edits.
	folder := filepath.Dir(os.Args[0])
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

// A server with functions that run, that run only in some boots, and that never run.
package main

import (
	"fmt"
	"os"
	"time"
)

const markerPath = "/tmp/started"

func main() {
	if _, err := os.Stat(markerPath); err == nil {
		afterRestart()
	}
	if err := os.WriteFile(markerPath, nil, 0o600); err != nil {
		restoreSnapshot(err)
	}
	if os.Args[1] == "2" {
		onSecondServer()
	}
	for range time.Tick(100 * time.Millisecond) {
		fmt.Println(Sum(NewLog(1, 2)))
	}
}

func afterRestart() {
	fmt.Println("restarted")
}

func onSecondServer() {
	fmt.Println("second")
}

func restoreSnapshot(err error) {
	fmt.Println(err)
}

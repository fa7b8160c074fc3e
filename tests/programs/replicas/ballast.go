package main

import (
	"fmt"
	"os"
	"syscall"
	"time"
)

// useBallast reserves room in a file. After a second, it tries to write before and after it has removed that file.
func useBallast() {
	_ = os.WriteFile("/tmp/ballast", make([]byte, 8192), 0o600)
	time.Sleep(time.Second)
	file, _ := os.Create("/tmp/data")
	for range 3 {
		var disk syscall.Statfs_t
		_ = syscall.Statfs("/tmp", &disk)
		_, err := file.Write(make([]byte, 8192))
		fmt.Println("room", disk.Bavail > 0, "written", err == nil)
		_ = os.Remove("/tmp/ballast")
	}
}

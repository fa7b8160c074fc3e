// A key/value store behind a proxy, with switches for bugs. The first argument is the node, and the second one a bug.
package main

import (
	"log"
	"net/http"
	"os"
)

// has reports whether this run has the bug. The scoreboard in tests/system finds all bugs by these calls.
func has(bug string) bool {
	return len(os.Args) > 2 && os.Args[2] == bug
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	if os.Args[1] == "1" {
		must(http.ListenAndServe(":80", newProxy()))
	}
	must(http.ListenAndServe(":80", &store{journal: openJournal()}))
}

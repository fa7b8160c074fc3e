package looking

// hot is called in the busy places of the tests. tests/system replaces this file by one that logs.
func hot(...any) {}

module example.com/looking

go 1.25

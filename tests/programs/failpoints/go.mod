module example.com/failpoints

go 1.25

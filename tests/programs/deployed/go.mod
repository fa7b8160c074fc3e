module example.com/deployed

go 1.24

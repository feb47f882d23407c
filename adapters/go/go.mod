module minicloud/adapter

go 1.26

// Imports net/http, fills its heap, and calls the functions of WASI that have pointers.
package main

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"os"
	"runtime"
	"time"
)

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func main() {
	fmt.Println(http.StatusText(200), os.Args[1:], os.Getenv("COLOUR"))

	var heap [][]byte
	for i := 0; i < 200; i++ {
		heap = append(heap, bytes.Repeat([]byte{7}, 100_000))
	}
	runtime.GC()
	must(rand.Read(heap[0]))
	time.Sleep(time.Millisecond)

	check(os.Mkdir("/data/folder", 0o755))
	file := must(os.Create("/data/folder/old"))
	must(file.WriteString("hello world"))
	must(file.WriteAt([]byte("W"), 6))
	word := make([]byte, 5)
	must(file.ReadAt(word, 6))
	fmt.Println(string(word), must(file.Seek(0, io.SeekEnd)), must(file.Stat()).Size())
	check(file.Close())

	check(os.Rename("/data/folder/old", "/data/new"))
	check(os.Remove("/data/folder"))
	check(os.Symlink("new", "/data/soft"))
	check(os.Link("/data/new", "/data/hard"))
	check(os.Chtimes("/data/hard", time.Unix(5, 0), time.Unix(5, 0)))
	fmt.Println(must(os.Stat("/data/new")).ModTime().Unix(), must(os.Readlink("/data/soft")))
	check(os.Remove("/data/soft"))
	fmt.Println(string(must(os.ReadFile("/data/hard"))), len(must(os.ReadDir("/data"))))

	fmt.Println(bytes.Count(bytes.Join(heap[1:], nil), []byte{7}))
}

// Prints the same on Linux and in a task.
package main

import (
	"bytes"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"syscall"
	"time"
)

var (
	version string
	//go:embed main.go
	source string
	kept   []byte
)

func main() {
	switch os.Args[1] {
	case "exit":
		os.Exit(must(strconv.Atoi(os.Args[2])))
	case "self":
		fmt.Println(version, must(os.Executable()), must(os.Getwd()), must(os.Hostname()) == os.Getenv("HOSTNAME"))
		os.WriteFile("/dev/stdout", must(io.ReadAll(os.Stdin)), 0o644)
	case "write":
		fmt.Println(os.WriteFile(os.Args[2], nil, 0o644))
	case "all":
		for _, host := range []string{"127.0.0.1", "localhost"} {
			streams(host)
			datagrams(host)
		}
		failures()
		surroundings()
		modes()
		fairness()
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// Each direction carries more than the buffers hold.
func streams(host string) {
	listener := must(net.Listen("tcp", host+":0"))
	defer listener.Close()
	go func() {
		peer := must(listener.Accept())
		io.Copy(peer, peer)
		peer.Close()
	}()

	client, sent := must(net.Dial("tcp", listener.Addr().String())), bytes.Repeat([]byte("0123456"), 1<<20)
	client.SetReadDeadline(time.Now().Add(10 * time.Millisecond))
	_, err := client.Read(make([]byte, 1))
	fmt.Println("deadline", errors.Is(err, os.ErrDeadlineExceeded))

	client.SetReadDeadline(time.Time{})
	go func() {
		client.Write(sent)
		client.(*net.TCPConn).CloseWrite()
	}()
	fmt.Println("echo", bytes.Equal(must(io.ReadAll(client)), sent), client.RemoteAddr().String() == listener.Addr().String())
}

func datagrams(host string) {
	server := must(net.ListenPacket("udp", ":0"))
	client := must(net.Dial("udp", net.JoinHostPort(host, fmt.Sprint(server.LocalAddr().(*net.UDPAddr).Port))))
	client.Write([]byte("too long"))

	buffer := make([]byte, 3)
	count, sender, err := server.ReadFrom(buffer)
	fmt.Println("datagram", string(buffer[:count]), sender.String() == client.LocalAddr().String(), err)
	server.WriteTo(nil, sender)
	fmt.Println(client.Read(buffer))
}

func failures() {
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	_, err := net.Listen("tcp", listener.Addr().String())
	fmt.Println(errors.Unwrap(err))

	go listener.Close()
	_, err = listener.Accept()
	fmt.Println(errors.Unwrap(err))
	_, err = net.Dial("tcp", listener.Addr().String())
	fmt.Println(errors.Unwrap(err), errors.Is(err, syscall.ECONNREFUSED))

	_, err = os.Open("absent")
	fmt.Println(err)
}

func surroundings() {
	noon := time.Date(2026, 7, 1, 12, 0, 0, 0, time.UTC)
	fmt.Println(noon.Local(), noon.In(must(time.LoadLocation("Europe/Berlin"))), source[:9])

	folder := must(os.MkdirTemp("", ""))
	defer os.RemoveAll(folder)
	os.WriteFile(filepath.Join(folder, "a"), []byte("text"), 0o644)
	fmt.Println(string(must(os.ReadFile(folder+"/./a"))), must(os.ReadDir(folder)))

	stopping, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	syscall.Kill(os.Getpid(), syscall.SIGTERM)
	<-stopping.Done()
}

func modes() {
	folder := must(os.MkdirTemp("", ""))
	defer os.RemoveAll(folder)
	syscall.Umask(0o022)
	os.WriteFile(folder+"/key", nil, 0o600)
	os.WriteFile(folder+"/key", nil, 0o644)
	os.Mkdir(folder+"/folder", 0o750)
	must(os.Create(folder + "/open")).Chmod(0o740)
	os.WriteFile(folder+"/changed", nil, 0o644)
	fmt.Println(os.Chmod(folder+"/changed", 0o604), os.IsNotExist(os.Chmod(folder+"/absent", 0o600)), syscall.Umask(0o027))
	os.WriteFile(folder+"/masked", nil, 0o777)

	for _, entry := range must(os.ReadDir(folder)) {
		fmt.Println(entry.Name(), must(entry.Info()).Mode())
	}
}

// The network works beside goroutines that are always busy.
func fairness() {
	ball := make(chan bool)
	go func() {
		for {
			ball <- true
		}
	}()
	go func() {
		for range ball {
			kept = make([]byte, 100)
		}
	}()
	datagrams("127.0.0.1")
}

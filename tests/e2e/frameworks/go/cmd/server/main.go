// Waits before it listens, as for a database, and finishes its requests when it stops.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"time"
)

func main() {
	time.Sleep(time.Second)
	stopping, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()

	http.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, "%s of %s", r.URL.Path, os.Getenv("VERSION"))
	})
	http.HandleFunc("/start", func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, exec.Command("ls").Run())
	})
	http.HandleFunc("/fetch", func(w http.ResponseWriter, r *http.Request) {
		response, err := http.Get(r.FormValue("url"))
		if err != nil {
			fmt.Fprint(w, err)
			return
		}
		defer response.Body.Close()
		io.Copy(w, response.Body)
	})

	server := &http.Server{Addr: ":8080"}
	go server.ListenAndServe()
	<-stopping.Done()
	log.Println("finished:", server.Shutdown(context.Background()))
}

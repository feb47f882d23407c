// Plays without an end, and counts its throws in Redis.
package main

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"time"
)

func main() {
	for {
		log.Print(play())
		time.Sleep(time.Second)
	}
}

func play() error {
	redis, err := net.Dial("tcp", "redis:6379")
	if err != nil {
		return err
	}
	defer redis.Close()

	for replies := bufio.NewReader(redis); ; {
		time.Sleep(100 * time.Millisecond)
		throw, err := body(http.Get("http://dice/throw"))
		if err != nil {
			return err
		}
		if _, err := body(http.Post("http://judge/score", "text/plain", bytes.NewReader(throw))); err != nil {
			return err
		}

		fmt.Fprint(redis, "INCR throws\r\n")
		if _, err := replies.ReadString('\n'); err != nil {
			return err
		}
	}
}

func body(response *http.Response, err error) ([]byte, error) {
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()

	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: %s", response.Request.URL, response.Status)
	}
	return io.ReadAll(response.Body)
}

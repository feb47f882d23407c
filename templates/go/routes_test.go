// Runs the routes with notes in memory.

package main

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

type notesInMemory []note

func (n *notesInMemory) list(context.Context) ([]note, error) {
	return *n, nil
}

func (n *notesInMemory) add(_ context.Context, text string) (note, error) {
	*n = append(*n, note{ID: "1", Text: text})
	return (*n)[len(*n)-1], nil
}

func send(app http.Handler, method, path, body string) *httptest.ResponseRecorder {
	request, response := httptest.NewRequest(method, path, strings.NewReader(body)), httptest.NewRecorder()
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	app.ServeHTTP(response, request)
	return response
}

func TestThePageShowsANoteFromTheFormAsText(t *testing.T) {
	app := routes(&notesInMemory{})
	send(app, "POST", "/notes", "text=<b>milk</b>")
	if page := send(app, "GET", "/", "").Body.String(); !strings.Contains(page, "&lt;b&gt;milk&lt;/b&gt;") {
		t.Error(page)
	}
}

func TestTheAPIRefusesANoteWithoutAText(t *testing.T) {
	if status := send(routes(&notesInMemory{}), "POST", "/api/notes", `{"text": " "}`).Code; status != 400 {
		t.Error(status)
	}
}

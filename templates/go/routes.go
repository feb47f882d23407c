// The routes.

package main

import (
	"embed"
	"encoding/json"
	"html/template"
	"io/fs"
	"log"
	"net/http"
)

const bodyBytesMax = 64 << 10

//go:embed index.html public
var files embed.FS

var page = template.Must(template.ParseFS(files, "index.html"))

type handler func(notes, http.ResponseWriter, *http.Request) error

func routes(store notes) http.Handler {
	mux := http.NewServeMux()
	handle := func(pattern string, answer handler) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			if err := answer(store, w, r); err != nil {
				log.Printf("%s: %v", pattern, err)
				http.Error(w, "Something went wrong.", http.StatusInternalServerError)
			}
		})
	}

	handle("GET /{$}", showNotes)
	handle("POST /notes", addFromForm)
	handle("GET /api/notes", listAsJSON)
	handle("POST /api/notes", addFromJSON)
	mux.HandleFunc("GET /health", func(http.ResponseWriter, *http.Request) {})

	public, _ := fs.Sub(files, "public")
	mux.Handle("GET /", http.FileServerFS(public))
	return http.MaxBytesHandler(mux, bodyBytesMax)
}

func showNotes(store notes, w http.ResponseWriter, r *http.Request) error {
	return render(store, w, r, http.StatusOK, "")
}

func addFromForm(store notes, w http.ResponseWriter, r *http.Request) error {
	text, isValid := parseText(r.PostFormValue("text"))
	if !isValid {
		return render(store, w, r, http.StatusBadRequest, textRule)
	}

	if _, err := store.add(r.Context(), text); err != nil {
		return err
	}
	http.Redirect(w, r, "/", http.StatusSeeOther)
	return nil
}

func listAsJSON(store notes, w http.ResponseWriter, r *http.Request) error {
	newest, err := store.list(r.Context())
	if err != nil {
		return err
	}
	return sendJSON(w, http.StatusOK, newest)
}

func addFromJSON(store notes, w http.ResponseWriter, r *http.Request) error {
	var sent note
	err := json.NewDecoder(r.Body).Decode(&sent)
	text, isValid := parseText(sent.Text)
	if err != nil || !isValid {
		return sendJSON(w, http.StatusBadRequest, map[string]string{"error": textRule})
	}

	added, err := store.add(r.Context(), text)
	if err != nil {
		return err
	}
	return sendJSON(w, http.StatusCreated, added)
}

func render(store notes, w http.ResponseWriter, r *http.Request, status int, problem string) error {
	newest, err := store.list(r.Context())
	if err != nil {
		return err
	}

	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(status)
	return page.Execute(w, map[string]any{"Newest": newest, "Error": problem, "LengthMax": textLengthMax})
}

func sendJSON(w http.ResponseWriter, status int, value any) error {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	return json.NewEncoder(w).Encode(value)
}

// The notes in the database. Their table is in migrations/0001_notes.sql.

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"unicode/utf8"
)

const (
	textLengthMax = 1000
	notesShown    = 50
)

var textRule = fmt.Sprintf("A note needs a text of 1 to %d characters.", textLengthMax)

type note struct {
	ID        json.Number `json:"id"`
	Text      string      `json:"text"`
	CreatedAt string      `json:"created_at"`
}

type notes interface {
	list(ctx context.Context) ([]note, error)
	add(ctx context.Context, text string) (note, error)
}

type storedNotes struct {
	db database
}

// parseText returns the trimmed text, and whether it is valid.
func parseText(sent string) (string, bool) {
	text := strings.TrimSpace(sent)
	return text, text != "" && utf8.RuneCountInString(text) <= textLengthMax
}

func (s storedNotes) list(ctx context.Context) ([]note, error) {
	return s.query(ctx, "SELECT id, text, created_at FROM notes ORDER BY id DESC LIMIT ?", fmt.Sprint(notesShown))
}

func (s storedNotes) add(ctx context.Context, text string) (note, error) {
	added, err := s.query(ctx, "INSERT INTO notes (text) VALUES (?) RETURNING id, text, created_at", text)
	if err != nil {
		return note{}, err
	}
	return added[0], nil
}

func (s storedNotes) query(ctx context.Context, sql string, args ...string) ([]note, error) {
	rows, err := s.db.execute(ctx, sql, args...)
	found := []note{}
	for _, row := range rows {
		found = append(found, note{json.Number(row[0].Value), row[1].Value, row[2].Value})
	}
	return found, err
}

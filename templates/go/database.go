// Sends single statements to the image sqlite, which speaks Hrana over HTTP.

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
)

// The default client keeps only two connections to a server open.
var client = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 64}}

type database struct {
	url, token string
}

// A value is a text or an integer. Both have the form of a string.
type value struct {
	Type  string `json:"type"`
	Value string `json:"value"`
}

type answer struct {
	Results []struct {
		Error    *struct{ Message string }
		Response struct{ Result struct{ Rows [][]value } }
	}
}

// execute returns the rows of a statement. Each argument is a text.
func (db database) execute(ctx context.Context, sql string, args ...string) ([][]value, error) {
	values := []value{}
	for _, arg := range args {
		values = append(values, value{"text", arg})
	}
	statement := map[string]any{"type": "execute", "stmt": map[string]any{"sql": sql, "args": values}}

	var answered answer
	switch err := db.post(ctx, []any{statement, map[string]string{"type": "close"}}, &answered); {
	case err != nil:
		return nil, err
	case len(answered.Results) == 0:
		return nil, errors.New("the database has sent no result")
	case answered.Results[0].Error != nil:
		return nil, errors.New(answered.Results[0].Error.Message)
	}
	return answered.Results[0].Response.Result.Rows, nil
}

func (db database) post(ctx context.Context, requests []any, answered *answer) error {
	body, err := json.Marshal(map[string]any{"requests": requests})
	if err != nil {
		return err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, db.url+"/v3/pipeline", bytes.NewReader(body))
	if err != nil {
		return err
	}
	if db.token != "" {
		request.Header.Set("Authorization", "Bearer "+db.token)
	}

	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("the database answers %s", response.Status)
	}
	return json.NewDecoder(response.Body).Decode(answered)
}

-- +goose Up
INSERT INTO runs VALUES ('10');
-- +goose Down
DROP TABLE runs;

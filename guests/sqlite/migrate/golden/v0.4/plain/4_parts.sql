-- Up
INSERT INTO runs VALUES ('4');

-- Down
INSERT INTO runs VALUES ('4 down');

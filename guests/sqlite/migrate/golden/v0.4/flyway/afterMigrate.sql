INSERT INTO runs VALUES ('after');

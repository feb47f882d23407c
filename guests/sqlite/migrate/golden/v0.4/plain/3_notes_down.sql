INSERT INTO runs VALUES ('3 down');

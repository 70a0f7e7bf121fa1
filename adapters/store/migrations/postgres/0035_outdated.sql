-- If the item of a message was dropped because the stored one was newer: the time of that one.
ALTER TABLE inbox ADD COLUMN newer_at_ms BIGINT;

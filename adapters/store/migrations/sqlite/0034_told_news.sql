-- What each person has been told lately, so that another rule or site does not tell it again. `receiver` and `subject` are
-- hashes, and `news` is JSON.
CREATE TABLE told_news (
    subject TEXT NOT NULL,
    receiver TEXT NOT NULL,
    change_id INTEGER NOT NULL,
    news TEXT NOT NULL,
    told_at_ms INTEGER NOT NULL,
    PRIMARY KEY (subject, receiver, change_id)
) STRICT;
CREATE INDEX told_news_by_time ON told_news (told_at_ms);

CREATE TRIGGER guard_told_news_insert BEFORE INSERT ON told_news WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'INSERT on told_news without the current token');
END;
CREATE TRIGGER guard_told_news_update BEFORE UPDATE ON told_news WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'UPDATE on told_news without the current token');
END;
CREATE TRIGGER guard_told_news_delete BEFORE DELETE ON told_news WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'DELETE on told_news without the current token');
END;

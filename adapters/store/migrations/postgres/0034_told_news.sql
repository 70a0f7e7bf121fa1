-- What each person has been told lately, so that another rule or site does not tell it again. `receiver` and `subject` are
-- hashes, and `news` is JSON.
CREATE TABLE told_news (
    subject TEXT NOT NULL,
    receiver TEXT NOT NULL,
    change_id BIGINT NOT NULL,
    news TEXT NOT NULL,
    told_at_ms BIGINT NOT NULL,
    PRIMARY KEY (subject, receiver, change_id)
);
CREATE INDEX told_news_by_time ON told_news (told_at_ms);

CREATE TRIGGER guard BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON told_news
    EXECUTE FUNCTION refuse_writes_without_current_token();

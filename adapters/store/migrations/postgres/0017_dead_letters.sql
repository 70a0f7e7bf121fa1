-- Messages that can never be stored. They are kept here, because RabbitMQ counts each reading of one as a delivery.
CREATE TABLE dead_letters (
    id BIGINT GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    -- SHA-256 of the letter. It recognises one that is taken from the queue twice.
    digest TEXT COLLATE "C" NOT NULL UNIQUE,
    message_id TEXT COLLATE "C" NOT NULL,
    -- If the body is an item.
    item_id TEXT COLLATE "C",
    content_type TEXT NOT NULL,
    reason TEXT NOT NULL,
    rejected_at_ms BIGINT,
    size BIGINT NOT NULL,
    term BIGINT NOT NULL,
    body BYTEA NOT NULL
);

CREATE INDEX dead_letters_by_item ON dead_letters (item_id) WHERE item_id IS NOT NULL;

CREATE TRIGGER guard BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON dead_letters
    EXECUTE FUNCTION refuse_writes_without_current_token();

-- Each version of a file that belongs to a feed. `PriceList` describes the columns.
CREATE TABLE price_lists (
    id BIGINT GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    feed TEXT COLLATE "C" NOT NULL,
    path TEXT COLLATE "C" NOT NULL,
    sha256 TEXT COLLATE "C" NOT NULL,
    modified_at_ms BIGINT NOT NULL,
    arrived_at_ms BIGINT NOT NULL,
    state TEXT NOT NULL DEFAULT 'waiting',
    attempts BIGINT NOT NULL DEFAULT 0,
    started_at_ms BIGINT NOT NULL DEFAULT 0,
    stored_row BIGINT NOT NULL DEFAULT 0,
    -- JSON.
    settings TEXT NOT NULL,
    effect TEXT NOT NULL DEFAULT '{}',
    report TEXT NOT NULL DEFAULT '{}',
    UNIQUE (feed, modified_at_ms, sha256, path)
);
CREATE INDEX price_lists_by_content ON price_lists (sha256);
CREATE INDEX price_lists_by_state ON price_lists (state, feed, modified_at_ms);

CREATE TRIGGER guard BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON price_lists
    EXECUTE FUNCTION refuse_writes_without_current_token();

-- The GTIN with 14 digits, by which offers of one product are found.
ALTER TABLE items ADD COLUMN gtin TEXT COLLATE "C";
CREATE INDEX items_by_gtin ON items (gtin) WHERE gtin IS NOT NULL AND gone_at_ms IS NULL;

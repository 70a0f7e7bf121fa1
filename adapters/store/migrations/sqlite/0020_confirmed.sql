-- When a repeated message last showed the item unchanged. No state that was scraped before replaces it.
ALTER TABLE items ADD COLUMN confirmed_at_ms INTEGER;

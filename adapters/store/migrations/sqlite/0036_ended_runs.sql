-- The start of the site's latest run that has ended, by its scraper's clock. While `sites` has an older result, the result of
-- that run is still in the queue.
ALTER TABLE turns ADD COLUMN ended_run_ms INTEGER;

-- The price in each message, as JSON, for the chart on the page of an item.
ALTER TABLE inbox ADD COLUMN price TEXT;
